/**
 * What operators see before they act: the dry run of an action, and which actions are allowed now. Both apply actions to the state machine,
 * which only computes a new state, and discard that state.
 */
import {
  askOf,
  askStateOf,
  hasReturned,
  initiatorBranch,
  type Op,
  type Policy,
  step,
  type Transaction,
  type TransactionView,
  view,
} from '@assent/protocol';
import { stepWithinRowSize } from '../driver/index.js';
import type { TransactionStore } from '../transaction-store.js';
import { type ActionEffect, effectOf } from './action-effect.js';
import { type ActionRefusal, type ActionSpec, actionEvent, type OperatorAction, refusalOf, versionRefusal } from './operator-action.js';
import type { Doubt } from './rerun-doubts.js';

export interface CurrentState {
  /** The state in memory, which may be ahead of the stored one. It decides whether an action is allowed. */
  readonly tx: Transaction;
  readonly stored: Transaction;
  /** The stored state as it is shown to the operator. */
  readonly storedView: TransactionView;
}

export interface ActionPreview {
  /** Why the action would be rejected, or `null` if it is allowed. */
  readonly refusal: ActionRefusal | null;
  readonly before: TransactionView;
  /** The state after the action and anything that is then due, such as an expired deadline. `null` if the action would be rejected. */
  readonly after: TransactionView | null;
  /** The immediate effect of the action, or `null` if it would be rejected. */
  readonly effect: ActionEffect | null;
  /** Why the action, although it is allowed, changes nothing; `null` if it changes something. */
  readonly unchanged: string | null;
  /** True if the action aborts the transaction, or makes an earlier abort possible. A second person may have to approve it. */
  readonly aborts: boolean;
  /** Maps each branch id to the payload that its calls will have after the action, as JSON text. */
  readonly payloads: ReadonlyMap<string, string>;
  /** Only for `rerun`: the doubts, each of which prevents it until it is accepted. */
  readonly doubts?: readonly Doubt[] | undefined;
}

export function previewOf(
  { tx, stored, storedView }: CurrentState,
  action: OperatorAction,
  atMs: number,
  store: Pick<TransactionStore, 'rowBytes'>,
): ActionPreview {
  const { gid, version, finishedAtMs } = storedView;
  const { tx: stepped, answer } = stepWithinRowSize(tx, actionEvent(action, atMs), store);
  const refusal = versionRefusal(stored, action, version) ?? refusalOf(gid, answer);
  if (refusal !== null)
    return { refusal, before: storedView, after: null, effect: null, unchanged: null, aborts: false, payloads: payloadsOf(tx) };
  const next = afterWake(stepped, atMs);
  const effect = effectOf(tx, next, atMs);
  // An early check-back is all that `abort` does to a transactional message.
  const mayAbort = givesUpSooner(next.policy, tx.policy) || effect.code?.fails !== undefined || (effect.asksEarly && !effect.isWorkflow);
  // After its pivot, a saga can still start children, which inherit its policy but have no deadline.
  const mayAbortChildren = next.journal !== null && !hasReturned(next) && givesUpSooner({ ...next.policy, deadlineMs: null }, tx.policy);
  const aborts = !isAborted(afterWake(tx, atMs)) && (isAborted(next) || mayAbortChildren || (next.status === 'active' && mayAbort));
  return {
    refusal,
    before: storedView,
    after: view(next, version, finishedAtMs),
    effect,
    unchanged: answer.kind === 'repeated' ? whyUnchanged(tx, action.spec) : null,
    aborts,
    payloads: payloadsOf(next),
  };
}

