/**
 * The documented limits of operator actions, stated without the code that previews and runs them: what an action must leave alone, when it
 * needs the approval of an abort, and which sagas can be rerun.
 */
import { abortsAtMs, isFinal, type Policy, sleepsAfter, type Transaction } from '@assent/protocol';
import type { ActionSpec } from '../src/commands/index.js';

/** Whether the action may change descendants directly. Any action may change them later, through their parent. */
function reachesDescendants(spec: ActionSpec): boolean {
  return ['pause', 'resume', 'retry'].includes(spec.kind) || 'children' in spec;
}

/** Each property of a saga, with the only actions that may change it. */
function propertiesOf(tx: Transaction, before: Transaction, nowMs: number): readonly (readonly [readonly string[], unknown])[] {
  const { policy, branches, code, rerunAs } = tx.definition;
  return [
    // A saga loses its pause when it finishes.
    [['pause', 'resume'], (isFinal(tx.status) ? before : tx).paused],
    [['change-policy'], policy],
    [['edit-payload'], branches.slice(0, before.branches.length).map(({ payload }) => payload)],
    [['signal'], code?.signals],
    [['wake'], sleepsAfter(before, nowMs).filter(({ id }) => tx.journal?.ended.some((ended) => ended.id === id))],
    [['rerun'], rerunAs],
  ];
}

/** `place` is the position of the saga relative to the one that the action names. */
export function expectLeftAlone(
  spec: ActionSpec,
  { before, after, place }: { readonly before: Transaction; readonly after: Transaction; readonly place: 'named' | 'below' | 'elsewhere' },
  nowMs: number,
): void {
  const isReached = place === 'named' || (place === 'below' && reachesDescendants(spec));
  const fixedIn = (tx: Transaction) => propertiesOf(tx, before, nowMs).filter(([actions]) => !isReached || !actions.includes(spec.kind));
  expect([before.gid, fixedIn(after)]).toEqual([before.gid, fixedIn(before)]);
  if (before.decision !== null) expect(after.decision?.kind).toBe(before.decision.kind);
}

/** True if this policy could abort a saga that would otherwise go on. `members` starts with the saga that the action names. */
export function risksAbort(spec: ActionSpec & { kind: 'change-policy' }, members: readonly Transaction[]): boolean {
  const abortMsOf = (tx: Transaction, policy: Policy) => abortsAtMs({ ...tx, policy }) ?? Number.POSITIVE_INFINITY;
  return members.slice(0, spec.children ? undefined : 1).some((tx) => {
    const givesUp = tx.status === 'active' && tx.policy.onExhausted === 'park' && spec.policy.onExhausted === 'abort';
    return givesUp || abortMsOf(tx, spec.policy) < abortMsOf(tx, tx.policy);
  });
}

/** The outcome of a rerun, for a saga without a key. `everyone` includes its ancestors. */
export function outcomeOfRerun({ status, definition, branches }: Transaction, everyone: readonly Transaction[] = []): string {
  if (definition.rerunAs !== undefined) return 'repeated';
  const isMixed = branches.some(({ end }) => end.state.kind === 'failed');
  const ancestors = everyone.filter(({ gid }) => gid === definition.code?.parent?.gid);
  for (const one of ancestors) ancestors.push(...everyone.filter(({ gid }) => gid === one.definition.code?.parent?.gid));
  const isLeftAlone = ancestors[0]?.status === 'committed' && ancestors.every(({ decision }) => decision?.kind !== 'abort');
  const parent = definition.code?.parent;
  const isIndependent = parent === undefined || (parent.isDetached === true && isLeftAlone);
  return status === 'aborted' && isIndependent && !isMixed ? 'done' : 'not_rerunnable';
}

/** The doubts that a rerun must have for its steps without a compensation. `members` starts with the saga, and lists parents first. */
export function lastingStepsOf(members: readonly Transaction[]): readonly string[] {
  const attached = new Set<string | undefined>();
  return members.flatMap(({ gid, name, definition, branches }, place) => {
    const parent = definition.code?.parent;
    if (place > 0 && (parent?.isDetached || !attached.has(parent?.gid))) return [];
    attached.add(gid);
    const lasting = definition.branches.filter((one, at) => one.compensate === 'none' && branches[at]!.forward.state.kind === 'succeeded');
    return lasting.map(({ id }) => (place === 0 ? `step:${id}` : `step:${name}/${id}`));
  });
}
