/** The problems of `GET /v1/now` for calls that have been failing for so long that nothing suggests that a retry will succeed. */
import type { AttentionCount } from '@assent/engine';
import { causeInWords, HANDLER_THREW, localTransactionOf, recoveryOf, type TransactionView } from '@assent/protocol';
import { abortsOf, filterOf, transactionsOf } from './problems.js';
import type { Problem, Situation } from './situation.js';

/** After a restart of ten seconds, the backoff of the built-in policies can delay the next call by about as long again. */
const KEEPS_FAILING_MS = 30_000;
/** Limits the reads, and keeps these problems from crowding out others. */
const MAX_PROBLEMS = 5;

/** `known` are the other problems. `read` returns a transaction, or `null` if it cannot. */
export function readRetryProblems(
  { nowMs, causes }: Pick<Situation, 'nowMs' | 'causes'>,
  known: readonly Problem[],
  read: (gid: string) => Promise<TransactionView | null>,
): Promise<readonly Problem[]> {
  const isSilent = (name: string) =>
    known.some(({ kind, participant }) => participant === name && (kind === 'breaker_open' || kind === 'unserved'));
  const lasting = causes
    .filter((cause) => cause.kind === 'retrying' && cause.code !== 'pending' && recoveryOf(cause) === 'automatic')
    .filter(({ oldestMs, participant }) => nowMs - oldestMs >= KEEPS_FAILING_MS && !isSilent(participant))
    .toSorted((a, b) => a.oldestMs - b.oldestMs)
    .slice(0, MAX_PROBLEMS);
  return Promise.all(lasting.map(async (cause) => problemOf(cause, await read(cause.samples[0] ?? ''))));
}

function problemOf(cause: AttentionCount, sample: TransactionView | null): Problem {
  const { participant, count, oldestMs, firstDeadlineMs, errorCode, saga } = cause;
  const hasThrown = errorCode === HANDLER_THREW && saga === undefined;
  const why = hasThrown ? `The handler in ${participant} throws an error` : causeInWords(cause).title;
  return {
    kind: 'retrying',
    severity: 'warning',
    participant,
    sinceMs: oldestMs,
    count,
    title: `${callOf(cause, sample)} keeps failing`,
    message: `${why}. ${transactionsOf(count)} ${count === 1 ? 'waits' : 'wait'} for this call.`,
    withoutAction: `The coordinator retries until the limits of the policy are reached.${abortsOf(firstDeadlineMs)}`,
    firstDeadlineMs,
    query: `attention=retrying&participant=${encodeURIComponent(participant)}${filterOf(cause)}`,
    gid: sample?.gid,
  };
}

/** Only the transaction knows the contract of a branch. */
function callOf({ participant, op, code, saga, step }: AttentionCount, sample: TransactionView | null): string {
  if (saga !== undefined) return step === undefined ? `The saga function ${saga}` : `The ${op} of the step ${step} in ${saga}`;
  const branch = sample?.branches.find(({ forward, end, contract }) => {
    const hasFailed = [forward, end].some((call) => call?.op === op && call.problem?.code === code);
    return hasFailed && contract?.startsWith(`${participant}.`);
  });
  if (sample === null || branch === undefined) return `The ${op ?? 'call'} of ${participant}`;
  const local = localTransactionOf(sample, branch.id);
  return local === undefined ? `The ${op} of ${branch.contract}` : `The question about the ${local}`;
}
