/** The names of branches. The pivot of a TCC transaction stands for its initiator's local transaction, and is named after that. */
import type { Transaction } from '../data/types.js';

export const COMMIT_BRANCH = '_commit';

/** Returns a name such as `local transaction of order`, or `undefined` for any other branch. */
export function localTransactionOf(tx: Transaction, id: string | null | undefined): string | undefined {
  const service = id === COMMIT_BRANCH ? localServiceOf(tx) : undefined;
  return service && `local transaction of ${service}`;
}

/** The service whose local transaction decides, if there is one. */
export function localServiceOf({ pattern, branches }: Transaction): string | undefined {
  const last = branches.at(-1);
  return pattern === 'tcc' && last?.pivot ? last.contract?.split('.')[0] : undefined;
}

export function hasLocalTransaction(tx: Transaction): boolean {
  return localTransactionOf(tx, COMMIT_BRANCH) !== undefined;
}

/** The library makes an id from the contract and a number, which is shown only if it tells two branches of that contract apart. */
export function branchName(tx: Transaction, id: string): string {
  const contract = tx.branches.find((branch) => branch.id === id)?.contract;
  const isGenerated = tx.code === undefined && contract !== undefined && id.startsWith(`${contract}-`);
  if (isGenerated && tx.branches.filter((branch) => branch.contract === contract).length === 1) return contract;
  return localTransactionOf(tx, id) ?? id;
}

/** The name of the service that has started a transaction, if it is known. `startedBy` is the name of its key. */
export function initiatorOf(tx: Transaction, startedBy: string | undefined): string | undefined {
  return startedBy ?? localServiceOf(tx);
}
