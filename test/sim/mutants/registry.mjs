/**
 * Mutants: a file, a text that occurs in it exactly once, and its replacement. The simulator must detect each of them, or the named suite
 * for SQL that it does not run. If you change such a line, adapt its mutant.
 */
import { barrierMutants } from './barrier.mjs';
import { batchedCallMutants } from './batched-calls.mjs';
import { byHandMutants } from './by-hand.mjs';
import { chainMutants } from './chains.mjs';
import { codeMutants } from './code.mjs';
import { continuationMutants } from './continuations.mjs';
import { dispatchMutants } from './dispatch.mjs';
import { engineMutants } from './engine.mjs';
import { familyMutants } from './families.mjs';
import { firstCallMutants } from './first-calls.mjs';
import { handlerMutants } from './handlers.mjs';
import { journalMutants } from './journal.mjs';
import { lockMutants } from './locks.mjs';
import { machineMutants } from './machine.mjs';
import { movementMutants } from './movements.mjs';
import { orderMutants } from './orders.mjs';
import { outboxMutants } from './outbox.mjs';
import { reconciliationMutants } from './reconciliation.mjs';
import { sagaFunctionMutants } from './saga-functions.mjs';
import { storeMutants } from './store.mjs';
import { xaMutants } from './xa.mjs';

/**
 * @typedef {object} Mutant
 * @property {string} name what the mistaken program does
 * @property {string} file
 * @property {string} original
 * @property {string} mutated
 * @property {string} [suite] the Jest suite that must fail; without it the simulator must find it
 */

/** @type {readonly Mutant[]} */
export const mutants = [
  ...machineMutants,
  ...codeMutants,
  ...journalMutants,
  ...chainMutants,
  ...continuationMutants,
  ...firstCallMutants,
  ...batchedCallMutants,
  ...sagaFunctionMutants,
  ...familyMutants,
  ...engineMutants,
  ...lockMutants,
  ...dispatchMutants,
  ...barrierMutants,
  ...handlerMutants,
  ...storeMutants,
  ...byHandMutants,
  ...xaMutants,
  ...movementMutants,
  ...outboxMutants,
  ...orderMutants,
  ...reconciliationMutants,
];
