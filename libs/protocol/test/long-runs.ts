/** Generates the lives of long transactions: entries of every kind and size, failures, signals, operator actions, reloads and restores. */
import { erasedColumnsOf, type Invoke, imageOf, isFinal, load, type Outcome, type Transaction } from '../src/index.js';
import {
  branch,
  type Driven,
  FAILURE,
  FUNCTION,
  PENDING,
  PIVOT,
  patient,
  REJECTION,
  STEP,
  saga,
  sagaWithoutJournal,
  transaction,
} from './driven.js';

export const KINDS = ['saga', 'saga under rules 1', 'saga without a journal', 'registered TCC', 'stepwise saga'] as const;
export type Kind = (typeof KINDS)[number];

/** These resemble members of the row, or are special to JavaScript. */
const ODD_IDS = ['__proto__', 'payload', 'result', 'text', 'segment', 'branches', '7', '3'];
const ODD_TEXT = `{"segment":"s"} {"text":" $& it's \\ é 🧾 \u0000`;
const ENTRIES = 44;

export class LongRun {
  private readonly driven: Driven;
  private readonly sizes: readonly number[];
  private readonly oddIds = [...ODD_IDS];
  private count = 0;
  private backup: Transaction;

  constructor(
    private readonly kind: Kind,
    private seed: number,
  ) {
    this.sizes = [[0], [0, 60, 700], [0, 700, 2_500]][seed % 3]!;
    this.driven = this.start();
    this.backup = this.driven.tx;
  }

  *states(): Generator<Transaction> {
    const { driven } = this;
    for (let turn = 0; turn < ENTRIES * 6 && !isFinal(driven.tx.status); turn += 1) {
      const [call] = driven.pass(this.pick([1, 40])).plan.invokes;
      if (this.chance(0.25)) this.interfere();
      else if (call === undefined) this.unblock();
      else {
        driven.send(call.branch);
        if (this.chance(0.2)) yield driven.tx;
        this.answer(call);
      }
      yield driven.tx;
    }
    if (isFinal(driven.tx.status)) yield this.erased();
  }

  /** The "minimal standard" generator of Park and Miller. */
  chance(probability: number): boolean {
    this.seed = (this.seed * 48_271) % 2_147_483_647;
    return this.seed / 2_147_483_647 < probability;
  }

  private pick<Choice>(choices: readonly Choice[]): Choice {
    return choices.find((_, at) => this.chance(1 / (choices.length - at)))!;
  }

  private content(): object {
    return { seed: this.seed, text: this.pick(['', ODD_TEXT]) + 'x'.repeat(this.pick(this.sizes)) };
  }

  private text(): string {
    return JSON.stringify(this.content());
  }

  private newId(): string {
    this.count += 1;
    return (this.chance(0.15) ? this.oddIds.shift() : undefined) ?? `e${this.count}`;
  }

  private start(): Driven {
    if (this.kind === 'saga without a journal') return sagaWithoutJournal();
    if (this.kind === 'registered TCC')
      return transaction({ pattern: 'tcc', driver: 'initiator', deadlineMs: 1e10, branches: [] }, patient);
    if (this.kind !== 'stepwise saga') return saga({ payload: this.text(), rules: this.kind === 'saga' ? 2 : undefined });
    const ids = Array.from({ length: ENTRIES }, () => this.newId());
    const branches = ids.map((id, at) => branch(id, { payload: this.text(), after: ids.slice(0, at).slice(-1) }));
    return transaction({ stepwise: true, branches }, patient);
  }

  private answer({ branch: id }: Invoke): void {
    const { driven } = this;
    if (id !== FUNCTION) driven.call(id, this.outcome());
    else if (this.count >= ENTRIES) driven.functionEnds(this.chance(0.5) ? REJECTION : { kind: 'succeeded', result: this.text() });
    else {
      const entries = Array.from({ length: this.pick([1, 1, 3]) }, () => [this.newId(), this.entry()] as const);
      const unread = driven.tx.journal?.ended.filter(({ signal }) => signal !== undefined && this.chance(0.3)).map((entry) => entry.id);
      const version = driven.tx.journal !== null && this.count > ENTRIES / 2 ? 2 : undefined;
      driven.request(Object.fromEntries(entries), { wait: 'all', unread, version });
    }
  }

  private outcome(): Outcome {
    if (this.chance(0.85)) return { kind: 'succeeded', result: this.chance(0.8) ? this.text() : undefined };
    return this.pick(this.driven.tx.next === null ? [FAILURE, PENDING] : [FAILURE, PENDING, REJECTION]);
  }

  private entry(): object {
    const { journal, branches, graph } = this.driven.tx;
    const step = { ...STEP, payload: this.content(), check: 'c' };
    const entries: object[] = [step, step, { ...step, contract: `p${this.count}.step` }, { value: this.content() }, { sleepMs: 500 }];
    if (journal === null) return this.pick(entries);
    entries.push({ inline: true }, { inline: true }, { signal: `s${this.count}`, timeoutMs: 1_000 }, { child: 'shop.part' });
    if (graph.pivot < 0 && branches.length > 0)
      entries.push({ undo: this.pick(branches).id }, { ...step, attempts: 1 }, { ...step, tcc: true });
    if (graph.pivot < 0 && this.count > ENTRIES * 0.7) entries.push(PIVOT);
    return this.pick(entries);
  }

  private unblock(): void {
    const { driven } = this;
    const { paused, definition, status, branches } = driven.tx;
    const awaited = definition.code?.notes.findLast(({ signal }) => signal !== undefined)?.signal;
    if (paused !== null) driven.apply({ kind: 'resumed', by: 'ada' });
    else if (definition.driver === 'initiator' && status === 'active') {
      if (this.count >= ENTRIES) driven.submit(branches.map(({ id }) => id));
      else driven.apply({ kind: 'registered', branch: branch(this.newId(), { payload: this.text() }) });
    } else if (awaited !== undefined && this.chance(0.5)) driven.signal(awaited, `i${this.seed}`, this.text());
    else driven.wait(60_000).apply({ kind: 'retryRequested', branch: null });
  }

  private interfere(): void {
    const { driven } = this;
    const due = driven.due.find((call) => !call.startsWith(FUNCTION)) ?? 'none action';
    this.pick<() => unknown>([
      () => driven.reload(),
      () => driven.signal('other', `i${this.seed}`, this.text()),
      () => driven.apply({ kind: 'paused', by: 'ada' }),
      () => driven.apply({ kind: 'wakeRequested', sleep: null }),
      () => driven.apply({ kind: 'versionLowered', version: 1 }),
      () => driven.apply({ kind: 'policyChanged', policy: { ...patient, version: this.count } }),
      () => driven.apply({ kind: 'payloadEdited', branch: driven.tx.branches.at(-1)?.id ?? '', payload: this.text() }),
      () => driven.resolve(due, 'succeeded', { force: true, result: this.text() }),
      () => this.count >= ENTRIES && driven.resolve(due, 'failed', { force: true }),
      () => this.count >= ENTRIES && driven.abort(),
      // Going back without a reload is harder than any restore, because all that was remembered about the later states stays.
      () => (driven.tx = this.backup),
    ])();
    if (this.chance(0.8)) this.backup = driven.tx;
  }

  private erased(): Transaction {
    const { tx } = this.driven;
    const image = imageOf(tx);
    return load({ origin: tx, image: { ...image, ...erasedColumnsOf(image), texts: [] }, policy: tx.policy, version: 1, finishedAtMs: 1 });
  }
}
