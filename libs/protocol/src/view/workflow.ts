/**
 * The view of a dtm workflow. Its client runs the steps itself, and records each outcome as the payload of a branch that has no URL to
 * call. The view shows these recorded outcomes instead of the coordinator's no-op calls.
 */

import type { Definition } from '../model/definition.js';
import { isLine } from '../text.js';
import type { BranchView, OpView } from './branch.js';

/** The maximum length of a workflow's name, which is the same as for the name of a transaction. */
const MAX_NAME_LENGTH = 128;

/** Matches the op and status at the start of a recorded step's payload. The rest is the step's data, which a view must not reveal. */
const RECORDED = /^\{"op":"(\w*)","status":"(\w*)"/;

/** Returns the name under which the dtm client registered the workflow (empty if unknown), or `null` for any other transaction. */
export function workflowOf({ dialect }: Definition): { readonly name: string } | null {
  if (dialect?.type !== 'workflow') return null;
  try {
    const { name } = Object(JSON.parse(dialect.data ?? '{}')) as { readonly name?: unknown };
    return { name: typeof name === 'string' && name.length <= MAX_NAME_LENGTH && isLine(name) ? name : '' };
  } catch {
    return { name: '' };
  }
}

/** Shows a workflow's branch as the step that it records. The branch that holds the workflow's overall result has no operations. */
export function workflowStepOf(branch: BranchView, payload: string): BranchView {
  const [, name, status] = RECORDED.exec(payload) ?? [];
  if (status === undefined) return { ...branch, forward: null, end: null };
  const op = name === 'commit' || name === 'rollback' ? name : 'action';
  const forward: OpView =
    status === 'failed'
      ? { op, outcome: 'rejected', attempts: 1, problem: { code: 'FAILURE', message: 'reported by the workflow' } }
      : { op, outcome: 'succeeded', attempts: 1 };
  return { ...branch, run: 'self', forward, end: null };
}
