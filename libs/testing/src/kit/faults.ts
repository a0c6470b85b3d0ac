/** The faults that a test can inject (docs/testing.md#faults), and the rules for which calls they affect. */
import { checkOptions, type Op, oneOf, required, textLike, wholeNumberFrom } from '@assent/protocol';
import type { FakeCall } from '../fake/fake-branch.js';

/**
 * The kinds of fault that a test can inject into a call from the coordinator to a participant:
 * - `request_lost`: the handler does not run, and the call times out.
 * - `response_lost`: the handler commits, and the call times out.
 * - `rolled_back`: the handler runs, its local transaction is rolled back, and the call fails with the status 500.
 * - `duplicate`: the call is delivered twice at once.
 * - `late`: the call times out, and is delivered after all transactions have finished (in `TestCoordinator.settle`).
 * - `crash`: the handler commits, and the coordinator crashes before it receives the response.
 */
export type FaultKind = 'request_lost' | 'response_lost' | 'rolled_back' | 'duplicate' | 'late' | 'crash';

/** A fault to inject in a test, and a filter that selects which of the coordinator's calls to participants it affects. */
export interface Fault {
  readonly kind: FaultKind;
  /** The contract of the call. For an inline step (`saga.run`), this is the contract of its saga. */
  readonly contract: string;
  /** The operation, such as `compensate`. By default, every operation matches. */
  readonly op?: Op;
  /** The id of the step or branch. By default, all steps and branches match. */
  readonly step?: string;
  /** How many matching calls run normally before the fault is injected. The default is 0. */
  readonly skip?: number;
  /** How long the fault lasts from the first affected call, in virtual milliseconds. By default, it affects only one call. */
  readonly forMs?: number;
}

const KINDS: readonly FaultKind[] = ['request_lost', 'response_lost', 'rolled_back', 'duplicate', 'late', 'crash'];
const OPS: readonly Op[] = [
  'action',
  'compensate',
  'deliver',
  'try',
  'confirm',
  'cancel',
  'prepare',
  'commit',
  'rollback',
  'check',
  'next',
  'run',
  'undo',
];

/** The operations that have no local transaction to roll back: those of saga functions, and the second phase of XA. */
const WITHOUT_TRANSACTION: ReadonlySet<Op> = new Set(['next', 'run', 'undo', 'commit', 'rollback']);

/**
 * Returns the kinds of fault worth injecting into a call. Stubs and saga functions have no deduplication table, so faults that test
 * deduplication are omitted.
 */
export function kindsFor(op: Op, handler: 'real' | 'fake'): readonly FaultKind[] {
  if (handler === 'fake' || op === 'next') return ['request_lost', 'crash'];
  return WITHOUT_TRANSACTION.has(op) ? KINDS.filter((kind) => kind !== 'rolled_back') : KINDS;
}

export function matches({ contract, op, step }: Omit<Fault, 'kind'>, call: FakeCall): boolean {
  return contract === call.contract && (op ?? call.op) === call.op && (step ?? call.branch) === call.branch;
}

const text = textLike(/./, 'a text');
const count = wholeNumberFrom(0, Number.MAX_SAFE_INTEGER);

/** A fault that a test has injected, together with its progress so far. */
export class InjectedFault {
  private seen = 0;
  /** When the fault ends, in virtual time. It is `null` until the fault first affects a call. */
  private untilMs: number | null = null;

  /** Throws `OptionError` if `fault` is invalid. */
  constructor(readonly fault: Fault) {
    const forMs = fault.forMs === Number.POSITIVE_INFINITY ? undefined : fault.forMs;
    const rules = { kind: required(oneOf(...KINDS)), contract: required(text), op: oneOf(...OPS), step: text, skip: count, forMs: count };
    checkOptions('TestCoordinator.inject', { ...fault, forMs }, rules);
  }

  /** Counts the call if it matches, and returns whether the fault should affect it. */
  isDueAt(call: FakeCall, nowMs: number): boolean {
    if (!matches(this.fault, call) || this.seen++ < (this.fault.skip ?? 0)) return false;
    return this.untilMs === null || nowMs < this.untilMs;
  }

  hit(nowMs: number): FaultKind {
    this.untilMs ??= nowMs + (this.fault.forMs ?? 0);
    return this.fault.kind;
  }
}
