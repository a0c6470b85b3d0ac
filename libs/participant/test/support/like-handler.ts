/** Runs work with the limits, the place in the queue and the reruns of a branch's handler, none of which `transactions.run` has. */
import type { TransactionRunner } from '../../src/core/local/index.js';

export function likeHandler<Tx, T>(transactions: Pick<TransactionRunner<Tx>, 'unit'>, work: (tx: Tx) => Promise<T>): Promise<T> {
  return transactions.unit(async (tx) => ({ end: 'commit', value: await work(tx) }));
}
