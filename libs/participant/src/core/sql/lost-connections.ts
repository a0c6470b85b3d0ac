/** The errors with which the SQL drivers report a lost connection while a service starts. */
import { driverCodeOf } from '@assent/database/mysql';
import { LOST_SOCKET_CODES, reconnecting } from '../local/index.js';

const LOST_CODES: ReadonlySet<unknown> = new Set([
  ...LOST_SOCKET_CODES,
  // The drivers mysql2 and mariadb.
  ...['PROTOCOL_CONNECTION_LOST', 'ER_CONNECTION_KILLED', 'ER_SOCKET_UNEXPECTED_CLOSE', 'ER_CMD_CONNECTION_CLOSED'],
  // PostgreSQL has terminated the session.
  ...['57P01', '08006'],
]);
/** These errors of pg, mysql2 and TypeORM have no code. */
const LOST_MESSAGE =
  /Connection terminated unexpectedly|connection error and is not queryable|connection is in closed state|Connection was killed|Query runner already released/;

export function reconnectingSql<Result>(step: () => Promise<Result>): Promise<Result> {
  return reconnecting(step, (error) => LOST_CODES.has(driverCodeOf(error)) || LOST_MESSAGE.test(error.message ?? ''));
}
