/** Mutants of the rules for handlers, which the generated handlers must detect. */
const local = 'libs/participant/src/core/local';
const pool = 'libs/participant/src/databases/pool';
const typeorm = 'libs/participant/src/databases/typeorm/generated-handlers.db.spec.ts';
const drivers = `${pool}/generated-handlers.db.spec.ts`;

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const handlerMutants = [
  {
    name: 'leftover code of a handler may open a new transaction after the rollback',
    file: `${local}/transactions.ts`,
    original: 'if (isRepeatable() || isLeftover) throw',
    mutated: 'if (isRepeatable()) throw',
    suite: drivers,
  },
  {
    name: "a write through the pool after a handler's return does not wait for the COMMIT",
    file: `${pool}/guard-pool.ts`,
    original: "if (attempt.state === 'returned') return attempt.settled();",
    mutated: "if (attempt.state === 'returned') return false;",
    suite: drivers,
  },
  {
    name: "a write through the data source after a handler's return does not wait for the COMMIT",
    file: 'libs/participant/src/databases/typeorm/query-runners.ts',
    original: "return attempt?.state === 'returned' ? attempt.settled().then(action) : action();",
    mutated: 'return action();',
    suite: typeorm,
  },
  {
    name: "a handler's rejection counts although its ROLLBACK has failed",
    file: `${local}/local-transaction.ts`,
    original: 'if (!isBusy || this.boundary === null) this.noteFailedRollback(error);',
    mutated: '',
    suite: typeorm,
  },
  {
    name: 'a handler succeeds without a write that the server has cancelled',
    file: `${local}/conduct.ts`,
    original: 'if (!isPlainRead(sql, name) || isWrite(sql, name)) this.attempt.failure ??= errorOf(error);',
    mutated: '',
    suite: drivers,
  },
  {
    name: "the flush of a handler's client runs outside its attempt",
    file: `${pool}/pool-session.ts`,
    original: 'this.flush.around(transaction).then(',
    mutated: 'transaction().then(',
    suite: drivers,
  },
];
