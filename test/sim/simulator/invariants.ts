/**
 * The guarantees of docs/internals/design.md#guarantees as predicates, which the simulator and the model tests apply to transactions and to what took
 * effect at their participants.
 */
import type { BranchId, BranchState, Invoke, Plan, Status, Transaction } from '@assent/protocol';
import { endOpOf, forwardOpOf, historyOf, isBuiltByInitiator, isFinal, patternOf } from '@assent/protocol';

/**
 * A: atomicity. I: idempotence. E: never both commit and rollback. L: nothing accepted is lost. D: no call before its permission is stored.
 * S: order of rollbacks. M: delivery of messages. J: the journal of a saga as code.
 */
export type InvariantId = 'A' | 'I' | 'E' | 'L' | 'D' | 'S' | 'M' | 'J';

export interface Violation {
  readonly invariant: InvariantId;
  readonly branch: BranchId | null;
  readonly detail: string;
}

/** How often the ops of one branch took effect in the participant's database. A rollback that had nothing to undo does not count. */
export interface BranchObservation {
  readonly branch: BranchId;
  readonly forward: number;
  readonly commit: number;
  readonly rollback: number;
  /** The participant has recorded a rollback, with or without an effect, so that no forward op may take effect any more. */
  readonly isRolledBack: boolean;
}

export function violation(invariant: InvariantId, branch: BranchId | null, detail: string): Violation {
  return { invariant, branch, detail };
}

/**
 * A: committed means that every branch took effect, aborted that none did. Branches that failed or were resolved by hand are excluded.
 * `observations` are in the order of the branches. Finds nothing before the transaction has ended.
 */
export function mixedEffects(tx: Transaction, observations: readonly BranchObservation[]): readonly Violation[] {
  if (tx.status !== 'committed' && tx.status !== 'aborted') return [];
  return observations.flatMap((observed, index) => {
    if (isException(tx.branches[index]!)) return [];
    const detail =
      tx.status === 'committed' && !tx.branches[index]!.isUndone ? missingIn(tx, index, observed) : leftOverIn(tx, index, observed);
    return detail === null ? [] : [violation('A', observed.branch, detail)];
  });
}

/** M: a message is delivered if and only if its initiator's local transaction committed. Finds nothing before the transaction has ended. */
export function wrongDelivery(
  tx: Transaction,
  initiator: 'committed' | 'rolled-back',
  observations: readonly BranchObservation[],
): readonly Violation[] {
  if (tx.status !== 'committed' && tx.status !== 'aborted') return [];
  return observations
    .filter(({ commit }) => (initiator === 'committed' ? commit === 0 : commit > 0))
    .map(({ branch, commit }) =>
      violation('M', branch, `it was delivered ${commit} times, and its initiator's transaction was ${initiator}`),
    );
}

/** True for a branch that may differ from the decision, and is shown to operators as resolved by hand or failed. */
function isException({ forward, end }: BranchState): boolean {
  return end.state.kind === 'failed' || [forward, end].some(({ state }) => state.kind === 'succeeded' && state.by === 'hand');
}

function missingIn(tx: Transaction, index: number, { forward, commit, rollback }: BranchObservation): string | null {
  if (rollback > 0) return 'it was rolled back, but the transaction is committed';
  // The function of a code saga has accepted the refusal.
  if (tx.definition.code !== undefined && tx.branches[index]!.forward.state.kind === 'rejected')
    return forward === 0 ? null : 'it took effect although it was refused';
  if (forwardOpOf(tx, index) !== null && forward === 0) return 'it never took effect, but the transaction is committed';
  return endOpOf(tx, index, 'commit') !== null && commit === 0 ? 'its commit op never took effect, but the transaction is committed' : null;
}

function leftOverIn(tx: Transaction, index: number, { forward, commit, rollback }: BranchObservation): string | null {
  if (commit > 0) return 'its commit op took effect, but the transaction is aborted';
  if (forward === 0 || rollback > 0) return null;
  if (tx.definition.branches[index]!.pivot) return 'it is the pivot and took effect, but the transaction is aborted';
  return endOpOf(tx, index, 'abort') === null ? null : 'it took effect and was not rolled back, but the transaction is aborted';
}

