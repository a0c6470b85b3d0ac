/** Finds out until when a finished transaction has waited on purpose, so that alerts about slow transactions can leave that time out. */
import type { EpochMs } from '../model/definition.js';
import type { OpState, Transaction } from '../model/transaction.js';

/**
 * Returns the end of the last wait for a lock, a delay, a sleep, a signal, a child, a parent or a pending op, or 0 if there was none. If
 * the end of a wait is not recorded, the end of its phase is used. The state has no trace of past pauses, so the caller must add them.
 */
export function waitedUntilMsOf(tx: Transaction, finishedAtMs: EpochMs): EpochMs {
  const { decision, definition } = tx;
  const decidedAtMs = decision?.atMs ?? finishedAtMs;
  let untilMs = decision?.kind === 'commit' ? (decision.notBeforeMs ?? 0) : 0;
  if (definition.lock !== undefined) untilMs = Math.max(untilMs, definition.lock.acquiredAtMs ?? decidedAtMs);
  tx.branches.forEach(({ forward, end }, index) => {
    const isChild = definition.branches[index]!.child !== undefined;
    if (isChild || wasPending(forward)) untilMs = Math.max(untilMs, endOf(forward) ?? decidedAtMs);
    if (isChild || wasPending(end)) untilMs = Math.max(untilMs, endOf(end) ?? (isChild ? 0 : finishedAtMs));
  });
  return Math.max(untilMs, functionWaitedUntilMs(tx, decidedAtMs, finishedAtMs));
}

function functionWaitedUntilMs(
  { definition: { code }, journal, timing }: Transaction,
  decidedAtMs: EpochMs,
  finishedAtMs: EpochMs,
): EpochMs {
  let untilMs = code?.parent?.isHeld ? decidedAtMs : (timing?.wokeAtMs ?? 0);
  for (const { id, value, undo, atMs = 0 } of code?.notes ?? []) {
    if (value !== undefined || undo !== undefined) continue;
    const endedAtMs = journal?.ended.find((entry) => entry.id === id)?.atMs;
    untilMs = Math.max(untilMs, endedAtMs ?? (atMs > decidedAtMs ? finishedAtMs : decidedAtMs));
  }
  return untilMs;
}

/** Polls count as calls, but not as attempts. */
function wasPending({ state, calls, attempts }: OpState): boolean {
  return state.kind === 'pending' || calls > attempts;
}

function endOf({ times }: OpState): EpochMs | null {
  return times === null ? null : times.startedAtMs + (times.durationMs ?? 0);
}
