/** Status indicators ("signs"): each transaction, branch or call state has a colour (`tone`), an icon (`shape`) and a label (`word`). */
import type { Attention, AttentionKind, Branch, Call, Outcome, Status, Timeline } from '../data/types.js';
import type { Shape } from './icon.js';

/**
 * The colour of a status: `bad` (failed or rejected), `wait` (recovers automatically), `held` (set by an operator), `run` (in progress),
 * `good` (done) or `none` (neutral).
 */
export type Tone = 'bad' | 'wait' | 'held' | 'run' | 'good' | 'none';

export interface Sign {
  readonly tone: Tone;
  readonly shape: Shape;
  readonly word: string;
}

const sign = (tone: Tone, shape: Shape, word: string): Sign => ({ tone, shape, word });

export const outcomeSigns: Readonly<Record<Outcome, Sign>> = {
  succeeded: sign('good', 'good', 'succeeded'),
  by_hand: sign('held', 'good', 'resolved by an operator'),
  rejected: sign('bad', 'refused', 'rejected'),
  failed: sign('bad', 'refused', 'failed'),
  unknown: sign('wait', 'wait', 'no valid response'),
  waiting: sign('wait', 'wait', 'waits for a retry'),
  pending: sign('wait', 'wait', 'still working'),
  in_flight: sign('run', 'run', 'being called'),
  skipped: sign('none', 'none', 'not needed'),
  none: sign('none', 'none', 'not called'),
};

/** The status indicator for a rejection that was passed to the saga function and has not aborted the saga. */
export const handledSign = sign('none', 'refused', 'rejected, passed to the function');

export const statusSigns: Readonly<Record<Status, Sign>> = {
  active: sign('run', 'run', 'active'),
  committing: sign('run', 'run', 'committing'),
  committed: sign('good', 'good', 'committed'),
  aborting: sign('wait', 'undo', 'aborting'),
  aborted: sign('none', 'undo', 'aborted'),
};

export const attentionSigns: Readonly<Record<AttentionKind, Sign>> = {
  parked: sign('bad', 'bad', 'parked'),
  mixed: sign('bad', 'bad', 'mixed'),
  paused: sign('held', 'held', 'paused'),
  waiting: sign('wait', 'wait', 'waiting'),
  retrying: sign('wait', 'wait', 'retrying'),
};

/** True if transactions that wait for this reason cannot continue without an operator. */
export function needsOperator({ kind, code }: { readonly kind: string; readonly code: string }): boolean {
  return kind === 'parked' || kind === 'mixed' || kind === 'paused' || code === 'dispatch_paused';
}

/** Returns the status indicator for a waiting transaction. One that waits for a paused participant is shown as paused. */
export function waitSign({ kind, code }: Pick<Attention, 'kind' | 'code'>): Sign {
  return attentionSigns[code === 'dispatch_paused' ? 'paused' : kind];
}

/** Returns a code for why a transaction is waiting: the participant's last error (`http_500`), or why it is not called (`breaker_open`). */
export function waitReason({ kind, code, cause, errorCode }: Pick<Attention, 'kind' | 'code' | 'cause' | 'errorCode'>): string {
  if (errorCode === 'internal') return 'handler_error';
  return kind === 'waiting' ? code : (errorCode ?? cause ?? code);
}

/** Returns the call that represents a branch's state: its commit or rollback call once that has started, and otherwise its forward call. */
export function currentCall({ forward, end }: Branch): Call | null {
  return end !== null && end.outcome !== 'none' && end.outcome !== 'skipped' ? end : (forward ?? end);
}

/** Returns the status indicator for an abort that no one intended, or `null` for any other transaction. */
export function faultSign({ abortKind, lastError }: Pick<Timeline, 'abortKind' | 'lastError'>): Sign | null {
  if (abortKind === 'error') return sign('bad', 'bad', 'Aborted by an error');
  if (abortKind !== 'deadline') return null;
  return lastError === undefined
    ? sign('wait', 'wait', 'Aborted by a deadline')
    : sign('bad', 'bad', 'Aborted by a deadline, after errors');
}
