/** Remembers which local transaction has lent each handle to the application. */
import { shared } from '@assent/context';
import type { HandleName } from './errors.js';

interface Lender {
  readonly isOver: boolean;
}

/** The local transaction of each handle. All copies of this library in the process share the map. */
export const lent = shared('lent-handles.v1', () => new WeakMap<object, Lender>());

/** Registers a handle. Throws if another open transaction has the same handle, because the outbox could then write into the wrong one. */
export function lend(tx: unknown, transaction: Lender): void {
  if (Object(tx) !== tx) return;
  if (lent.get(tx as object)?.isOver === false)
    throw new Error('database.transaction must pass a separate handle to each transaction, but has passed the same one twice');
  lent.set(tx as object, transaction);
}

/** Returns the handle as both `tx` and `manager`. Contexts carry both names, but each entry point's types declare only one. */
export function bothNames<Tx>(tx: Tx): Readonly<Record<HandleName, Tx>> {
  return { tx, manager: tx };
}