/** Explains why the state machine treats the action as a duplicate that changes nothing. */
function whyUnchanged({ gid, status, definition }: Transaction, { kind }: ActionSpec): string {
  const isAsking = 'is already asking its initiator, whose response decides it';
  const rerun = definition.rerunAs === undefined ? '' : `. This does not abort its rerun ${definition.rerunAs}`;
  const reasons: Readonly<Record<ActionSpec['kind'], string>> = {
    retry: isAsking,
    pause: 'is already paused',
    resume: 'is not paused',
    abort: status === 'active' ? isAsking : `is already ${status}${rerun}`,
    'change-policy': 'already has this policy',
    resolve: 'already has this outcome',
    settle: 'is already settled',
    'edit-payload': 'already has this payload',
    signal: 'has already received this signal. To send it once more, give it another id',
    'lower-version': 'already accepts this version',
    wake: 'is not sleeping',
    rerun: `has already been rerun as ${definition.rerunAs}. If that saga has aborted too, rerun it instead`,
  };
  return `Transaction ${gid} ${reasons[kind]}.`;
}

/** The state after processing everything that is due at `atMs`, such as an expired deadline. */
function afterWake(tx: Transaction, atMs: number): Transaction {
  return step(tx, { kind: 'woke', atMs }).tx;
}

function isAborted({ status }: Transaction): boolean {
  return status === 'aborting' || status === 'aborted';
}

/** The policy fields that determine how quickly a forward op runs out of attempts. */
const ATTEMPT_FIELDS = ['forwardAttempts', 'forwardTimeoutMs', 'initialIntervalMs', 'multiplier', 'maxIntervalMs'] as const;

/** True if a transaction could abort earlier with `policy` than with `than`. */
function givesUpSooner(policy: Policy, than: Policy): boolean {
  if ((policy.deadlineMs ?? Number.POSITIVE_INFINITY) < (than.deadlineMs ?? Number.POSITIVE_INFINITY)) return true;
  return policy.onExhausted === 'abort' && (than.onExhausted === 'park' || ATTEMPT_FIELDS.some((field) => policy[field] < than[field]));
}

function payloadsOf({ definition }: Transaction): ReadonlyMap<string, string> {
  return new Map(definition.branches.map(({ id, payload }) => [id, payload]));
}

/**
 * An operator action, and whether it is currently allowed on a transaction. `choicesOf` finds this out by applying the action to the state
 * machine, which has no side effects, and discarding the new state.
 */
export interface Choice {
  readonly kind: ActionSpec['kind'];
  /** The branches (and for `resolve`, their ops) on which the action is allowed. Empty for actions on the whole transaction. */
  readonly targets: readonly { readonly branch: string; readonly op?: Op }[];
  /** Why the action is not currently allowed, or `null` if it is. */
  readonly refusal: { readonly code: string; readonly detail: string } | null;
  /** Only for `resolve`: the ops that can be resolved only with `force`. They do not make the action allowed. */
  readonly forceTargets?: Choice['targets'];
  /** Only for an action that is allowed only with `children`: what it would then do. */
  readonly forChildren?: ActionEffect;
  /** Only for `rerun`: all doubts, whether or not they prevent it. */
  readonly doubts?: readonly Doubt[] | undefined;
  /** What the action would do. `null` if it is not allowed, or if the effect depends on its parameters. */
  readonly effect: ActionEffect | null;
}

export interface Choices {
  readonly view: TransactionView;
  readonly choices: readonly Choice[];
}

type Attempt = Pick<Choice, 'refusal'> & { readonly target: Choice['targets'][number] | null };

const NO_BRANCHES = { code: 'unknown_branch', detail: 'The transaction has no branches.' };

