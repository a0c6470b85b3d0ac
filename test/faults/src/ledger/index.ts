/** What a scenario has to know about the ledger service. */
export { LINES, ledgerSchema, OPENING_BALANCE, ways } from './ways.js';
