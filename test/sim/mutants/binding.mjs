/** Mutants of the steps that bind a saga function. */
const protocol = 'libs/protocol/src';
const binding = `${protocol}/model/binding.ts`;

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const bindingMutants = [
  {
    name: 'aborts a bound saga at the standard deadline',
    file: `${protocol}/step/deadline.ts`,
    original: 'hasAsked || outlastsDeadline(tx) ?',
    mutated: 'hasAsked ?',
  },
  {
    name: 'aborts a bound saga that sleeps past the standard deadline',
    file: `${protocol}/step/decide.ts`,
    original: ' || outlastsDeadline(tx)) return tx;',
    mutated: ') return tx;',
  },
  {
    name: 'aborts a bound saga when its attempts are used up',
    file: binding,
    original: "tx.policy.onExhausted === 'abort' && !isBound(tx);",
    mutated: "tx.policy.onExhausted === 'abort';",
  },
  {
    name: 'aborts a bound saga when the attempts of its function are used up',
    file: `${protocol}/step/calls.ts`,
    original: '!abortsWhenExhausted(tx)) return next;',
    mutated: "tx.policy.onExhausted !== 'abort') return next;",
  },
  {
    name: 'counts a saga as bound only after its binding step has succeeded',
    file: binding,
    original: "branches[index]!.forward.sent !== 'no';",
    mutated: "branches[index]!.forward.state.kind === 'succeeded';",
  },
  {
    name: 'counts a saga as bound by a step that precedes all compensations',
    file: binding,
    original: '!endedBefore.has(branches[index]!.id)',
    mutated: 'true',
  },
  {
    name: 'counts no parent as bound by its child',
    file: binding,
    original: ' || awaitedChildren(tx).some(hasSent);',
    mutated: ';',
  },
  {
    name: 'counts a held child as bound only after a compensation of its own',
    file: binding,
    original: ' || code!.parent?.isHeld) return lasting;',
    mutated: ') return lasting;',
  },
  {
    name: 'lets the child of a bound saga give up',
    file: `${protocol}/step/children.ts`,
    original: 'bindsChild(parent, index) &&',
    mutated: 'false &&',
  },
  {
    name: 'lets the child of a bound saga give up before its first response',
    file: binding,
    original: ' || code?.parent?.isBound === true;',
    mutated: ';',
  },
  {
    name: 'lets the child of a saga that becomes bound after a step beside it give up',
    file: binding,
    original: ' || steps.some((index) => index !== step)',
    mutated: '',
  },
  {
    name: 'lets the child of a saga that becomes bound after a sleep beside it give up',
    file: binding,
    original: 'notes.length > 0 || ',
    mutated: '',
  },
  {
    name: 'gives an overdue bound saga its deadline back after a rejection',
    file: binding,
    original: 'isOverdue(tx) ? canBeBound(tx) :',
    mutated: 'isOverdue(tx) ? isBound(tx) :',
  },
  {
    name: 'lets an overdue bound saga wait for a signal forever',
    file: binding,
    original: 'isOverdue(tx) ? canBeBound(tx) :',
    mutated: 'isOverdue(tx) ? true :',
  },
  {
    name: 'lets a bound saga wait for a signal forever',
    file: binding,
    original: ' && !onlyAwaitsSignals(tx);',
    mutated: ';',
  },
  {
    name: 'lets a bound saga outlast its own deadline',
    file: binding,
    original: 'definition.deadlineMs === undefined && ',
    mutated: '',
  },
  {
    name: 'takes any edit of the standard policy for a chosen deadline',
    file: binding,
    original: 'policy.deadlineMs === SHIPPED_DEADLINE_MS;',
    mutated: 'policy.version === 1;',
  },
  {
    name: 'lets a bound saga outlast an edited deadline of the standard policy',
    file: binding,
    original: ' && policy.deadlineMs === SHIPPED_DEADLINE_MS;',
    mutated: ';',
  },
  {
    name: 'does not count a bound saga as mixed after a chosen deadline',
    file: `${protocol}/step/decide.ts`,
    original: 'return decideAbort(marked, reason, atMs);',
    mutated: 'return decideAbort(tx, reason, atMs);',
  },
  {
    name: 'warns of an overdue bound saga after every load',
    file: 'libs/engine/src/driver/active-transaction.ts',
    original: 'this.isOverdueReported = isOverdue(current);',
    mutated: 'this.isOverdueReported = false;',
  },
];
