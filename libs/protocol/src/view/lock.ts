/** The part of a transaction's view that shows its lock. */
import { isFinal } from '../model/facts.js';
import type { Transaction } from '../model/transaction.js';

export interface LockView {
  readonly name: string;
  /** `missed` means that the transaction was aborted before it got the lock. */
  readonly state: 'waiting' | 'held' | 'released' | 'missed';
  /** How long the transaction has waited, once the wait is over. */
  readonly waitedMs?: number;
  /** The gid of the holder, while this transaction is unfinished. It is `null` if the lock is free because all its waiters are paused. */
  readonly holder?: string | null;
  /** The number of waiters, and the gids of the first hundred in order. Only a read of one unfinished transaction has them. */
  readonly waiting?: number;
  readonly waiters?: readonly string[];
}

export function lockViewOf({ gid, definition, status, createdAtMs, decision }: Transaction): LockView {
  const { name, acquiredAtMs, queuedBehind } = definition.lock!;
  const waitedMs = Math.max(0, Math.round((acquiredAtMs ?? decision?.atMs ?? 0) - createdAtMs));
  if (acquiredAtMs !== undefined)
    return isFinal(status) ? { name, state: 'released', waitedMs } : { name, state: 'held', waitedMs, holder: gid };
  return decision === null
    ? { name, state: 'waiting', ...(queuedBehind && { holder: queuedBehind }) }
    : { name, state: 'missed', waitedMs };
}
