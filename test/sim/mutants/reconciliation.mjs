/** Mutants of reconciliation: invented, overlooked and wrongly repaired differences. `barrier.mjs` has those of repeated calls. */
const engine = 'libs/engine/src/reconciliation';
const protocol = 'libs/protocol/src/reconciliation';
const comparison = `${engine}/comparison.spec.ts`;
const differences = `${protocol}/differences.spec.ts`;

const readTransactions = 'const rows = new Map((await history.readMany(branches.map(({ gid }) => gid))).map((row) => [row.gid, row]));\n';
const askParticipant = `const { states, names = [participant] } = await records.ask(participant, 'check', {
      branches: branches.map(({ gid, branch }) => ({ gid, branch })),
    });
`;

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const reconciliationMutants = [
  {
    name: 'asks the participant before it reads the transactions',
    file: `${engine}/comparison.ts`,
    original: `${readTransactions}    ${askParticipant}`,
    mutated: `${askParticipant}    ${readTransactions}`,
  },
  {
    name: 'reports differences without a recheck',
    file: `${engine}/comparison.ts`,
    original: 'return this.#recheck.at(participant, branches);',
    mutated:
      "return branches.map((branch) => ({ participant, gid: branch.gid, branch: branch.branch, kind: 'missing', endedAtMs: 0, place: 0 }));",
  },
  {
    name: 'splits a branch at the end of a page',
    file: 'libs/participant/src/features/reconciliation/reconciliation.ts',
    original: 'if (!isComplete) read.pop();',
    mutated: '',
    suite: 'libs/participant/src/features/reconciliation/reconciliation.db.spec.ts',
  },
  {
    name: 'skips the last millisecond of a range',
    file: `${engine}/comparison.ts`,
    original: 'toMs: bounds[index + 1] ?? toMs }',
    mutated: 'toMs: (bounds[index + 1] ?? toMs) - 1 }',
    suite: comparison,
  },
  {
    name: 'reports branches whose barrier rows are deleted',
    file: `${engine}/comparison.ts`,
    original: "difference.kind !== 'missing' || begunAtMs >= sinceMs",
    mutated: 'begunAtMs >= 0 || sinceMs < 0',
    suite: comparison,
  },
  {
    name: 'repairs a branch that its participant has ended the other way',
    file: `${protocol}/differences.ts`,
    original: "    case 'contradiction':\n    case 'unknown':\n      return [];",
    mutated: "    case 'contradiction':\n      return withoutNulls(forwardOpOf(tx, index), commit);\n    case 'unknown':\n      return [];",
    suite: differences,
  },
  {
    name: 'confirms a lost branch before it repeats its try',
    file: `${protocol}/differences.ts`,
    original: 'withoutNulls(forwardOpOf(tx, index), commit) : [];',
    mutated: 'withoutNulls(commit, forwardOpOf(tx, index)) : [];',
    suite: differences,
  },
  {
    name: 'takes an unknown branch for one that must be cancelled',
    file: `${protocol}/differences.ts`,
    original: "if (tx === null) return hasEffect ? 'unknown' : null;",
    mutated: "if (tx === null) return hasEffect ? 'unreleased' : null;",
    suite: differences,
  },
  {
    name: 'compares branches that an operator has settled',
    file: `${protocol}/differences.ts`,
    original: 'if (isByHand(forward) || isByHand(end)) return',
    mutated: "if (end.state.kind === 'failed') return",
    suite: differences,
  },
  {
    name: 'counts unfinished transactions in shared totals',
    file: `${engine}/shared-totals.ts`,
    original: 'without: readonly string[] = this.unfinished',
    mutated: 'without: readonly string[] = []',
    suite: `${engine}/shared-totals.spec.ts`,
  },
  {
    name: 'repairs in the order of gids',
    file: 'apps/coordinator/src/admin/reconciliation/findings.ts',
    original: "orderMs: 'ASC', gid: 'ASC'",
    mutated: "gid: 'ASC'",
    suite: 'apps/coordinator/src/admin/reconciliation/repair-worker.spec.ts',
  },
  {
    name: 'repairs delayed messages before the work that came first',
    file: `${protocol}/differences.ts`,
    original: '!== undefined ? finishedAtMs : createdAtMs',
    mutated: '!== undefined ? createdAtMs : createdAtMs',
  },
  {
    name: 'keeps the undecided transactions of a restored backup',
    file: 'apps/coordinator/src/cli/restored.ts',
    original: 'if (deleted.length > 0) for (const table of tables)',
    mutated: 'if (deleted.length < 0) for (const table of tables)',
    suite: 'apps/coordinator/src/cli/database.spec.ts',
  },
];
