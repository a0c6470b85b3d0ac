/** Mutants of the store's adapters that the simulator runs: in memory and on SQLite. */
const memory = 'libs/testing/src/memory';
const sqlite = 'libs/store/src/sqlite';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const storeMutants = [
  {
    name: 'flushes without a fence',
    file: `${memory}/memory-database.ts`,
    original: "if (node === undefined || node.state !== 'alive' || node.flushes !== flushes) return { kind: 'fenced'",
    mutated: "if (node === undefined) return { kind: 'fenced'",
  },
  {
    name: 'commits a late packet after an unknown commit was settled',
    seed: 12064,
    file: `${memory}/memory-database.ts`,
    original: "if (node !== undefined && commitStatus.kind === 'not_committed')\n      this.nodes.set(",
    mutated: "if (node !== undefined && commitStatus.kind === 'dead')\n      this.nodes.set(",
  },
  {
    name: 'updates a row with a different version',
    seed: 6219,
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
    seed: 3620,
    file: 'libs/store/src/rows.ts',
    original: "return offset === 1 ? { kind: 'committed', nowMs }",
    mutated: "return offset <= 1 ? { kind: 'committed', nowMs }",
  },
  {
    name: 'ignores a fence that matched no row, on SQLite',
    seed: 30,
    file: `${sqlite}/statements.ts`,
    original: 'if (statements.fence.run(incarnation, flushes).changes !== 1) return null;',
    mutated: 'statements.fence.run(incarnation, flushes);',
  },
  {
    name: 'commits a late packet after an unknown commit was settled, on SQLite',
    seed: 3620,
    file: `${sqlite}/sqlite-transaction-store.ts`,
    original: "if (commitStatus.kind === 'not_committed') statements.skipFlush",
    mutated: "if (commitStatus.kind === 'dead') statements.skipFlush",
  },
];
