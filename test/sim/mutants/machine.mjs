/** Mutants of the state machine: decisions, plans, and the state after a crash. */
const protocol = 'libs/protocol/src';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const machineMutants = [
  {
    name: 'moves the horizon without a flush',
    file: `${protocol}/plan.ts`,
    original:
      "if (ref.kind === 'forward') return durable.branches[ref.index]?.inHorizon === true && hasDurablePayload(tx, ref.index, durable);",
    mutated: "if (ref.kind === 'forward') return true;",
  },
  {
    name: 'acts on a decision before it is durable',
    file: `${protocol}/plan.ts`,
    original: 'return durable.decision !== null && ref.index < durable.branches.length;',
    mutated: 'return ref.index < durable.branches.length;',
  },
  {
    name: 'ignores the horizon on load',
    file: `${protocol}/image/image.ts`,
    original: 'const inHorizon = implied.inHorizon || horizon.has(id);',
    mutated: 'const inHorizon = implied.inHorizon;',
  },
  {
    name: 'treats calls that may have been sent before a crash as never sent',
    file: `${protocol}/image/image.ts`,
    original: "return inHorizon && !isAfterPivot ? 'maybe' : 'no';",
    mutated: "return 'no';",
  },
  {
    name: 'treats an unknown outcome as a refusal',
    file: `${protocol}/step/retry.ts`,
    original: 'return afterUnknown(opState, outcome, rules, atMs, random);',
    mutated: "return { kind: 'rejected', refusal: { code: outcome.code, message: outcome.message } };",
  },
  {
    name: 'treats an unknown outcome as a success',
    file: `${protocol}/step/retry.ts`,
    original: 'return afterUnknown(opState, outcome, rules, atMs, random);',
    mutated: "return { kind: 'succeeded', by: 'answer' };",
  },
  {
    name: 'retries a refused end op for ever',
    file: `${protocol}/step/retry.ts`,
    original: 'if (isRefusedTooOften) return',
    mutated: 'if (isRefusedTooOften && refusals.count < 0) return',
  },
  {
    name: 'treats a pending op as succeeded',
    file: `${protocol}/step/retry.ts`,
    original: 'return afterPending(opState, rules, atMs, pollDelayMs(rules.policy, outcome.retryAfterMs));',
    mutated: "return { kind: 'succeeded', by: 'answer' };",
  },
  {
    name: 'retries without an interval',
    file: `${protocol}/step/retry.ts`,
    original: 'notBeforeMs: momentAfter(atMs, delayMs) };',
    mutated: 'notBeforeMs: atMs };',
  },
  {
    name: 'compensates in forward order',
    file: `${protocol}/plan.ts`,
    original: 'isUnblocked[index] = tx.graph.successors[index]!.every((next) => isUnblocked[next] && isRolledBack(tx, next));',
    mutated: 'isUnblocked[index] = tx.graph.predecessors[index]!.every((next) => isRolledBack(tx, next));',
  },
  {
    name: 'sends a rollback while its forward call is in flight',
    file: `${protocol}/plan.ts`,
    original: 'if (op !== null && forward.inFlight === null) addBranchCall',
    mutated: 'if (op !== null) addBranchCall',
  },
  {
    name: 'starts a step before its predecessors have succeeded',
    file: `${protocol}/plan.ts`,
    original: 'if (tx.graph.predecessors[index]!.every((before) => tookEffect(tx.branches[before]!))) {',
    mutated: 'if (tx.graph.predecessors[index]!.length >= 0) {',
  },
  {
    name: 'aborts at the deadline after the pivot was sent',
    file: `${protocol}/step/deadline.ts`,
    original: "if (tx.status !== 'active' || isPastPivot(tx)) return null;",
    mutated: "if (tx.status !== 'active') return null;",
  },
  {
    name: 'applies the deadline after the decision',
    file: `${protocol}/step/deadline.ts`,
    original: "if (tx.status !== 'active' || isPastPivot(tx)) return null;",
    mutated: "if (!['active', 'committing'].includes(tx.status) || isPastPivot(tx)) return null;",
  },
  {
    name: 'aborts on request after the pivot was sent',
    file: `${protocol}/step/commands.ts`,
    original: 'if (!isPastPivot(tx)) return done(decideAbort',
    mutated: 'if (tx.gid) return done(decideAbort',
  },
  {
    name: 'aborts when the attempts of the pivot are exhausted',
    file: `${protocol}/step/calls.ts`,
    original: "tx.policy.onExhausted === 'abort' && !isPastPivot(tx) &&",
    mutated: "tx.policy.onExhausted === 'abort' &&",
  },
  {
    name: 'cancels when the attempts of a confirm are exhausted',
    file: `${protocol}/step/calls.ts`,
    original: '  const state = orParked(verdict, opState, event.atMs);\n',
    mutated:
      "  if (verdict.kind === 'exhausted') return done(decideAbort(withOpState(tx, ref, endCall(opState, opState.state)), verdict.problem, event.atMs));\n" +
      '  const state = orParked(verdict, opState, event.atMs);\n',
  },
  {
    name: 'asks an initiator whose abort is the answer',
    file: `${protocol}/step/commands.ts`,
    original: 'event.answersCheck !== true) return',
    mutated: 'true) return',
  },
  {
    name: 'accepts a registration after the decision',
    file: `${protocol}/step/transitions.ts`,
    original: '  registered: (tx: Transaction): StepResult =>\n',
    mutated: '  registered: register,\n  neverAsked: (tx: Transaction): StepResult =>\n',
  },
  {
    name: 'aborts a committing transaction',
    file: `${protocol}/step/transitions.ts`,
    original: '  abortRequested: (tx) => refused(',
    mutated: '  abortRequested: abort,\n  neverAsked: (tx) => refused(',
  },
  {
    name: 'waits for ever for a call of a dead node',
    file: `${protocol}/step/transitions.ts`,
    original: '  if (isReadyToEnd(tx)) return done(finishIfDone(tx));\n',
    mutated: '',
  },
  {
    name: 'skips the rollback of branches that the initiator ran',
    file: `${protocol}/step/decide.ts`,
    original: 'coordinatorRuns(tx, index) && neverCalled[index] ?',
    mutated: '!coordinatorRuns(tx, index) || neverCalled[index] ?',
  },
  {
    name: 'rolls back only branches that are known to have succeeded',
    file: `${protocol}/step/decide.ts`,
    original: 'coordinatorRuns(tx, index) && neverCalled[index] ?',
    mutated: '!tookEffect(branch) ?',
  },
  {
    name: 'ends a transaction with outstanding calls',
    file: `${protocol}/step/decide.ts`,
    original: 'branch.forward.inFlight === null && hasEnded(branch.end)',
    mutated: 'branch.forward.inFlight === null',
  },
  {
    name: 'does not abort after a refusal',
    file: `${protocol}/step/decide.ts`,
    original: "if (state.kind === 'rejected') return decideAbort",
    mutated: "if (state.kind === 'failed') return decideAbort",
  },
  {
    name: 'commits when one branch has succeeded',
    file: `${protocol}/step/decide.ts`,
    original: 'tx.branches.every(tookEffect) : tookEffect(tx.branches[pivot]!);',
    mutated: 'tx.branches.some(tookEffect) : tookEffect(tx.branches[pivot]!);',
  },
  {
    name: 'makes one attempt too many',
    file: `${protocol}/step/retry.ts`,
    original: 'if (opState.attempts >= rules.attemptLimit)',
    mutated: 'if (opState.attempts > rules.attemptLimit)',
  },
  {
    name: 'swaps the timeouts of forward and end ops',
    file: `${protocol}/model/op-states.ts`,
    original: '({ forwardTimeoutMs, endTimeoutMs }: Policy',
    mutated: '({ forwardTimeoutMs: endTimeoutMs, endTimeoutMs: forwardTimeoutMs }: Policy',
  },
  {
    name: 'retries too early after a timeout',
    file: `${protocol}/step/retry.ts`,
    original: 'ABANDONED.has(outcome.code) ? rules.timeoutMs : 0',
    mutated: '0',
  },
  {
    name: 'reuses the number of an earlier call',
    file: `${protocol}/image/progress.ts`,
    original: '...(calls === attempts ? {} : { calls }),',
    mutated: '',
  },
  {
    name: 'restarts the attempt numbers after a takeover',
    file: `${protocol}/image/progress.ts`,
    original: '...(attempts === 0 ? {} : { attempts }),',
    mutated: '...(attempts === 0 ? {} : { attempts: 1 }),',
  },
  {
    name: 'commits a transaction that was never submitted',
    file: `${protocol}/step/decide.ts`,
    original: 'if (!isDrivenByInitiator(tx) && allForwardDone(tx))',
    mutated: 'if (allForwardDone(tx))',
  },
  {
    name: 'ignores the order of steps after the pivot',
    file: `${protocol}/plan.ts`,
    original: 'tx.graph.predecessors[index]!.every(hasPassed)',
    mutated: 'true',
  },
  {
    name: 'aborts a two-phase message at its deadline instead of asking its initiator',
    file: `${protocol}/step/deadline.ts`,
    original: 'if (patternOf(tx).askOp !== null) return withChanges(tx, { check: freshOpState() });',
    mutated: '',
  },
  {
    name: 'lets an abort command decide about a two-phase message',
    file: `${protocol}/step/commands.ts`,
    original: "if (needsCheckBack(tx) && event.answersCheck !== true) return checkBackNow(tx, event.cause?.kind ?? 'operator');",
    mutated: '',
  },
  {
    name: 'submits a message although its local COMMIT was not answered',
    // A mistake of initiators. Their abort is harmless, because the coordinator asks them first.
    file: 'test/sim/simulator/initiator/initiator.ts',
    original: "    if (end !== 'committed') {\n      await this.abortMessage();\n      return;\n    }\n",
    mutated: '',
  },
  {
    name: 'sends a delayed message at once',
    file: `${protocol}/plan.ts`,
    original: "ref.kind === 'end' ? delayedUntilMs(tx) :",
    mutated: "ref.kind === 'end' ? 0 :",
  },
];
