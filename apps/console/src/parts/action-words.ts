/** Converts the REST API's names of operator actions, such as `change-policy`, to display text. */
import type { Approval, ApprovalDetail } from '../data/types.js';

/** Actions for which an approval rule can require a second person. */
export const APPROVABLE_ACTIONS = {
  retry: 'retry',
  pause: 'pause',
  resume: 'resume',
  abort: 'abort',
  'change-policy': 'change the policy',
  resolve: 'resolve an operation',
  settle: 'settle a mixed transaction',
  'edit-payload': 'edit a payload',
  signal: 'send a signal',
  wake: 'wake a saga',
  'lower-version': 'lower the version of a saga',
  rerun: 'rerun a saga',
  force: 'every action with force',
  repair: 'repair findings',
} as const;

export const actionWords = (action: string) =>
  (APPROVABLE_ACTIONS as Readonly<Record<string, string>>)[action] ?? action.replaceAll('-', ' ');

/** Describes the action of an approval request, such as "resolve charge as succeeded". */
export function requestWords({ action, parameters }: Approval): string {
  const { branch, outcome, name, role, children, action: ruleAction } = parameters as Readonly<Record<string, unknown>>;
  if (action === 'resolve' && typeof branch === 'string') return `resolve ${branch} as ${String(outcome)}`;
  if (action === 'signal' && typeof name === 'string') return `send the signal ${name}`;
  if (action === 'remove-rule') return `remove the approval rule: ${actionWords(String(ruleAction))} by ${String(role)}`;
  return children === true ? `${actionWords(action)}, with all child sagas` : actionWords(action);
}

/** Returns the state of the affected branch before and after the requested action, or `null` if the request names no branch. */
export function branchEffect({ action, parameters }: Pick<ApprovalDetail, 'action' | 'parameters'>) {
  const { branch, outcome } = parameters as Readonly<Record<string, unknown>>;
  if (typeof branch !== 'string') return null;
  const what = `Branch ${branch}`;
  if (action === 'edit-payload') return { what, before: 'present payload', after: 'new payload' };
  return action === 'resolve' ? { what, before: 'parked', after: String(outcome) } : { what, before: 'waiting', after: 'called now' };
}