/** I: one business effect per (gid, branch, op), however often it is delivered. */
export function effectsTwice(observations: readonly BranchObservation[]): readonly Violation[] {
  return observations.flatMap(({ branch, ...counts }) =>
    (['forward', 'commit', 'rollback'] as const)
      .filter((op) => counts[op] > 1)
      .map((op) => violation('I', branch, `its ${op} op took effect ${counts[op]} times`)),
  );
}

/** E: commit and rollback never both take effect, and no forward op takes effect after its rollback. */
export function contradictoryEffects(observations: readonly BranchObservation[]): readonly Violation[] {
  return observations.flatMap(({ branch, forward, commit, rollback, isRolledBack }) => {
    if (commit > 0 && isRolledBack) return [violation('E', branch, 'it was committed and rolled back')];
    return isRolledBack && forward > rollback ? [violation('E', branch, 'its forward op took effect after it was rolled back')] : [];
  });
}

/** For each status those that a later stored state may have. */
const mayFollow: Readonly<Record<Status, readonly Status[]>> = {
  active: ['active', 'committing', 'committed', 'aborting', 'aborted'],
  committing: ['committing', 'committed'],
  committed: ['committed'],
  aborting: ['aborting', 'aborted'],
  aborted: ['aborted'],
};

/**
 * D: commit and rollback ops are sent only if the decision is durable, forward ops only to branches in the durable horizon (those that may
 * have been called). `present` is the state in memory.
 */
export function calledTooEarly(
  call: Pick<Invoke, 'branch' | 'op' | 'needs'>,
  present: Transaction,
  durable: Transaction | null,
): readonly Violation[] {
  const name = `${call.op} of ${call.branch}`;
  if (durable === null) return [violation('D', call.branch, `${name} left before its transaction was durable`)];
  if (call.needs === 'decision') {
    if (!durable.graph.indexOf.has(call.branch)) return [violation('D', call.branch, `${name} left before its branch was durable`)];
    const isUndone = durable.branches[durable.graph.indexOf.get(call.branch)!]!.isUndone;
    if (isUndone && ['compensate', 'undo', 'cancel'].includes(call.op)) return [];
    const decided = durable.decision !== null && durable.decision.kind === present.decision?.kind;
    return decided ? [] : [violation('D', call.branch, `${name} left before the decision was durable`)];
  }
  // The initiator, which is asked, is not a branch of the graph. After its pivot a code saga still asks its function what follows.
  if (call.op === 'next') return [];
  const index = durable.graph.indexOf.get(call.branch);
  const inside = index === undefined ? durable.definition.checkBack !== undefined : durable.branches[index]!.inHorizon;
  if (!inside) return [violation('D', call.branch, `${name} left outside the durable horizon`)];
  return present.decision === null ? [] : [violation('D', call.branch, `${name} left after the decision`)];
}

/**
 * L: a later stored state keeps the decision, the branches, their horizon and their settlement by operators. A decision covers the branches
 * that an initiator has registered until then, so no other may join.
 */
export function regressions(before: Transaction, after: Transaction): readonly Violation[] {
  const violations: Violation[] = [];
  if (!mayFollow[before.status].includes(after.status)) {
    violations.push(violation('L', null, `${before.status} became ${after.status}`));
  }
  for (const [index, branch] of before.branches.entries()) {
    const later = after.branches[index];
    if (later?.id !== branch.id) violations.push(violation('L', branch.id, 'it was registered, but is missing'));
    else if (branch.inHorizon && !later.inHorizon)
      violations.push(violation('L', branch.id, 'it may have been sent, and that was forgotten'));
    else if (isSettled(branch) && !isSettled(later))
      violations.push(violation('L', branch.id, 'an operator had settled it, and that was forgotten'));
    else if (branch.isUndone && !later.isUndone) violations.push(violation('L', branch.id, 'it was undone, and that was forgotten'));
  }
  const late = before.decision !== null && isBuiltByInitiator(before) ? after.branches.slice(before.branches.length) : [];
  return [...violations, ...late.map(({ id }) => violation('L', id, 'it joined after the decision')), ...rewrittenJournal(before, after)];
}

