/** The problems of `GET /v1/now` for calls that have been failing for so long that nothing suggests that a retry will succeed. */
import type { AttentionCount } from '@assent/engine';
import {
  causeInWords,
  EXTERNAL_REPEATING,
  HANDLER_THREW,
  localTransactionOf,
  type OpView,
  recoveryOf,
  type TransactionView,
} from '@assent/protocol';
import { MIN_OUTCOMES_TO_PAGE } from '../flows/flow-health.js';
import { abortsOf, filterOf, transactionsOf } from './problems.js';
import type { Problem, Situation } from './situation.js';

/** After a restart of ten seconds, the backoff of the built-in policies can delay the next call by about as long again. */
const KEEPS_FAILING_MS = 30_000;
/** Limits the reads, and keeps these problems from crowding out others. */
const MAX_PROBLEMS = 5;

/** The ops for which an undecided saga waits. A try counts only in a saga function, because a TCC transaction aborts at its deadline. */
const SAGA_OPS: ReadonlySet<string | null> = new Set(['action', 'run', 'next']);

interface Facts extends Pick<Situation, 'nowMs' | 'causes'> {
  /** How many transactions with this name have committed in the last minute or two. */
  readonly commitsOf: (flow: string) => number;
}

/** `known` are the other problems. `read` returns a transaction, or `null` if it cannot. */
export function readRetryProblems(
  { nowMs, causes, commitsOf }: Facts,
  known: readonly Problem[],
  read: (gid: string) => Promise<TransactionView | null>,
): Promise<readonly Problem[]> {
  const isSilent = (name: string) =>
    known.some(({ kind, participant }) => participant === name && (kind === 'breaker_open' || kind === 'unserved'));
  const isLasting = (cause: AttentionCount) => isRetried(cause) && nowMs - cause.oldestMs >= KEEPS_FAILING_MS;
  const sagasAt = (place: AttentionCount) => stalledSagasAt(place, causes.filter(isLasting));
  const lasting = withMergedRepeats(causes)
    .filter((cause) => isLasting(cause) && !isSilent(cause.participant))
    .map((cause) => ({ cause, sagas: sagasAt(cause) }))
    .toSorted((a, b) => b.sagas - a.sagas || a.cause.oldestMs - b.cause.oldestMs)
    .slice(0, MAX_PROBLEMS);
  return Promise.all(
    lasting.map(async ({ cause, sagas }): Promise<Problem> => {
      const sample = await read(cause.samples[0] ?? '');
      // Sagas without a deadline wait instead of aborting, so their flow never counts as failing, and this problem must page instead.
      const isOutage = sagas > (sample === null ? 0 : commitsOf(sample.name));
      return { ...problemOf(cause, sample), kind: 'retrying', severity: isOutage ? 'critical' : 'warning' };
    }),
  );
}

function isRetried(cause: AttentionCount): boolean {
  return cause.kind === 'retrying' && cause.code !== 'pending' && recoveryOf(cause) === 'automatic';
}

/** Counts the undecided sagas that wait for the same step as this cause, with any error. It returns 0 if they are too few to page. */
function stalledSagasAt(place: AttentionCount, lasting: readonly AttentionCount[]): number {
  const isForward = ({ op, saga }: AttentionCount) => SAGA_OPS.has(op) || (op === 'try' && saga !== undefined);
  // Merged repeats have no op.
  if (place.op !== null && !isForward(place)) return 0;
  const stalled = lasting.filter((cause) => isForward(cause) && placeOf(cause) === placeOf(place));
  const count = stalled.reduce((sum, cause) => sum + cause.count, 0);
  return count < MIN_OUTCOMES_TO_PAGE ? 0 : count;
}

function placeOf({ participant, saga, step }: AttentionCount): string {
  return [participant, saga, step].join(' ');
}

/** Tries and the rollbacks that repeat them wait for the same provider, so they are one problem, which has no op. */
function withMergedRepeats(causes: readonly AttentionCount[]): readonly AttentionCount[] {
  const isRepeating = ({ kind, errorCode }: AttentionCount) => kind === 'retrying' && errorCode === EXTERNAL_REPEATING;
  const merged = new Map<string, AttentionCount>();
  for (const cause of causes.filter(isRepeating).toSorted((a, b) => a.oldestMs - b.oldestMs)) {
    const place = placeOf(cause);
    const older = merged.get(place) ?? { ...cause, op: null, count: 0 };
    const deadlines = [older.firstDeadlineMs, cause.firstDeadlineMs].filter((atMs) => atMs !== null);
    merged.set(place, {
      ...older,
      count: older.count + cause.count,
      firstDeadlineMs: deadlines.length === 0 ? null : Math.min(...deadlines),
    });
  }
  return [...causes.filter((cause) => !isRepeating(cause)), ...merged.values()];
}

function problemOf(cause: AttentionCount, sample: TransactionView | null): Omit<Problem, 'kind' | 'severity'> {
  const { participant, count, oldestMs, firstDeadlineMs, errorCode } = cause;
  const { title, why, outlook } = errorCode === EXTERNAL_REPEATING ? providerWords(cause, sample) : failureWords(cause, sample);
  return {
    participant,
    sinceMs: oldestMs,
    count,
    title,
    message: `${why}. ${transactionsOf(count)} ${count === 1 ? 'waits' : 'wait'} for this call.`,
    withoutAction: `${outlook}${abortsOf(firstDeadlineMs)}`,
    firstDeadlineMs,
    query: `attention=retrying&participant=${encodeURIComponent(participant)}${filterOf(cause)}`,
    gid: sample?.gid,
  };
}

function failureWords(cause: AttentionCount, sample: TransactionView | null) {
  const hasThrown = cause.errorCode === HANDLER_THREW && cause.saga === undefined;
  return {
    title: `${callOf(cause, sample)} keeps failing`,
    why: hasThrown ? `The handler in ${cause.participant} throws an error` : causeInWords(cause).title,
    outlook: 'The coordinator retries until the limits of the policy are reached.',
  };
}

/** An external branch outlasts the attempts of its policy, and limits its repeats itself. */
function providerWords({ participant, step }: AttentionCount, sample: TransactionView | null) {
  const branch = branchOf(participant, sample, ({ problem }) => problem?.error?.code === EXTERNAL_REPEATING);
  return {
    title: `${step ?? branch?.contract ?? participant} is waiting for its provider`,
    why: 'A call to the provider keeps failing, and is repeated with the same key',
    outlook: 'They continue once the provider responds. If the service gives up first, they are parked for an operator.',
  };
}

/** Only the transaction knows the contract of a branch. */
function branchOf(participant: string, sample: TransactionView | null, isMeant: (call: OpView) => boolean) {
  return sample?.branches.find(({ forward, end, contract }) => {
    const hasFailed = [forward, end].some((call) => call !== null && isMeant(call));
    return hasFailed && contract?.startsWith(`${participant}.`);
  });
}

function callOf({ participant, op, code, saga, step }: AttentionCount, sample: TransactionView | null): string {
  if (saga !== undefined) return step === undefined ? `The saga function ${saga}` : `The ${op} of the step ${step} in ${saga}`;
  const branch = branchOf(participant, sample, (call) => call.op === op && call.problem?.code === code);
  if (sample === null || branch === undefined) return `The ${op ?? 'call'} of ${participant}`;
  const local = localTransactionOf(sample, branch.id);
  return local === undefined ? `The ${op} of ${branch.contract}` : `The question about the ${local}`;
}
