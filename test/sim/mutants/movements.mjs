/** Mutants of declared movements and their groups. */
const movements = 'libs/participant/src/features/movements';
const random = `${movements}/random-branches.system.spec.ts`;
const groups = `${movements}/groups.db.spec.ts`;

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const movementMutants = [
  {
    name: 'gives a call of a group the answer of another',
    file: `${movements}/groups.ts`,
    original: 'for (const [{ settle }, answer] of answers) settle(answer);',
    mutated:
      'const given = [...answers.values()].reverse();\n      for (const [index, { settle }] of [...answers.keys()].entries()) settle(given[index]);',
    suite: random,
  },
  {
    name: 'does not read the forward op before a group with its end',
    file: `${movements}/group.ts`,
    original: 'if (!followsForward(call.op)) return moves;',
    mutated: 'return moves;',
    suite: random,
  },
  {
    name: 'moves back what a refused try has not moved',
    file: `${movements}/group.ts`,
    original: "return outcome === 'rejected' ? { ...moves, changes: new Map() } : null;",
    mutated: "return outcome === 'rejected' ? moves : null;",
    suite: random,
  },
  {
    name: 'answers the calls of a group before its COMMIT',
    file: `${movements}/group.ts`,
    original: "failpoints.hit('barrier.before-commit');",
    mutated: "for (const [call, answer] of answers) call.settle(answer);\n    failpoints.hit('barrier.before-commit');",
    suite: groups,
  },
  {
    name: 'changes the rows for refused calls of a group, too',
    file: `${movements}/group.ts`,
    original: 'moving.filter((moves) => !refusals.has(moves))',
    mutated: 'moving',
    suite: groups,
  },
  {
    name: 'takes a missing row for a locked one',
    file: `${movements}/locked-rows.ts`,
    original: 'existing.has(id) && !free.has(id)',
    mutated: '(existing.has(id) || true) && !free.has(id)',
    suite: `${movements}/locked-rows.system.spec.ts`,
  },
  {
    name: 'takes a call whose rows were purged for a new one',
    file: `${movements}/groups.ts`,
    original: 'call.begunAtMs >= this.parts.now() - this.parts.retentionMs / 2',
    mutated: 'call.begunAtMs >= 0',
    suite: groups,
  },
  {
    name: 'requires all that leaves a row after the calls were judged in memory',
    file: `${movements}/movements.ts`,
    original: "isJudged ? 'in order' : 'in any order'",
    mutated: "'in any order'",
    suite: groups,
  },
  {
    name: 'finds a row by a key that only its collation takes for equal',
    file: `${movements}/table.ts`,
    original: ` AND \${bytes(stored)} = \${bytes(text)}`,
    mutated: '',
    suite: `${movements}/movements.db.spec.ts`,
  },
];
