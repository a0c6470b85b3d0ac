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
];
