/** The errors of failed requests. If a wait for a transaction times out, the client throws none, but returns the present state. */
import { networkProblem } from '@assent/protocol';
import { NoFreeConnection } from './request-queue.js';
import type { TransactionResult } from './transaction-result.js';

/** Base class of the errors below. Wrong use of the client throws other errors, such as `OutsideTransaction` and `RepeatableWorkError`. */
export class AssentError extends Error {
  override readonly name: string = 'AssentError';
}

/** No coordinator could be reached that knows whether the request was carried out. Repeating the call with the same gid is safe. */
export class AssentUnavailableError extends AssentError {
  override readonly name = 'AssentUnavailableError';

  constructor(
    readonly gid: string,
    /** The last error: a code of the coordinator, such as `overloaded`, or of `NoAnswer`; `bad_answer` or `http_502` of another server. */
    readonly code: string,
    /** The pause that the coordinator has asked for; `null`: none. */
    readonly retryAfterMs: number | null,
    options?: { readonly cause?: unknown },
  ) {
    const problem =
      code === 'overloaded' ? 'overloaded, and has not accepted the request' : `unavailable (${code}${reasonFor(code, options?.cause)})`;
    const when = retryAfterMs === null ? '' : ` after ${Math.ceil(retryAfterMs / 1_000)} s`;
    super(`The coordinator is ${problem}. It is safe to retry transaction ${gid} with the same gid${when}.`, options);
  }
}

/** Why there was no answer, such as `: connect ECONNREFUSED 127.0.0.1:4100`. Other codes say enough. */
function reasonFor(code: string, noAnswer: unknown): string {
  if (code === 'bad_answer') return ': another server has answered. Check baseUrl';
  const cause = (noAnswer as Error | undefined)?.cause;
  if (code !== 'connect_failed' && code !== 'reset' && !(cause instanceof NoFreeConnection)) return '';
  const reason = networkProblem(cause);
  return reason === '' ? '' : `: ${reason}`;
}

export interface ProblemDetails {
  readonly status: number;
  readonly code: string;
  readonly title: string;
  readonly detail: string;
  /** JSON pointer to the invalid part of the request. */
  readonly pointer?: string;
}

/** The coordinator refused the request (4xx). An unchanged repeat would be refused, too. */
export class AssentRequestError extends AssentError implements ProblemDetails {
  override readonly name = 'AssentRequestError';
  readonly status: number;
  readonly code: string;
  readonly title: string;
  readonly detail: string;
  readonly pointer?: string;
  /** The present state of the transaction, if the command came too late. */
  readonly transaction?: TransactionResult;

  constructor(
    problem: ProblemDetails,
    readonly gid: string,
    transaction?: TransactionResult,
  ) {
    super(`${problem.code}: ${problem.detail}`);
    this.status = problem.status;
    this.code = problem.code;
    this.title = problem.title;
    this.detail = problem.detail;
    if (problem.pointer !== undefined) this.pointer = problem.pointer;
    if (transaction !== undefined) this.transaction = transaction;
  }
}

/** Thrown by `try`: the participant refused the branch. Unless the caller catches it, the transaction is aborted. */
export class BranchRejectedError extends AssentError {
  override readonly name = 'BranchRejectedError';

  constructor(
    readonly gid: string,
    readonly branch: string,
    /** The participant's business code, such as `OUT_OF_STOCK`. */
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

/** Thrown by `try`: the branch had neither succeeded nor been refused before the timeout. */
export class BranchUndecidedError extends AssentError {
  override readonly name = 'BranchUndecidedError';

  constructor(
    readonly gid: string,
    readonly branch: string,
    /** The state of the try when the wait ended, such as `in_flight` or `pending`. */
    readonly outcome: string,
  ) {
    super(`Branch ${branch} has no outcome yet (state "${outcome}"): the wait timed out.`);
  }
}
