/** Mutants of the store's adapters. The simulator runs those in memory and on SQLite, the contract suite those on MySQL. */
const memory = 'libs/testing/src/memory';
const sqlite = 'libs/store/src/sqlite';
const mysql = 'libs/store/src/mysql';
const flushSuite = 'test/contract/flush.db.spec.ts';
const connectionsSuite = 'test/contract/mysql-connections.system.spec.ts';
const ownershipSuite = 'test/contract/ownership.db.spec.ts';
const commandsSuite = 'test/contract/commands.db.spec.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const storeMutants = [
  {
    name: 'leaves segments in the definition of a finished transaction',
    file: 'libs/engine/src/driver/images.ts',
    original: ' && !storedTexts?.some(isSegment);',
    mutated: ';',
    suite: 'libs/engine/src/driver/large-saga.spec.ts',
  },
  {
    name: 'loads a row although one of its segments is missing',
    file: 'libs/protocol/src/image/segments.ts',
    original: '? row : { ...row, ...columns }',
    mutated: '? { ...row, ...columns } : { ...row, ...columns }',
    suite: 'test/contract/segments.db.spec.ts',
  },
  {
    name: 'flushes without a fence',
    file: `${memory}/memory-database.ts`,
    original: "if (node === undefined || node.state !== 'alive' || node.flushes !== flushes) return { kind: 'fenced'",
    mutated: "if (node === undefined) return { kind: 'fenced'",
  },
  {
    name: 'commits a late packet after an unknown commit was settled',
    file: `${memory}/memory-database.ts`,
    original: "if (node !== undefined && commitStatus.kind === 'not_committed')\n      this.nodes.set(",
    mutated: "if (node !== undefined && commitStatus.kind === 'dead')\n      this.nodes.set(",
  },
  {
    name: 'updates a row with a different version',
    file: `${memory}/memory-database.ts`,
    original: 'row.version === fromVersion && row.owner',
    mutated: 'row.owner',
  },
  {
    name: 'overwrites an existing transaction at begin',
    file: `${memory}/memory-database.ts`,
    original: "if (existing.length > 0) return { kind: 'duplicate', gids: existing };",
    mutated: '',
  },
  {
    name: 'reports a failed flush as committed',
    file: 'libs/store/src/rows.ts',
    original: "return offset === 1 ? { kind: 'committed', nowMs }",
    mutated: "return offset <= 1 ? { kind: 'committed', nowMs }",
  },
  {
    name: 'ignores a fence that matched no row, on SQLite',
    file: `${sqlite}/statements.ts`,
    original: 'if (statements.fence.run(incarnation, flushes).changes !== 1) return null;',
    mutated: 'statements.fence.run(incarnation, flushes);',
  },
  {
    name: 'commits a late packet after an unknown commit was settled, on SQLite',
    file: `${sqlite}/sqlite-transaction-store.ts`,
    original: "if (commitStatus.kind === 'not_committed') statements.skipFlush",
    mutated: "if (commitStatus.kind === 'dead') statements.skipFlush",
  },
  {
    name: 'updates a row of another owner, on SQLite',
    file: `${sqlite}/statements.ts`,
    original: "'WHERE gid = ? AND version = ? AND owner IS ?',\n\n",
    mutated: "'WHERE gid = ? AND version = ? AND (owner IS ? OR 1)',\n\n",
    suite: flushSuite,
  },
  {
    name: 'does not check the flush number in the fence, on MySQL',
    file: `${mysql}/sql/nodes.ts`,
    original: "IF(state='alive' AND flushes=",
    mutated: "IF(state='alive' OR flushes=",
    suite: connectionsSuite,
  },
  {
    name: 'flushes for an unregistered node, on MySQL',
    file: `${mysql}/sql/transactions.ts`,
    original: "place === 0 ? entered(by) : '1'",
    mutated: "'1'",
    suite: ownershipSuite,
  },
  {
    name: 'sends no ROLLBACK after a failed packet, on MySQL',
    file: `${mysql}/mysql-transaction-store.ts`,
    original: "      await writer.send('ROLLBACK');\n",
    mutated: '',
    suite: connectionsSuite,
  },
  {
    name: 'does not store the result for an unknown commit, on MySQL',
    file: `${mysql}/mysql-transaction-store.ts`,
    original: "if (status.kind === 'not_committed') await writer.send(skipFlush",
    mutated: "if (status.kind === 'dead') await writer.send(skipFlush",
    suite: connectionsSuite,
  },
  {
    name: 'settles an unknown commit while its flush is still running, on MySQL',
    file: `${mysql}/sql/nodes.ts`,
    original: ' FOR UPDATE`',
    mutated: '`',
    suite: connectionsSuite,
  },
  {
    name: 'does not count the updated rows, on MySQL',
    file: `${mysql}/mysql-transaction-store.ts`,
    original: 'if (shortfall === 0) return',
    mutated: 'if (shortfall >= 0) return',
    suite: flushSuite,
  },
  {
    name: 'writes side rows of transactions with another version, on MySQL',
    file: `${mysql}/sql/side-rows.ts`,
    original: ' WHERE g.flush=',
    mutated: ' WHERE 0<>',
    suite: flushSuite,
  },
  {
    name: 'updates a group of rows without checking the owner, on MySQL',
    file: `${mysql}/sql/transactions.ts`,
    original: ' AND owner<=>',
    mutated: ' AND version<>',
    suite: flushSuite,
  },
  {
    name: 'updates single rows without checking the owner, on MySQL',
    file: `${mysql}/sql/transactions.ts`,
    original: ' WHERE g.version=d.v AND g.owner<=>d.known`',
    mutated: ' WHERE g.version=d.v`',
    suite: flushSuite,
  },
  {
    name: 'declares a node dead although it has flushed meanwhile, on MySQL',
    file: `${mysql}/sql/nodes.ts`,
    original: " AND state='alive' AND flushes=",
    mutated: " AND state='alive' AND flushes>=",
    suite: ownershipSuite,
  },
  {
    name: 'reads only commands of owned transactions, on MySQL',
    file: 'libs/store/src/server/server-reads.ts',
    original: 'WHERE g.gid=c.gid),',
    mutated: 'WHERE g.gid=c.gid),0,',
    suite: commandsSuite,
  },
  {
    name: 'deletes a command whose transaction was not updated, on MySQL',
    file: `${mysql}/sql/side-rows.ts`,
    original: '=> id))}) AND g.flush=',
    mutated: '=> id))}) AND 0<>',
    suite: commandsSuite,
  },
  {
    name: 'waits for the row of a node that was stopped inside a flush, on MySQL',
    file: `${mysql}/sql/nodes.ts`,
    original: ' FOR UPDATE SKIP LOCKED`',
    mutated: ' FOR UPDATE`',
    suite: connectionsSuite,
  },
];
