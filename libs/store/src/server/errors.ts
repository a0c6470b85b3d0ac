/** The errors that the adapters for database servers throw. */
import { StoreUnavailableError } from '@assent/engine';

/** A misconfigured setting. `detail` describes it in a sentence without a full stop, and `remedy` says how to fix it. */
export interface SettingProblem {
  readonly detail: string;
  readonly remedy: string;
}

/** Thrown if a long transaction, such as a backup, blocks a migration. The caller should wait half a minute before it retries. */
export class MigrationBlockedError extends StoreUnavailableError {}

/** Thrown if a COMMIT has failed with an error that does not prove a rollback. The write may have taken effect, or may still do so. */
export class UnknownCommitError extends StoreUnavailableError {
  constructor(cause: unknown) {
    super(`It is unknown whether the database has stored the change: ${reasonOf(cause)}`, { cause });
  }
}

/** Thrown if the server is reachable, but its settings are unsupported. The message says what to change. */
export class UnusableServerError extends Error {
  override readonly name = 'UnusableServerError';

  constructor(
    message: string,
    readonly problems: readonly SettingProblem[] = [],
  ) {
    super(message);
  }
}

/** Describes an error in one line, with its number or code and without any SQL. */
export function reasonOf(cause: unknown): string {
  if (typeof cause !== 'object' || cause === null || !('message' in cause)) return String(cause);
  const { name, message, errno = 0, code = name } = cause as Error & { readonly errno?: number; readonly code?: string };
  if ('sqlState' in cause && cause.sqlState !== undefined && errno >= 1_000) return `${errno} ${message}`;
  return message.includes(code) ? message : `${code}: ${message || 'no connection'}`;
}

/** Wraps an error in a `StoreUnavailableError`. An `UnusableServerError` is returned unchanged, because retrying would not help. */
export function unavailable(cause: unknown): Error {
  if (cause instanceof UnusableServerError) return cause;
  return new StoreUnavailableError(`The database is not available: ${reasonOf(cause)}`, { cause });
}

/** Runs work that is safe to retry, and converts its errors with `unavailable`. */
export async function reach<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (cause) {
    throw unavailable(cause);
  }
}

export const RUN_MIGRATE = 'Run "assent migrate" as a database user that may create and alter the tables';

/** The error for a migration that the server has denied for lack of privileges. */
export function migrationDenied(cause: unknown): Error {
  return new Error(`The tables need a migration that this user may not run (${reasonOf(cause)}). ${RUN_MIGRATE}`, { cause });
}
