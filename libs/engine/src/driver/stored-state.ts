/** Tells the rest of the node what a write of a transaction has made durable. */
import { isFinal, isOverdue, type Transaction } from '@assent/protocol';
import type { ActiveTransaction } from './active-transaction.js';
import type { DriverPorts } from './driver-ports.js';

/** Passes the new stored state to waiting requests. Also reports an overdue saga, an abort and the end to the monitor, each of them once. */
export function announceStored(active: ActiveTransaction, durable: Transaction, { waiters, monitor }: DriverPorts): void {
  if (isOverdue(durable) && !active.isOverdueReported) {
    active.isOverdueReported = true;
    monitor.overdue?.(active.storedView);
  }
  if (durable.decision?.kind === 'abort' && !active.isAbortReported) {
    active.isAbortReported = true;
    monitor.aborting?.(active.storedView);
  }
  const hasEnded = isFinal(durable.status) && !active.isEndReported;
  if (!hasEnded) {
    waiters.notify(active.gid, { status: durable.status, version: active.version, written: durable }, () => active.storedView);
    return;
  }
  const { storedView } = active;
  waiters.notify(active.gid, storedView, () => storedView);
  active.isEndReported = true;
  monitor.finished(storedView, durable.decision?.atMs ?? null, active.waitedUntilMs);
}
