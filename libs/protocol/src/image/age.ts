/** Computes the time from which the age of an unfinished saga as code is measured for alerts. Intentional waiting does not count. */
import type { EpochMs } from '../model/definition.js';
import { awaitsParent, hasEnded, hasReturned, isFinal } from '../model/facts.js';
import { asleepUntilMs, hasStepEnded, isFunctionDue, nextTimerMs, openOf } from '../model/journal.js';
import type { Journal, Transaction } from '../model/transaction.js';
import { unconfirmedOf } from '../model/tries.js';

/** The end of the year 9999, for a wait without a time limit. */
const NEVER_MS: EpochMs = 253_402_300_799_000;

/** Returns the time from which the saga's age is measured, or 0 for its start. A future time means that it is waiting until then. */
export function ageFromMsOf(tx: Transaction): EpochMs {
  if (tx.definition.code === undefined || isFinal(tx.status)) return 0;
  return tx.journal === null ? endOfLastSleep(tx) : endOfLastWait(tx, tx.journal);
}

/** For a saga without a journal. A sleep counts as waiting only if no step is running at the same time, and an abort cuts it short. */
function endOfLastSleep(tx: Transaction): EpochMs {
  const wokeAtMs = tx.timing?.wokeAtMs ?? 0;
  if (tx.decision?.kind === 'abort') return Math.max(wokeAtMs, Math.min(asleepUntilMs(tx), tx.decision.atMs));
  const haveStepsEnded = tx.branches.every(
    ({ forward, end }, index) => forward.state.kind === 'rejected' || hasEnded(tx.graph.isAfterPivot[index] ? end : forward),
  );
  return haveStepsEnded ? Math.max(wokeAtMs, asleepUntilMs(tx)) : wokeAtMs;
}

/** Sleeping and waiting for a signal, a child saga or the parent do not add to the age. A stuck child is reported through its own age. */
function endOfLastWait(tx: Transaction, { ended }: Journal): EpochMs {
  const { branches, code } = tx.definition;
  const { steps, notes } = openOf(tx);
  const lastMs = ended.reduce((latestMs, { atMs = 0, failed }) => (failed === undefined ? Math.max(latestMs, atMs) : latestMs), 0);
  const isChild = (index: number) => branches[index]!.child !== undefined;
  if (tx.decision?.kind === 'abort' || (tx.decision !== null && hasReturned(tx))) {
    const wasWaiting = notes.length > 0 || steps.some(isChild) || code?.parent?.isHeld;
    return wasWaiting ? Math.max(lastMs, tx.decision.atMs ?? 0) : lastMs;
  }
  if (unconfirmedOf(tx).some((index) => !isChild(index))) return lastMs;
  const isUndoing = tx.branches.some(({ isUndone, end }) => isUndone && !hasEnded(end));
  if (isUndoing || steps.some((index) => !isChild(index) && !hasStepEnded(tx, index))) return lastMs;
  return awaitsParent(tx) || !isFunctionDue(tx) ? (nextTimerMs(tx) ?? NEVER_MS) : lastMs;
}
