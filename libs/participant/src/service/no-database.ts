/** Stands in for the database of a participant that only hosts saga functions. */

import { defaultLimits } from '../core/local/index.js';
import { type Dialect, type TableGroup, Transactions } from '../core/sql/index.js';
import { LentCommits } from '../features/outbox/index.js';
import type { Storage } from './ports.js';

export function needsDatabase(what: string): Error {
  return new Error(
    `${what} needs a database. Set the option "database" of the participant; without it, only saga functions can be declared.`,
  );
}

const USERS: Readonly<Record<TableGroup, string>> = {
  barrier: 'The barrier',
  outbox: 'The outbox',
  outcomes: 'An event consumer',
  links: 'The outbox',
  holds: 'An event consumer',
};

export function noStorage<Tx>(): Storage<Tx> {
  const refuse = (what: string) => (): never => {
    throw needsDatabase(what);
  };
  const noTransaction = refuse('A local transaction');
  const tables = { qualify: (sql: string) => sql };
  const dialect: Dialect<Tx> = {
    // No statement is ever sent, so the kind does not matter.
    name: 'sqlite',
    handleName: 'tx',
    tables,
    outside: { tables, query: refuse('placesOf'), changedRows: noTransaction },
    kindOf: () => 'other',
    begin: noTransaction,
    sessionOn: noTransaction,
    readWithin: noTransaction,
    guard: noTransaction,
    readOnly: (work) => work(),
    limited: noTransaction,
    snapshot: noTransaction,
    renew: () => undefined,
  };
  return {
    database: 'absent',
    transactions: new Transactions(dialect, defaultLimits),
    isOpen: () => false,
    requireTables: (group) => Promise.reject(needsDatabase(USERS[group])),
    findRisks: () => Promise.resolve([]),
    watchCommits: (committed) => new LentCommits(committed),
  };
}
