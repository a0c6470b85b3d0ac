/** Explains an order of the playground to the user: what the coordinator did about the faults, and why nothing was lost or done twice. */
import type { Branch, Decision, Transaction } from '../../data/types.js';

export function explanationOf(tx: Transaction): string {
  return [...tx.branches.filter(hasLostAnswer).map((branch) => aboutLostAnswer(branch, tx)), aboutOutcome(tx)].join(' ');
}

/** True if a forward call got no valid response, whether or not the coordinator has retried it. */
function hasLostAnswer({ forward }: Branch): boolean {
  return forward !== null && (forward.attempts > 1 || forward.outcome === 'unknown' || forward.outcome === 'waiting');
}

function aboutLostAnswer({ id, forward }: Branch, { decision }: Transaction): string {
  const lost = `The coordinator got no response from ${id} and could not know whether the call had taken effect`;
  if (forward?.outcome === 'succeeded')
    return `${lost}, so it retried the call. The participant saves each call together with its effect, so it took effect only once.`;
  if (forward?.outcome === 'rejected') return `${lost}, so it retried the call.`;
  return decision === null ? `${lost}, so it retries the call.` : `${lost}.`;
}

/** True if the forward call may have taken effect, even if its rollback has not been sent yet. A rejected call has nothing to undo. */
function needsUndo({ forward, end }: Branch): boolean {
  if (forward?.outcome === 'rejected' || end === null || end.outcome === 'skipped') return false;
  return end.outcome !== 'none' || (forward !== null && forward.attempts > 0);
}

function aboutOutcome({ decision, branches, finishedAt, pattern }: Transaction): string {
  if (decision === null) return 'Nothing is decided yet.';
  if (decision.kind === 'commit') return 'Both branches succeeded, so the coordinator committed: each took effect once.';
  const reason = whyAborted(decision);
  const undone = branches.filter(needsUndo);
  if (undone.length === 0) return `${reason} before anything had taken effect, so there was nothing to undo.`;
  const [doing, done] = pattern === 'saga' ? ['compensates', 'compensated'] : ['cancels', 'cancelled'];
  return `${reason}, so the coordinator ${finishedAt ? done : doing} ${undone.map(({ id }) => id).join(' and ')}: all or nothing.`;
}

function whyAborted({ reason }: Decision): string {
  const { code, branch } = reason ?? {};
  if (branch === undefined) return code === 'deadline' ? 'The deadline passed' : 'The abort was requested';
  return code === 'attempts_exhausted' ? `The calls of ${branch} failed too often` : `The branch ${branch} was rejected`;
}
