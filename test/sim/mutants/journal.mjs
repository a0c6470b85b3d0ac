/** Mutants of the journal, signals, undone steps and child sagas. */
const protocol = 'libs/protocol/src';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const journalMutants = [
  {
    name: 'continues from its remembered state of a saga that another node has changed',
    seed: 449,
    file: 'libs/engine/src/driver/rested-states.ts',
    original: 'row.flush === rested?.flush',
    mutated: 'rested !== undefined',
  },
  {
    name: 'compensates an undone step before its mark is durable',
    seed: 7273,
    file: `${protocol}/plan.ts`,
    original: 'return durable.branches[ref.index]?.isUndone === true;',
    mutated: 'return true;',
  },
  {
    name: 'does not undo a step that has failed',
    seed: 40,
    file: `${protocol}/step/journal.ts`,
    original: 'if (index !== undefined) next = undone(next, index);',
    mutated: '',
  },
  {
    name: 'drops the compensation of an undone step at the commit',
    seed: 1000000001,
    file: `${protocol}/step/decide.ts`,
    original: "if (isUndone || end.state.kind === 'failed') return end;",
    mutated: "if (end.state.kind === 'failed') return end;",
  },
  {
    name: 'does not store that a step is undone',
    seed: 7273,
    file: `${protocol}/image/image.ts`,
    original: '...(json?.isUndone && { isUndone: true }),',
    mutated: '',
  },
  {
    name: 'commits a child saga before its parent',
    file: `${protocol}/step/decide.ts`,
    original: 'tx.definition.code?.parent?.isHeld ? persistNow(tx) : decideCommit(tx, atMs)',
    mutated: 'decideCommit(tx, atMs)',
  },
  {
    name: 'does not tell a function about earlier signals',
    seed: 1,
    file: `${protocol}/step/history.ts`,
    original: 'earlier.length > 0',
    mutated: 'false',
  },
  {
    name: 'journals a late wait behind the entries that ended during the call',
    seed: 1,
    file: `${protocol}/step/code.ts`,
    original: 'inOrderOfArrival(next, response, atMs);',
    mutated: 'response.before === undefined ? next : inOrderOfArrival(next, response, atMs);',
  },
  {
    name: 'lets every untaken signal overtake a wait',
    seed: 1,
    file: `${protocol}/model/earlier-signals.ts`,
    original: 'signals.indexOf(signal) < position',
    mutated: 'signals.includes(signal)',
  },
  {
    name: 'ends a race while the call of an abandoned step is in flight',
    seed: 16,
    file: `${protocol}/model/journal.ts`,
    original: 'return forward.inFlight === null && hasEnded(end);',
    mutated: 'return hasEnded(end);',
  },
];
