/** Applies what the engine has found out about the holder of a transaction's lock (docs/design.md#locks). */
import { sha256Hex } from '../image/sha256.js';
import { definitionTextOf } from '../image/texts.js';
import { type Lock, lacksLock } from '../model/lock.js';
import { freshBranch } from '../model/op-states.js';
import type { Transaction } from '../model/transaction.js';
import { applyDeadline, pendingDeadlineMs } from './deadline.js';
import { decideAbort, moveHorizon } from './decide.js';
import { done, type EventOf, persistNow, repeated, type StepResult } from './step-result.js';

/** The key of a lock in the store. As a hash it is compared exactly, whatever the database's collation. It must never change. */
export function lockIdOf({ createdBy, definition }: Pick<Transaction, 'createdBy' | 'definition'>): string {
  return sha256Hex(JSON.stringify([createdBy, definition.lock?.name]));
}

export function learnHolder(tx: Transaction, { lock: id, holder, atMs }: EventOf<'lockHeld'>): StepResult {
  if (tx.status !== 'active' || !lacksLock(tx) || id !== lockIdOf(tx)) return repeated(tx);
  const { name, ifHeld, queuedBehind } = tx.definition.lock!;
  if (holder === tx.gid) {
    // No timer runs for an idle waiter, so its deadline may have passed unnoticed.
    if (atMs >= (pendingDeadlineMs(tx) ?? Number.POSITIVE_INFINITY)) return done(applyDeadline(tx, atMs));
    const holding = withLock(tx, { name, ifHeld, acquiredAtMs: atMs });
    return done(moveHorizon(persistNow(holding, { branches: holding.branches.map((_, index) => freshBranch(holding, index)) })));
  }
  if (ifHeld === 'reject') return done(decideAbort(tx, { code: 'lock_held', message: `${holder} holds the lock "${name}"` }, atMs));
  return holder === queuedBehind ? repeated(tx) : done(withLock(tx, { name, ifHeld, queuedBehind: holder }));
}

function withLock(tx: Transaction, lock: Lock): Transaction {
  const definition = { ...tx.definition, lock };
  return persistNow(tx, { definition, definitionText: definitionTextOf(definition) });
}
