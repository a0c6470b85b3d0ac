/** The idle timeout of a `commitWith`, on whose locked records the reservations of other services wait. */
import type { MysqlLink } from './dialect.js';

/** The server ends a session that is idle for this much longer than its transaction may take. */
const SILENCE_MARGIN_MS = 5_000;

/**
 * Makes MySQL and MariaDB end the session of a machine that has vanished, which by default keeps its locks for eight hours. On PostgreSQL,
 * every local transaction has such a limit.
 */
export function limitSilence(mysql: MysqlLink, limitMs: number): Promise<unknown> {
  const seconds = Math.ceil((Math.max(0, limitMs) + SILENCE_MARGIN_MS) / 1_000);
  // MySQL does not take the result of LEAST for an integer.
  const shorter = `CAST(LEAST(@@SESSION.wait_timeout, ${seconds}) AS UNSIGNED)`;
  return mysql.query(`SET @assent_wait_timeout = @@SESSION.wait_timeout, SESSION wait_timeout = ${shorter}`);
}

export function restoreSilence(mysql: MysqlLink): Promise<unknown> {
  return mysql.query('SET SESSION wait_timeout = @assent_wait_timeout');
}
