/** Shows an entry of the audit log as a sentence, such as "ada paused payment". */
import { Link } from 'wouter';
import type { AuditEntry } from '../data/types.js';
import { actionWords } from './action-words.js';
import { Id, IsolatedText, Moment } from './text.js';

/** The verb for each action, keyed by action name without the `participant_` prefix. Unlisted actions are shown by name. */
const VERBS: Readonly<Record<string, string>> = {
  retry: 'retried',
  pause: 'paused',
  resume: 'resumed',
  abort: 'aborted',
  resolve: 'resolved an operation of',
  settle: 'settled',
  erase: 'erased the data of',
  reset: 'reset the circuit breaker of',
  participant_wake: 'retried the waiting calls of',
  wake: 'woke',
  'lower-version': 'lowered the version of',
  rerun: 'reran',
  'start-rerun': 'started the rerun',
  signal: 'sent a signal to',
  repair: 'repaired findings',
  recover: 'recovered lost calls',
  reconcile: 'started a reconciliation',
  refused: 'was denied',
  'change-policy': 'changed the policy',
  'edit-payload': 'edited a payload of',
  'read-payload': 'read a payload of',
  'accept-findings': 'accepted findings',
  'job-create': 'started',
  'job-stop': 'stopped',
  'job-retry': 'retried',
  'job-erase-tag': 'erased the tag of',
  'policy-create': 'created the policy',
  'policy-change': 'changed the policy',
  'policy-retire': 'retired the policy',
  'retention-run': 'deleted expired records',
  alert_acknowledged: 'acknowledged an alert',
  approval_requested: 'requested approval',
  approval_refused: 'could not decide a request',
  approval_demanded: 'added the approval rule',
  approval_not_demanded: 'removed the approval rule',
  approval_granted: 'approved a request',
  approval_rejected: 'rejected a request',
  approval_expired: 'closed an expired request',
  escalation_rule_put: 'saved the escalation rule',
  escalation_rule_removed: 'removed the escalation rule',
  escalation_tested: 'tested the escalation rule',
  key_made: 'created a key for',
  key_revoked: 'revoked a key of',
};

/** Matches the job id that the coordinator appends to the reason of each action that a bulk job runs. */
const JOB_MARK = / \(job ([0-9a-f-]+)\)$/;

/** Returns the id of the job that the audit entry describes or that ran its action, or `null` if there is none. */
export function jobOf({ reason, detail }: AuditEntry): string | null {
  const { job } = (detail ?? {}) as { readonly job?: unknown };
  return typeof job === 'string' ? job : (JOB_MARK.exec(reason)?.[1] ?? null);
}

/** Returns why the coordinator rejected the audited request, or `null` if the request was carried out. */
export function refusalOf({ action, detail, reason }: AuditEntry): string | null {
  if (action === 'refused') return reason;
  const { outcome, code, detail: words = code } = (detail ?? {}) as Readonly<Record<string, unknown>>;
  return outcome === 'refused' ? String(words) : null;
}

export function AuditLine({ entry, asOf }: { readonly entry: AuditEntry; readonly asOf: string }) {
  const { at, principal, gid } = entry;
  const subject = subjectOf(entry);
  const job = jobOf(entry);
  const action = entry.action.replace(/^participant_/, '');
  const reason = entry.reason.replace(JOB_MARK, '');
  // A rejected action is logged under its own name. Other rejections have names ending in "refused", and `reason` already explains them.
  const refusal = /refused$/.test(action) ? null : refusalOf(entry);
  const { outcome } = (entry.detail ?? {}) as { readonly outcome?: unknown };
  return (
    <li className="deed">
      <Moment at={at} asOf={asOf} to="minute" />
      <p>
        <b>
          <IsolatedText>{principal}</IsolatedText>
        </b>{' '}
        {refusal === null
          ? (VERBS[entry.action] ?? VERBS[action] ?? action.replaceAll(/[-_]/g, ' '))
          : `was denied “${actionWords(action)}” for`}{' '}
        {gid ? (
          <Link href={`/transactions/${gid}`}>
            <Id>{gid}</Id>
          </Link>
        ) : (
          subject !== null && <IsolatedText>{subject}</IsolatedText>
        )}
        {job !== null && (
          <>
            {gid && ' in '}
            <Link href={`/activity?job=${job}`}>a job</Link>
          </>
        )}
        {reason !== '' && (
          <small>
            “<IsolatedText>{reason}</IsolatedText>”
          </small>
        )}
        {outcome === 'repeated' && <small>This changed nothing.</small>}
        {refusal !== null && (
          <small className="toned" data-tone="bad">
            <IsolatedText>{refusal}</IsolatedText>
          </small>
        )}
      </p>
    </li>
  );
}

/** Returns the action's target if it is not a transaction, such as a participant or a policy. For a denied request, returns its route. */
function subjectOf({ detail }: AuditEntry): string | null {
  const { participant, policy, principal, rule, name, action, role, method, route } = (detail ?? {}) as Readonly<Record<string, unknown>>;
  const approvalRule = typeof action === 'string' && typeof role === 'string' ? `“${actionWords(action)} by ${role}”` : undefined;
  const request = typeof route === 'string' ? `${String(method)} ${route}` : undefined;
  return [participant, policy, principal, rule, name, approvalRule, request].find((value) => typeof value === 'string') ?? null;
}
