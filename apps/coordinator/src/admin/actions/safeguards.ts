/** Safeguards for operator actions: checks whether a second person must approve, and that the effect is still the approved one. */
import type { ActionPreview } from '@assent/engine';
import { commitBranch, localTransactionOf, type TransactionView } from '@assent/protocol';
import type { Role } from '../../rest/access/index.js';
import { ApiError } from '../../rest/errors.js';
import { contentHash } from '../../rest/ids.js';
import type { ApprovalRules, RequestedAction, RequiredApproval } from './approval-rules.js';
import { type ActionParameters, actionCatalogue, isActionName } from './catalogue.js';

interface ApprovalCheck {
  /** `null` if no approval is needed. */
  readonly required: RequiredApproval | null;
  /** The preview that the decision is based on; `null` if none was necessary. */
  readonly preview: ActionPreview | null;
}

/** The names by which approval rules refer to an action. `force` stands for every action with the parameter `force`. */
export function ruleNamesOf(action: string, { force }: ActionParameters): readonly string[] {
  return force === true ? [action, 'force'] : [action];
}

/** Finds the rule for an action. Rules for `abort` also apply to other actions if their preview shows that they may abort any transaction. */
export async function checkApproval(
  rules: Pick<ApprovalRules, 'requiredApproval'>,
  { action, parameters }: Pick<RequestedAction, 'action' | 'parameters'>,
  role: Role,
  previewAction: () => Promise<ActionPreview>,
): Promise<ApprovalCheck> {
  const named = await rules.requiredApproval(ruleNamesOf(action, parameters), role);
  if (named !== null || !isActionName(action) || !actionCatalogue[action].mayAbort) return { required: named, preview: null };
  const onAbort = await rules.requiredApproval(['abort'], role);
  if (onAbort === null) return { required: null, preview: null };
  const preview = await previewAction();
  return { required: preview.aborts ? onAbort : null, preview };
}

/** Builds the error for an action that lacks a required approval. If the check needed a preview, the rule that applies is for `abort`. */
export function approvalMissing(action: string, role: Role, { preview }: ApprovalCheck): ApiError {
  if (preview === null) return new ApiError('job_needs_approval', `The action ${action} requires an approval for the role ${role}.`);
  return new ApiError(
    'abort_needs_approval',
    `This ${action} would abort the transaction, which requires an approval for the role ${role}.`,
  );
}

/** Hashes what the second person approves: payloads, policy, pause, decision and outcome. Retries of a call do not change the hash. */
export function effectHash({ before, after, effect, payloads }: ActionPreview): string {
  const descendants = effect?.family?.flatMap((family) => family.descendants) ?? [];
  const woken = [
    ...(effect?.code?.woken.map(({ id }) => id) ?? []),
    ...descendants.flatMap((one) => one.effect?.code?.woken.map(({ id }) => `${one.gid} ${id}`) ?? []),
  ];
  return contentHash({
    // An approval that arrives late must not end the next sleep.
    ...(woken.length > 0 && { woken }),
    payloads: [...payloads],
    policy: before.policy,
    paused: before.paused,
    decision: before.decision?.kind ?? null,
    ends: after === null ? null : { decision: after.decision?.kind ?? null, mixed: after.mixed },
  });
}

/**
 * The error for a `resolve` without `op`, which names those of `waiting` that belong to the branch. The coordinator never guesses the op,
 * because a repeated command would then resolve the rollback that the first one has made due.
 */
export function opRequired(branch: string, waiting: readonly { readonly branch: string; readonly op?: string | undefined }[]): ApiError {
  const ops = new Set(waiting.flatMap((one) => (one.branch === branch && one.op !== undefined ? `"${one.op}"` : [])));
  const state = ops.size === 0 ? 'waits at no operation' : `waits at the operation ${[...ops].join(' or ')}`;
  return new ApiError('op_required', `The branch "${branch}" ${state}. Name the operation whose outcome you know in "op".`);
}

/** Throws `past_pivot` if a local transaction is still to decide. A job would give all orders one outcome, but each has its own. */
export function refuseLocalCommitInJob(view: TransactionView): void {
  const local = localTransactionOf(view, commitBranch);
  if (local === undefined || view.decision !== null) return;
  const detail = `A job cannot resolve the ${local}. Resolve each transaction singly; its preview says what to look for.`;
  throw new ApiError('past_pivot', detail, { gid: view.gid });
}

/** The sleeps and steps of a successor can have the same ids and payloads, and thus the same hash, as those that were meant. */
const ON_ONE_ENTRY: readonly string[] = ['wake', 'resolve', 'edit-payload'];

/** Addresses a request to the saga `gid`, which may be a successor. An approval that does not cover it gets a hash that matches nothing. */
export function addressedTo(gid: string, requested: RequestedAction): RequestedAction {
  const isOutdated = gid !== requested.gid && requested.seen !== undefined && ON_ONE_ENTRY.includes(requested.action);
  return { ...requested, gid, ...(isOutdated && { seen: 'predecessor' }) };
}

/** Throws `version_differs` if the effect no longer matches `seen`, the hash in the approval request. Passes if `seen` is absent. */
export function requireSameEffect({ gid, seen, seenDoubts }: RequestedAction, preview: ActionPreview): void {
  const hasNewDoubt = seenDoubts !== undefined && preview.doubts?.some(({ name }) => !seenDoubts.includes(name));
  if (seen === undefined || (seen === effectHash(preview) && !hasNewDoubt)) return;
  const detail = `The effect on transaction ${gid} has changed since the action was requested. Request it again.`;
  throw new ApiError('version_differs', detail, { gid });
}
