/** Refuses the features that are written in SQL, for a service whose database has none. */
import type { DeclaredCheck } from '../features/reconciliation/index.js';
import type { DeclaredContract } from './contract/declarations.js';
import { needsSql } from './no-database.js';
import type { Storage } from './ports.js';

/** Throws for the first declaration that only an SQL database can serve. */
export function refuseSqlFeatures(storage: Storage, contracts: readonly DeclaredContract[], checks: readonly DeclaredCheck[]): void {
  for (const branch of contracts.filter((one) => one.pattern !== 'code')) {
    if (branch.pattern === 'xa') throw needsSql(storage, `The XA branch "${branch.contract}"`);
    if (branch.moves !== undefined) throw needsSql(storage, `The branch "${branch.contract}", which declares movements,`);
    if (branch.grouped === true) throw needsSql(storage, `The option "grouped" of the branch "${branch.contract}"`);
  }
  const total = checks.find(({ kind }) => kind === 'shared total');
  if (total !== undefined) throw needsSql(storage, `The shared total "${total.name}"`);
}
