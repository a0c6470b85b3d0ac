/** Maps the handles that the library has passed to handlers to their local transactions, for clients whose handles do not expose this. */

import { shared } from '@assent/context';
import type { Dialect, Handles } from './dialect.js';
import { type HandleName, NoLocalTransactionError } from './errors.js';
import type { LocalTransaction } from './local-transaction.js';

/** The local transaction of each handle. All copies of this library in the process share the map. */
const lent = shared('lent-handles.v1', () => new WeakMap<object, LocalTransaction>());

/** Registers a handle. Throws if another open transaction has the same handle, because the outbox could then write into the wrong one. */
export function lend(tx: unknown, transaction: LocalTransaction): void {
  if (Object(tx) !== tx) return;
  if (lent.get(tx as object)?.isOver === false)
    throw new Error('database.transaction must pass a separate handle to each transaction, but has passed the same one twice');
  lent.set(tx as object, transaction);
}

/** Throws `NoLocalTransactionError` for a handle that the library has not passed to a handler. */
export function transactionOf(tx: unknown): LocalTransaction {
  const transaction = lent.get(tx as object);
  if (transaction === undefined) throw new NoLocalTransactionError();
  return transaction;
}

const lentHandles: Handles<unknown> = {
  statementsOf: (tx) => transactionOf(tx).statementsOfWork,
  savepointsOf: (tx) => lent.get(tx as object)?.savepoints ?? null,
};

export function handlesOf<Tx>(dialect: Dialect<Tx>): Handles<Tx> {
  return dialect.handles ?? lentHandles;
}

/** Returns the handle as both `tx` and `manager`. Contexts carry both names, but each entry point's types declare only one. */
export function bothNames<Tx>(tx: Tx): Readonly<Record<HandleName, Tx>> {
  return { tx, manager: tx };
}
