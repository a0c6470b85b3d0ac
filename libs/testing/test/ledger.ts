/** A participant without the library, whose handwritten barrier can be given one bug. Its contracts book an amount, and reverse it. */
import type { LocalCall, LocalParticipant, LocalResponse } from '@assent/embedded';

export type Bug =
  | 'refunds what was never booked'
  | 'books a repeated call again'
  | 'books outside its transaction'
  | 'reads before it writes'
  | 'forgets a compensated branch'
  | 'remembers only the latest call';

const FORWARD: ReadonlySet<string> = new Set(['action', 'try', 'prepare', 'deliver']);
const BACKWARD: ReadonlySet<string> = new Set(['compensate', 'cancel', 'rollback']);
const DONE: LocalResponse = { status: 204, headers: {}, body: '' };
const REJECTED: LocalResponse = { status: 409, headers: { 'content-type': 'application/json' }, body: '{"code":"NO","message":"no"}' };
const PENDING: LocalResponse = { status: 202, headers: {}, body: '' };

export class Ledger implements LocalParticipant {
  readonly names = ['ledger'];
  /** `ledger.refuse` rejects every call, and `ledger.slow` is pending until `isSlowDone`. */
  readonly contracts = ['ledger.debit', 'ledger.credit', 'ledger.refuse', 'ledger.slow'];
  total = 0;
  isSlowDone = false;
  private readonly states = new Map<string, 'booked' | 'undone'>();

  constructor(private readonly bug?: Bug) {}

  async answer({ gid, branch, contract, op: given, text }: LocalCall): Promise<LocalResponse> {
    const op = given.replace('dry-run-', '');
    const { amount = 0 } = JSON.parse(text) as { readonly amount?: number };
    const key = `${gid} ${branch}`;
    if (FORWARD.has(op) && contract === 'ledger.refuse') return REJECTED;
    if (FORWARD.has(op) && contract === 'ledger.slow' && !this.isSlowDone) return PENDING;
    if (op !== given) this.total += FORWARD.has(op) && this.bug === 'books outside its transaction' ? amount : 0;
    else if (FORWARD.has(op)) return this.book(key, amount);
    else if (BACKWARD.has(op)) this.reverse(key, amount);
    return DONE;
  }

  private async book(key: string, amount: number): Promise<LocalResponse> {
    const state = this.states.get(key);
    if (state === 'undone') return REJECTED;
    if (state === 'booked' && this.bug !== 'books a repeated call again') return DONE;
    if (this.bug === 'reads before it writes') await Promise.resolve();
    if (this.bug === 'remembers only the latest call') this.states.clear();
    this.states.set(key, 'booked');
    this.total += amount;
    return DONE;
  }

  private reverse(key: string, amount: number): void {
    const state = this.states.get(key);
    if (state === 'booked' || (state === undefined && this.bug === 'refunds what was never booked')) this.total -= amount;
    if (this.bug === 'forgets a compensated branch') this.states.delete(key);
    else this.states.set(key, 'undone');
  }
}
