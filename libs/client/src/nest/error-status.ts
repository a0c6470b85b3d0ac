/** Gives the errors of the client an HTTP status when they leave a request's handler. */
import { BusinessRejection, isErrorOf, type PropagationOptions } from '@assent/context';
import { type CallHandler, type ExecutionContext, HttpException, type NestInterceptor } from '@nestjs/common';
import { catchError, type Observable, throwError } from 'rxjs';
import {
  AssentError,
  AssentRequestError,
  AssentUnavailableError,
  BranchRejectedError,
  BranchUndecidedError,
  originalErrors,
} from '../errors.js';
import { markAsMapped } from './refusal-filter.js';

export interface ErrorStatusOptions {
  /**
   * The HTTP status for each rejection code, such as `{ INSUFFICIENT_FUNDS: 402 }`. The application's exception filters take precedence.
   * The default statuses are:
   * - 409 for a rejection, which is a `BranchRejectedError` or a `BusinessRejection` from a local transaction.
   * - 503 for `AssentUnavailableError` and `BranchUndecidedError`.
   * - 400 for an invalid gid, and 409 for a gid that belongs to another transaction or to one that has finished.
   */
  readonly rejectionStatus?: Readonly<Record<string, number>> | undefined;
  /**
   * Controls the `message` field of the HTTP responses for uncaught rejections and `AssentClient` errors. With `text` (the default), it is
   * the error's message, which for a rejection is the participant's own text. With `code`, it is only the error code, such as
   * `INSUFFICIENT_FUNDS`; exception filters then also receive the code as the message, with the original error as `cause`.
   */
  readonly errorMessage?: 'text' | 'code' | undefined;
}

const INVALID = 400;
const REJECTED = 409;
const UNAVAILABLE = 503;
/**
 * The coordinator's error codes that are caused by the gid, which the HTTP caller has often chosen. They are mapped to 409. Other request
 * errors indicate a bug in this service, and result in a 500 response.
 */
const gidConflicts: ReadonlySet<string> = new Set([
  'gid_conflict',
  'gid_expired',
  'content_differs',
  'already_decided',
  'already_aborting',
]);
/** The message of an error is exposed to the HTTP caller only if its status is below this one. */
const FIRST_SERVER_ERROR = 500;

/**
 * Attaches an HTTP status to the client's errors, for which Nest would otherwise respond with 500. Exception filters and `catch` blocks
 * still recognize them by their class.
 */
export class ErrorStatusInterceptor implements NestInterceptor {
  constructor(private readonly options: ErrorStatusOptions & { readonly propagation?: PropagationOptions | false | undefined }) {}

  intercept(execution: ExecutionContext, next: CallHandler): Observable<unknown> {
    if (execution.getType() !== 'http') return next.handle();
    return next.handle().pipe(catchError((error: unknown) => throwError(() => this.withStatus(error))));
  }

  private withStatus(thrown: unknown): unknown {
    const statusCode = this.statusOf(thrown);
    if (statusCode === null) return thrown;
    const error = this.options.errorMessage === 'code' ? withCodeAsMessage(thrown as Error) : thrown;
    if (!Object.isExtensible(error)) return error;
    // Nest reads these properties from errors in the style of http-errors. They are not enumerable, so that they do not appear in logs.
    const added = { statusCode, status: statusCode, expose: statusCode < FIRST_SERVER_ERROR };
    for (const [name, value] of Object.entries(added)) Object.defineProperty(error, name, { value, configurable: true, writable: true });
    if (this.options.propagation && added.expose && error instanceof AssentError) return asHttpException(error, statusCode);
    markAsMapped(error as Error);
    return error;
  }

  private statusOf(error: unknown): number | null {
    if (isErrorOf(BranchRejectedError, error) || isErrorOf(BusinessRejection, error)) return this.statusOfCode(error.code);
    if (isErrorOf(AssentRequestError, error)) {
      if (error.pointer === '/gid') return INVALID;
      return gidConflicts.has(error.code) ? REJECTED : null;
    }
    return isErrorOf(AssentUnavailableError, error) || isErrorOf(BranchUndecidedError, error) ? UNAVAILABLE : null;
  }

  private statusOfCode(code: string): number {
    const { rejectionStatus = {} } = this.options;
    return Object.hasOwn(rejectionStatus, code) ? (rejectionStatus[code] ?? REJECTED) : REJECTED;
  }
}

/** Returns an object that inherits from `error`, with the error code as its message. Only `BranchUndecidedError` has no code. */
function withCodeAsMessage(error: Error & { readonly code?: string }): unknown {
  const message = error.code ?? 'branch_undecided';
  return Object.create(error, { message: { value: message, writable: true }, cause: { value: error, writable: true } });
}

/**
 * Most applications have a filter that answers everything but an `HttpException` with 500, whereas others select the client's errors by
 * their class, so the result is an instance of both. The error's members are not enumerable, because a filter may send the whole exception.
 */
function asHttpException(error: AssentError, statusCode: number): HttpException {
  const exception = new HttpException({ statusCode, message: error.message }, statusCode);
  const names = ['stack', 'cause', 'statusCode', 'expose'];
  // This includes the members that the result of `withCodeAsMessage` inherits.
  for (const name in error) names.push(name);
  for (const name of names) {
    const value: unknown = Reflect.get(error, name);
    Object.defineProperty(exception, name, { value, enumerable: false, configurable: true, writable: true });
  }
  originalErrors.set(exception, error);
  return exception;
}
