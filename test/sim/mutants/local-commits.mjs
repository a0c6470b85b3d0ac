/** Mutants of the pivot that stands for the initiator's local transaction. */
const folder = 'libs/protocol/src/step';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const localCommitMutants = [
  {
    name: 'aborts before the first poll although a local commit may have happened',
    seed: 2000000003,
    file: `${folder}/commit-pivot.ts`,
    original: "freshOpState('maybe')",
    mutated: "freshOpState('no')",
  },
  {
    name: 'applies the deadline during a local commit',
    seed: 2000000008,
    file: `${folder}/deadline.ts`,
    original: "if (tx.status !== 'active' || isPastPivot(tx)) return null;",
    mutated: "if (tx.status !== 'active' || (isPastPivot(tx) && tx.definition.pattern === 'saga')) return null;",
  },
  {
    name: 'takes the registration of the pivot for the local commit',
    seed: 2000000003,
    file: `${folder}/commands.ts`,
    original: 'done(withCommitPivot(tx, pivot, atMs))',
    mutated: 'done(decideCommit(withCommitPivot(tx, pivot, atMs), atMs))',
  },
  {
    name: 'permits a local commit that overlooks a branch',
    seed: 2000000001,
    file: `${folder}/commands.ts`,
    original: 'differenceOf(tx, pivot.after)',
    mutated: 'null',
  },
  {
    name: 'waits for the submit although a poll has found the local commit',
    seed: 2000000001,
    file: `${folder}/commit-pivot.ts`,
    original: "driver: 'coordinator',",
    mutated: '',
  },
  {
    name: 'permits a local commit before its pivot is durable',
    seed: 2000000001,
    file: 'libs/engine/src/commands/commands.ts',
    original: "if (outcome !== null && (await outcome).kind !== 'durable') continue;",
    mutated:
      "if (command.branch?.pivot) outcome?.catch(() => null); else if (outcome !== null && (await outcome).kind !== 'durable') continue;",
  },
  {
    name: 'waits for the confirm of a local commit that an operator has resolved',
    file: `${folder}/operators.ts`,
    original: 'if (!isLocalCommit(tx, ref)) return done(next);',
    mutated: 'if (atMs > 0) return done(next);',
  },
];
