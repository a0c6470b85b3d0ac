/** Recognizes the errors that mean that a handler has done something that is not allowed in a local transaction. */
import { currentAttempt, isErrorOf, RepeatableWorkError } from '@assent/context';
import { OutsideTransactionError, StatementForbiddenError, USE_REJECTION } from '../../core/local/index.js';

const forbidden = [StatementForbiddenError, OutsideTransactionError, RepeatableWorkError];

export function isForbidden(error: unknown): boolean {
  return forbidden.some((kind) => isErrorOf<Error>(kind, error));
}

/** Describes the mistake that has made the calling handler throw `error`. Returns `undefined` if a retry may succeed. */
export function mistakeBehind(error: unknown): string | undefined {
  // The call has already failed, and the error is only a consequence of that.
  if (currentAttempt()?.state === 'undone') return undefined;
  const { name, message } = (error ?? {}) as Partial<Error>;
  // Drizzle's `tx.rollback()` throws instead of sending a statement.
  if (message === 'Rollback' && (name === 'DrizzleError' || name === 'TransactionRollbackError'))
    return new StatementForbiddenError('tx.rollback()', USE_REJECTION).message;
  return isForbidden(error) ? message : undefined;
}
