/** Mutants of races, versions, successors and waits for `suspended`. */
const golden = 'test/golden/golden.spec.ts';
const chain = 'libs/engine/src/driver/chain.spec.ts';
const rules = 'libs/engine/src/driver/rules.spec.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const chainMutants = [
  {
    name: 'drops the unread signals at a hand-over',
    file: 'libs/protocol/src/step/chain.ts',
    original: 'signals: unread,',
    mutated: 'signals: [],',
  },
  {
    name: 'forgets the read signals at a hand-over',
    file: 'libs/protocol/src/step/chain.ts',
    original: '[...(chain?.known ?? []), ...read]',
    mutated: '[]',
  },
  {
    name: 'finishes a hand-over without moving the pointer of the first saga',
    file: 'libs/engine/src/driver/children.ts',
    original: "await relatives.notify(first, { kind: 'chain', gid, number });",
    mutated: "return { kind: 'succeeded' };",
  },
  {
    name: 'starts a hand-over before the last compensation',
    file: 'libs/protocol/src/plan.ts',
    original: '!isLastOp(tx, index)',
    mutated: 'false',
  },
  {
    name: 'keeps the signal of the loser of a race',
    file: 'libs/protocol/src/model/journal.ts',
    original: 'isFreed ? undefined : signal',
    mutated: 'signal',
  },
  {
    name: 'compensates the losers of a race in any order',
    file: 'libs/protocol/src/model/journal.ts',
    original: 'other > index',
    mutated: 'false',
  },
  {
    name: 'records the end of a wait that the function has closed',
    file: 'libs/protocol/src/step/revisions.ts',
    original: '!closed.includes(entry.id) && !extend.has(entry.id) && !freedNames.has(nameOf(entry))',
    mutated: 'true',
    suite: rules,
  },
  {
    name: 'does not lengthen an extended sleep',
    file: 'libs/protocol/src/step/revisions.ts',
    original: 'momentAfter(note.atMs!, Math.ceil(forMs))',
    mutated: '0',
    suite: golden,
  },
  {
    name: 'extends a sleep that an operator has woken',
    file: 'libs/protocol/src/step/revisions.ts',
    original: 'time === undefined || note.isWoken',
    mutated: 'time === undefined',
    suite: golden,
  },
  {
    name: 'counts a call to outdated code as an attempt',
    file: 'libs/protocol/src/step/calls.ts',
    original: 'uncounted(called)',
    mutated: 'called',
    suite: golden,
  },
  {
    name: 'lets the deadline run while the code is outdated',
    file: 'libs/protocol/src/step/deployments.ts',
    original: 'return isRunning ?',
    mutated: 'return false ?',
    suite: golden,
  },
  {
    name: 'holds a rejection back under rules 2',
    file: 'libs/protocol/src/step/journal.ts',
    original: 'code?.rules === 2',
    mutated: 'false',
    suite: golden,
  },
  {
    name: 'takes an invalid result for a rejection',
    file: 'libs/protocol/src/step/deployments.ts',
    original: 'outcome.refusal.code === RESULT_INVALID',
    mutated: 'false',
    suite: rules,
  },
  {
    name: 'loses a pause at a hand-over',
    file: 'libs/protocol/src/step/chain.ts',
    original: 'paused: handedPause',
    mutated: 'paused: undefined',
    suite: chain,
  },
  {
    name: 'aborts a patient saga at its limit',
    file: 'libs/protocol/src/step/limits.ts',
    original: "policy.onExhausted === 'park'",
    mutated: 'false',
    suite: chain,
  },
  {
    name: 'lets unread signals lock out the awaited one',
    file: 'libs/protocol/src/step/signals.ts',
    original: ' && !isAwaited',
    mutated: '',
    suite: chain,
  },
  {
    name: 'takes a saga with a busy child for suspended',
    file: 'libs/protocol/src/view/suspension.ts',
    original: 'return children;',
    mutated: 'return [];',
    suite: chain,
  },
  {
    name: 'lets the creator signal a child whose parent lists the senders',
    file: 'libs/protocol/src/step/children.ts',
    original: '...code?.signalsFrom, ',
    mutated: '',
    suite: chain,
  },
];
