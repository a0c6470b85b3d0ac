/** Reconciliation, in which the coordinator compares its records with this participant's barrier rows and data. */

export {
  type CountedSnapshot,
  type DeclaredCheck,
  DeclaredReads,
  type Difference,
  type SharedTotalOptions,
  type Snapshot,
  sharedTotalOptions,
  type TotalOfName,
} from './declarations.js';
export { branchesOf, isCompared, Reconciliation, stateOf } from './reconciliation.js';
