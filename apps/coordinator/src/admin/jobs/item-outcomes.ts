/** Turns the response to an action, or its refusal, into the result that a job reports for one transaction. */
import { type ActionRefusal, EngineError, StoreUnavailableError } from '@assent/engine';
import type { TransactionView } from '@assent/protocol';
import { apiErrorOf } from '../../rest/api/responses.js';
import { ApiError } from '../../rest/errors.js';
import type { JobItem } from './job-table.js';

/** How the job's action ended for one transaction. */
export type Outcome = Pick<JobItem, 'state' | 'code' | 'detail'>;

/** Number of items that a job runs first, one after the other. The job stops if one of them fails. */
export const CANARY = 5;
/** How long a job waits for the outcome of its canary retries and reruns, in milliseconds. Most calls get a response sooner. */
export const RETRIED_WITHIN_MS = 5_000;

/** These say nothing about the other transactions, and would stop the job again after each retry. */
const SKIPS = ['not_rerunnable', 'rerun_in_doubt', 'lock_held', 'failed_again', 'handing_over', 'already_rerun'];

export function stopsCanary(action: string, { state, code }: Outcome): boolean {
  // It begins with the oldest transactions, which a filter without a status finds long finished.
  if (action === 'resume' && code === 'already_final') return false;
  return state === 'failed' && !SKIPS.includes(code);
}

interface Answer {
  readonly outcome: 'done' | 'repeated' | 'recorded';
  readonly transaction?: Pick<TransactionView, 'status' | 'paused' | 'rerunAs'>;
}

/** The outcome of an accepted action. It has a note if the action alone does not achieve its purpose. */
export function outcomeOfAnswer(action: string, body: object): Outcome {
  const { outcome: state, transaction } = body as Answer;
  const aborted = action === 'abort' && state !== 'recorded' ? transaction : undefined;
  if (aborted?.status === 'active')
    return { state, code: 'undecided', detail: 'Its sender is asked, and the message is delivered if the sender has committed.' };
  if (aborted?.rerunAs !== undefined) return { state, code: 'already_rerun', detail: `This does not abort its rerun ${aborted.rerunAs}.` };
  if (state === 'done' && transaction?.paused && action !== 'pause')
    return { state, code: 'paused', detail: 'It is paused, and sends no calls until it is resumed.' };
  return { state, code: '', detail: '' };
}

export function outcomeOfRefusal(action: string, { code, detail }: ActionRefusal): Outcome {
  if (code === 'handing_over') return { state: 'failed', code, detail: `${detail} Start another job to reach the successor.` };
  // The transaction has continued by itself, or an equal one does its work, which is what the action was meant to achieve.
  const isNeedless = (action === 'retry' && code === 'not_parked') || code === 'superseded';
  return { state: isNeedless ? 'repeated' : 'failed', code, detail };
}

/** The outcome of a rejected action, or `null` for a temporary error, after which the item is retried. Rethrows other errors. */
export function failureOf(error: unknown, action: string): Outcome | null {
  if (error instanceof StoreUnavailableError) return null;
  if (!(error instanceof EngineError) && !(error instanceof ApiError)) throw error;
  const status = (error instanceof ApiError ? error : apiErrorOf(error))?.status ?? 409;
  // A job does not follow a saga to its successor, so that refusal is permanent.
  const isTemporary = (status === 429 || status >= 500) && error.code !== 'handing_over';
  return isTemporary ? null : outcomeOfRefusal(action, error);
}
