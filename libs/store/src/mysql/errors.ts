/**
 * Classifies the errors of a MySQL or MariaDB server by their consequence for a flush, which is a database transaction that is sent as one
 * packet. An error does not say which statement has failed, so after any error that is not listed here, the flush may have committed.
 */
import { isConflict } from '@assent/database/mysql';

/** A mysql2 error. `sqlState` is set only if the error came from the server. */
export interface MysqlError extends Error {
  readonly errno?: number;
  readonly code?: string;
  readonly sqlState?: string;
}

/** The consequence of an error for the flush. The engine's `FlushResult` documents each kind. */
export type ErrorKind = 'fenced' | 'duplicate' | 'data_error' | 'retryable' | 'unknown';

const errnos: Readonly<Record<Exclude<ErrorKind, 'unknown'>, readonly number[]>> = {
  // The statements `fence` and `begin` deliberately trigger this NOT NULL violation if the node may not write.
  fenced: [1048],
  duplicate: [1062],
  // A value is too long, out of range, not in the character set or enum, or violates a check (4025, 3819), or the packet is too large.
  data_error: [1118, 1153, 1264, 1265, 1292, 1300, 1301, 1366, 1406, 3819, 3988, 4025],
  // Contention (1020, 1205), a server that rejects writes (1047, 1290, 1792, 1836), a full disk, a missing privilege, table or column.
  retryable: [1020, 1205, 1047, 1290, 1792, 1836, 1021, 1114, 1044, 1142, 1143, 1146, 1054],
};

/** Classifies an error. A replication group that loses its majority, for example, answers 3100 to commits that it goes on to apply. */
export function errorKindOf(error: MysqlError): ErrorKind {
  if (!isServerAnswer(error)) return 'unknown';
  if (isConflict(error)) return 'retryable';
  const errno = error.errno ?? 0;
  const kinds = ['fenced', 'duplicate', 'data_error', 'retryable'] as const;
  return kinds.find((kind) => errnos[kind].includes(errno)) ?? 'unknown';
}

/** True if the error is the server's response to a statement, as opposed to a network or driver error. */
export function isServerAnswer(error: MysqlError): boolean {
  return error.sqlState !== undefined && (error.errno ?? 0) >= 1_000;
}

/** 1205: another transaction held the lock for longer than `innodb_lock_wait_timeout`. */
export const LOCK_WAIT_TIMEOUT = 1_205;