/** All operator actions, each with the reason if it is not allowed at `nowMs`. */
export function choicesOf(tx: Transaction, nowMs: number): readonly Choice[] {
  const branches = view(tx, 0, null, []).branches;
  const attempt = (spec: ActionSpec, target: Attempt['target'] = null): Attempt => ({
    target,
    refusal: refusalTo(tx, spec, nowMs),
  });
  const retries = branches.map(({ id: branch }) => attempt({ kind: 'retry', branch }, { branch }));
  const edits = tx.definition.branches.map(({ id: branch, payload }) =>
    // The added space makes this a change: an edit to the same payload would be reported as `already_so`.
    attempt({ kind: 'edit-payload', branch, payload: `${payload} ` }, { branch }),
  );
  const withEffect = (spec: ActionSpec, targets: readonly Attempt[] = []): Choice => {
    const choice = { kind: spec.kind, ...choiceFrom([attempt(spec)], targets) };
    return choice.refusal === null ? { ...choice, effect: effectOf(tx, afterWake(tried(tx, spec, nowMs).tx, nowMs), nowMs) } : choice;
  };
  return [
    withEffect({ kind: 'retry', branch: null, endsDelay: true }, retries),
    withEffect({ kind: 'pause' }),
    withEffect({ kind: 'resume' }),
    withEffect({ kind: 'abort', code: '', message: '' }),
    { kind: 'change-policy', ...choiceFrom([attempt({ kind: 'change-policy', policy: unusedVersionOf(tx.policy) })]) },
    resolveChoice(tx, branches, nowMs),
    { kind: 'settle', ...choiceFrom([attempt({ kind: 'settle' })]) },
    { kind: 'edit-payload', ...choiceFrom(edits, edits) },
    // No stored signal has the empty id, so this one is never mistaken for a duplicate.
    { kind: 'signal', ...choiceFrom([attempt({ kind: 'signal', name: '', id: '', payload: '{}' })]) },
    withEffect({ kind: 'wake', sleep: null }),
    ...(tx.definition.code?.version === undefined
      ? []
      : [{ kind: 'lower-version' as const, ...choiceFrom([attempt({ kind: 'lower-version', to: 0 })]) }]),
  ];
}

function resolveChoice(tx: Transaction, branches: TransactionView['branches'], nowMs: number): Choice {
  const ops = branches.flatMap(({ id: branch, forward, end }) =>
    [forward, end].flatMap((one) => (one === null ? [] : [{ branch, op: one.op }])),
  );
  // The call to the initiator can also be resolved, but it is not in the list of branches.
  if (askStateOf(tx) !== null) ops.push({ branch: initiatorBranch, op: askOf(tx)?.op ?? 'check' });
  // Tried as `failed`, which is allowed more often than `succeeded`: an operator cannot resolve the `prepare` of an XA branch as succeeded.
  // After its pivot, however, the function of a code saga can only be resolved as succeeded.
  const specOf = (target: (typeof ops)[number]) =>
    ({ kind: 'resolve', ...target, outcome: target.op === 'next' ? 'succeeded' : 'failed' }) as const;
  const attempts = ops.map((target) => ({ target, refusal: refusalTo(tx, specOf(target), nowMs) }));
  const forcible = attempts.filter(
    ({ target, refusal }) => refusal !== null && refusalTo(tx, { ...specOf(target), force: true }, nowMs) === null,
  );
  // The last rejection is the one shown, so the ops that can be forced go last: their rejections tell the operator how to proceed.
  return { kind: 'resolve', ...choiceFrom([...attempts, ...forcible], attempts), forceTargets: forcible.map(({ target }) => target) };
}

/** The action is allowed if any of `attempts` was accepted. The accepted entries of `targets` become its list of targets. */
function choiceFrom(attempts: readonly Attempt[], targets: readonly Attempt[] = []): Pick<Choice, 'targets' | 'refusal' | 'effect'> {
  const legal = targets.flatMap(({ target, refusal }) => (refusal === null && target !== null ? [target] : []));
  const isLegal = attempts.some(({ refusal }) => refusal === null);
  return { targets: legal, refusal: isLegal ? null : (attempts.at(-1)?.refusal ?? NO_BRANCHES), effect: null };
}

function tried(tx: Transaction, spec: ActionSpec, nowMs: number): ReturnType<typeof step> {
  return step(tx, actionEvent({ id: '', spec, by: '', reason: '', ifVersion: null, metadata: {} }, nowMs));
}

function refusalTo(tx: Transaction, spec: ActionSpec, nowMs: number): Choice['refusal'] {
  const { answer } = tried(tx, spec, nowMs);
  return answer.kind === 'repeated' ? { code: 'already_so', detail: whyUnchanged(tx, spec) } : refusalOf(tx.gid, answer);
}

/** The same policy with a version that does not exist: changing to the current version would be reported as `already_so`. */
function unusedVersionOf(policy: Policy): Policy {
  return { ...policy, version: 0 };
}
