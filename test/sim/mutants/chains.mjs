/** Mutants of races, versions, successors and waits for `suspended`. */

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const chainMutants = [
  {
    name: 'drops the unread signals at a hand-over',
    seed: 8,
    file: 'libs/protocol/src/step/chain.ts',
    original: 'signals: unread,',
    mutated: 'signals: [],',
  },
  {
    name: 'forgets the read signals at a hand-over',
    seed: 8,
    file: 'libs/protocol/src/step/chain.ts',
    original: '[...knownSignalsOf(tx.definition.code!), ...read]',
    mutated: '[]',
  },
  {
    name: 'finishes a hand-over without moving the pointer of the first saga',
    seed: 15232,
    file: 'libs/engine/src/driver/children.ts',
    original: "await relatives.notify(first, { kind: 'chain', gid, number });",
    mutated: "return { kind: 'succeeded' };",
  },
  {
    name: 'starts a hand-over before the last compensation',
    seed: 147,
    file: 'libs/protocol/src/plan.ts',
    original: '!isLastOp(tx, index)',
    mutated: 'false',
  },
  {
    name: 'keeps the signal of the loser of a race',
    seed: 15232,
    file: 'libs/protocol/src/model/journal.ts',
    original: 'isFreed ? undefined : signal',
    mutated: 'signal',
  },
  {
    name: 'compensates the losers of a race in any order',
    seed: 15232,
    file: 'libs/protocol/src/model/journal.ts',
    original: 'other > index',
    mutated: 'false',
  },
];