interface Told {
  readonly steps: Record<string, { failed?: true }>;
  readonly journal: string[];
  readonly history?: Told;
}

/** J: what the function has responded to is never told differently, no signal is lost, and a step that has failed is undone. */
function rewrittenJournal(before: Transaction, after: Transaction): readonly Violation[] {
  if (before.journal === null) return [];
  const { seen } = before.journal;
  const told = (tx: Transaction) => {
    // A later response may free a signal, and a corrected clock moves the ends of timers.
    const body = JSON.parse(historyOf(tx), (key, value: unknown) => (key === 'freed' || key === 'endsAtMs' ? undefined : value)) as Told;
    const { steps, journal } = body.history ?? body;
    return journal.slice(0, seen).map((id) => [id, steps[id]] as const);
  };
  const signalsOf = (tx: Transaction) => tx.definition.code?.signals?.length ?? 0;
  const [earlier, later] = [told(before), told(after)];
  if (JSON.stringify(earlier) !== JSON.stringify(later)) return [violation('J', null, 'the journal was rewritten')];
  if (signalsOf(after) < signalsOf(before)) return [violation('J', null, 'a stored signal was lost')];
  const kept = later.find(([id, ended]) => ended?.failed && after.branches.some((branch) => branch.id === id && !branch.isUndone));
  return kept === undefined ? [] : [violation('J', kept[0], 'the function was told that it had failed, but it is not undone')];
}

function isSettled({ end: { state } }: BranchState): boolean {
  return state.kind === 'failed' && state.settled === true;
}

/** L: a transaction without a due call has ended, or a time, its initiator or an operator will continue it, according to its plan. */
export function stalled(tx: Transaction, { waitsFor, wakeAtMs, idle }: Pick<Plan, 'waitsFor' | 'wakeAtMs' | 'idle'>): readonly Violation[] {
  if (waitsFor === 'final' && !isFinal(tx.status))
    return [violation('L', null, `it is ${tx.status}, and no event is scheduled to continue it`)];
  const stuck = idle && waitsFor === 'time' && wakeAtMs === null;
  return stuck ? [violation('L', null, `it is ${tx.status} and waits for a time that never comes`)] : [];
}

/**
 * S: finds the branches that ran after branch `index` and are not undone yet. Call this before a rollback that undoes something takes
 * effect. Does not apply to patterns without a mandatory order, nor to branches that have no rollback or were resolved by hand.
 */
export function rolledBackTooEarly(tx: Transaction, index: number, observations: readonly BranchObservation[]): readonly Violation[] {
  if (patternOf(tx).rollbackOrder === 'none' || tx.branches[index]!.isUndone) return [];
  const open = [...tx.graph.successors[index]!];
  const descendants = new Set<number>();
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (descendants.has(next)) continue;
    descendants.add(next);
    open.push(...tx.graph.successors[next]!);
  }
  return [...descendants]
    .filter((next) => endOpOf(tx, next, 'abort') !== null && !wasEndedByHand(tx.branches[next]!))
    .filter((next) => observations[next]!.forward > observations[next]!.rollback)
    .map((next) =>
      violation(
        'S',
        observations[index]!.branch,
        `it was rolled back while ${observations[next]!.branch}, which ran after it, still stands`,
      ),
    );
}

function wasEndedByHand({ end }: BranchState): boolean {
  return end.state.kind === 'failed' || (end.state.kind === 'succeeded' && end.state.by === 'hand');
}

/** S: a branch outside the stored horizon was never called, so it must not be rolled back. */
export function rolledBackOutsideHorizon(durable: Transaction | null, index: number): readonly Violation[] {
  const branch = durable?.branches[index];
  return branch?.inHorizon === true ? [] : [violation('S', branch?.id ?? null, 'it was rolled back outside the durable horizon')];
}
