/** Mutants of the journal, signals, undone steps and child sagas. The simulator detects those that need a fault, and suites the others. */
const protocol = 'libs/protocol/src';
const journal = 'libs/engine/src/driver/journal.spec.ts';
const children = 'libs/engine/src/driver/children.system.spec.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const journalMutants = [
  {
    name: 'compensates an undone step before its mark is durable',
    file: `${protocol}/plan.ts`,
    original: 'return durable.branches[ref.index]?.isUndone === true;',
    mutated: 'return true;',
  },
  {
    name: 'does not undo a step that has failed',
    file: `${protocol}/step/journal.ts`,
    original: 'if (index !== undefined) next = undone(next, index);',
    mutated: '',
  },
  {
    name: 'drops the compensation of an undone step at the commit',
    file: `${protocol}/step/decide.ts`,
    original: "if (isUndone || end.state.kind === 'failed') return end;",
    mutated: "if (end.state.kind === 'failed') return end;",
  },
  {
    name: 'does not store that a step is undone',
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
    name: 'takes the abort of a child saga for its compensation',
    file: `${protocol}/step/children.ts`,
    original: 'if (!isFinal(child.status) && (wanted !== null || !awaitsParent(child)))',
    mutated: "if (child.status === 'active' && (wanted !== null || !awaitsParent(child)))",
    suite: children,
  },
  {
    name: 'does not tell a parent that its child has an outcome',
    file: 'libs/engine/src/driver/children.ts',
    original: '(isFinal(tx.status) || awaitsParent(tx))',
    mutated: 'false',
    suite: children,
  },
  {
    name: 'stores a repeated signal twice',
    file: `${protocol}/step/signals.ts`,
    original: 'fingerprintOf(signal)) return repeated(tx);',
    mutated: 'fingerprintOf(signal)) return done(withCode(tx, { ...code, signals: [...signals, own] }));',
    suite: journal,
  },
  {
    name: 'sends a pivot although the journal grew while the function named it',
    file: `${protocol}/step/code.ts`,
    original: 'tx.journal.ended.length > tx.journal.asked',
    mutated: 'false',
    suite: journal,
  },
  {
    name: 'tells the function of a rejection while another step of its response is running',
    file: `${protocol}/step/journal.ts`,
    original: "forward.state.kind === 'rejected' && hasRunningSibling(tx, index)",
    mutated: 'false',
    suite: journal,
  },
  {
    name: 'commits a saga whose function has returned while a step is running',
    file: `${protocol}/step/code.ts`,
    original: "outcome.kind === 'succeeded' ? openAtLastCall(tx).steps : []",
    mutated: '[]',
    suite: journal,
  },
  {
    name: 'does not undo an inline step that an operator has resolved as failed',
    file: `${protocol}/model/op-states.ts`,
    original: 'state.refusal.code !== RESOLVED_BY_HAND',
    mutated: 'true',
    suite: journal,
  },
  {
    name: 'does not tell a function about earlier signals',
    file: `${protocol}/step/history.ts`,
    original: 'earlier.length > 0',
    mutated: 'false',
  },
  {
    name: 'journals a late wait behind the entries that ended during the call',
    file: `${protocol}/step/code.ts`,
    original: 'inOrderOfArrival(next, response, atMs);',
    mutated: 'response.before === undefined ? next : inOrderOfArrival(next, response, atMs);',
  },
  {
    name: 'lets every untaken signal overtake a wait',
    file: `${protocol}/model/earlier-signals.ts`,
    original: 'signals.indexOf(signal) < position',
    mutated: 'signals.includes(signal)',
  },
  {
    name: 'lets a late signal overtake a timer',
    file: `${protocol}/model/earlier-signals.ts`,
    original: 'atMs <= untilMs',
    mutated: 'atMs > 0 && untilMs > 0',
    suite: 'test/golden/golden.spec.ts',
  },
  {
    name: 'lets signals overtake a veto that was queued before its wait',
    file: `${protocol}/model/earlier-signals.ts`,
    original: 'if (wasQueued(tx, note, position)) return [];',
    mutated: '',
    suite: 'test/golden/golden.spec.ts',
  },
  {
    name: 'lets a function stop in front of an entry that it has seen',
    file: `${protocol}/step/overtaking.ts`,
    original: 'position < journal.seen',
    mutated: 'position < 0',
    suite: 'test/golden/golden.spec.ts',
  },
  {
    name: 'ends a race while the call of an abandoned step is in flight',
    file: `${protocol}/model/journal.ts`,
    original: 'return forward.inFlight === null && hasEnded(end);',
    mutated: 'return hasEnded(end);',
  },
  {
    name: 'waits for ever for the call of an abandoned step that was lost with its node',
    file: `${protocol}/model/journal.ts`,
    original: 'hasUndoEnded(tx, undo) ? atMs : untilMs',
    mutated: 'false ? atMs : untilMs',
    suite: 'test/golden/golden.spec.ts',
  },
  {
    name: 'offers to abandon steps while an older node is running',
    file: `${protocol}/step/deployments.ts`,
    original: 'oldestVersion < ABANDON_VERSION',
    mutated: 'false',
    suite: 'libs/engine/src/driver/offers.spec.ts',
  },
];
