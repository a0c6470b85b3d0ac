/**
 * Keeps the connections of a mysql2 pool usable: it replaces old and unhealthy connections, and configures all sessions identically. By
 * itself, the pool reuses a connection for as long as TCP works, even if the server has become read-only in a failover, or the host name
 * now resolves to another address.
 */
import type { Pool, PoolConnection, RowDataPacket } from 'mysql2';
import { beforeResult, idleMsOf, isRunningCommand, reportsSessionChange, socketOf } from './internals.js';
import { isServerUnfit, isWholeServerUnfit } from './server.js';

/** The maximum age of a connection, so that even a busy client picks up a DNS change. Reconnecting costs a few milliseconds. */
const MAX_LIFE_MS = 300_000;
/** Maximum idle time. Firewalls and load balancers silently drop idle connections, some after a minute. */
const MAX_IDLE_MS = 30_000;
/** A connection that has been idle for longer than this is pinged before its next use. */
const UNTESTED_IDLE_MS = 1_000;
/** The timeout of that health-check ping. */
const PING_MS = 2_000;
/** The largest fraction by which jitter shortens the maximum age, so that connections opened together do not all close together. */
const JITTER = 0.2;

/** The maximum age of a new connection, with jitter, in milliseconds. */
export function ageLimitMs(longestMs = MAX_LIFE_MS): number {
  return longestMs * (1 - JITTER * Math.random());
}

interface PoolLimits {
  /** Maximum age of a connection in milliseconds. Default: five minutes. */
  readonly longestLifeMs?: number | undefined;
  /** Maximum idle time in milliseconds. Default: half a minute. */
  readonly longestIdleMs?: number;
  /**
   * A connection is closed if a running statement causes no traffic for this long. The driver's own timeout is not used, because it would
   * leave later statements queued behind the unresponsive one.
   */
  readonly silenceMs: number;
  /** Called to set up each new connection, and again after its session was reset. The statements that it sends run before all others. */
  readonly opened?: (connection: PoolConnection) => void;
}

export interface RenewablePool {
  /** Marks all currently open connections as stale, so that each is replaced before its next use. */
  readonly renew: () => void;
}

/** The age and health of one connection. The times are on the monotonic clock. */
interface ConnectionAge {
  readonly openedAtMs: number;
  readonly endsAtMs: number;
  /** True once a statement has failed because of a server-side problem, or has changed the session state. */
  isUnfit: boolean;
  /** True from a reset of the session until its next checkout. */
  isReset: boolean;
}

type Callback = Parameters<Pool['getConnection']>[0];

/** Patches `pool` to replace connections that are too old or unresponsive, have seen a server-side error, or have a changed session. */
export function replaceUnfitConnections(
  pool: Pool,
  { longestLifeMs, longestIdleMs = MAX_IDLE_MS, silenceMs, opened }: PoolLimits,
): RenewablePool {
  const ages = new WeakMap<PoolConnection, ConnectionAge>();
  let renewedAtMs = 0;
  const renew = () => {
    renewedAtMs = performance.now();
  };
  const take = pool.getConnection.bind(pool);
  pool.getConnection = (callback: Callback): void =>
    take((error, connection) => {
      const age = error ? undefined : ages.get(connection);
      const isOld = (of: ConnectionAge) =>
        of.openedAtMs < renewedAtMs || of.endsAtMs < performance.now() || idleMsOf(connection) >= longestIdleMs;
      if (age !== undefined && (age.isUnfit || retired.has(connection) || isOld(age))) {
        connection.destroy();
        pool.getConnection(callback);
        return;
      }
      if (!error && age === undefined) {
        const openedAtMs = performance.now();
        const newAge = { openedAtMs, endsAtMs: openedAtMs + ageLimitMs(longestLifeMs), isUnfit: false, isReset: false };
        ages.set(connection, newAge);
        watchQueries(connection, newAge, renew);
        watchResets(connection, newAge);
        endWhenSilent(connection, silenceMs);
        opened?.(connection);
      }
      if (age?.isReset === true) {
        age.isReset = false;
        opened?.(connection);
      }
      if (age === undefined || idleMsOf(connection) < UNTESTED_IDLE_MS) {
        callback(error, connection);
        return;
      }
      ping(connection, (state) => {
        if (state === 'alive') {
          callback(error, connection);
          return;
        }
        // The other connections to this server are probably lost, too.
        renew();
        connection.destroy();
        pool.getConnection(callback);
      });
    });
  return { renew };
}

const laterSessions = new WeakMap<PoolConnection, object>();

/** Identifies a connection's current session. A reset begins a new one, which has the server's default settings. */
export function sessionOf(connection: PoolConnection): object {
  return laterSessions.get(connection) ?? connection;
}

/** With the option `resetOnRelease`, the pool itself calls `reset`. Older versions of the driver lack that method. */
function watchResets(connection: PoolConnection, age: ConnectionAge): void {
  for (const name of ['reset', 'changeUser']) {
    const reset = Reflect.get(connection, name) as ((...parameters: unknown[]) => unknown) | undefined;
    if (reset === undefined) continue;
    Reflect.set(connection, name, (...parameters: unknown[]) => {
      age.isReset = true;
      laterSessions.set(connection, {});
      return reset.apply(connection, parameters);
    });
  }
}

/** Calls `done` once, with `alive` if the server responds in time. */
function ping(connection: PoolConnection, done: (state: 'alive' | 'lost') => void): void {
  let isDone = false;
  const end = (state: 'alive' | 'lost') => {
    clearTimeout(timer);
    if (!isDone) done(state);
    isDone = true;
  };
  const timer = setTimeout(() => end('lost'), PING_MS);
  connection.ping((error) => end(error ? 'lost' : 'alive'));
}

/**
 * Closes the connection if a statement gets no response for `silenceMs`. A connection that is idle or has paused a stream of rows stays
 * open, because its user may be holding a lock on it.
 */
function endWhenSilent(connection: PoolConnection, silenceMs: number): void {
  const stream = socketOf(connection);
  // The next statement starts the timer again.
  stream.setTimeout(silenceMs).on('timeout', () => {
    if (isRunningCommand(connection) && !stream.isPaused())
      stream.destroy(new Error(`no response within ${silenceMs} ms; the statement may still take effect`));
  });
}

/** Inspects the result of every statement. It flags a connection that must be replaced, and calls `renew` if all of them must be. */
function watchQueries(connection: PoolConnection, age: ConnectionAge, renew: () => void): void {
  const query = connection.query.bind(connection) as (...parameters: readonly unknown[]) => object;
  const inspect = (error: unknown, result: unknown) => {
    age.isUnfit ||= isServerUnfit(error) || hasChangedSession(result);
    if (Array.isArray(result) && result.some(reportsSessionChange)) changedInString.add(connection);
    if (isWholeServerUnfit(error)) renew();
  };
  const watched = (...parameters: readonly unknown[]) => {
    const command = query(...parameters);
    beforeResult(command, inspect);
    return command;
  };
  Object.assign(connection, { query: watched });
}

/**
 * True if the server reports a session change that outlives the transaction, such as a new default database, a session variable or a
 * temporary table. This requires `session_track_state_change`. For a stored procedure, the report is the last element of the result.
 */
function hasChangedSession(result: unknown): boolean {
  return reportsSessionChange(Array.isArray(result) ? result.at(-1) : result);
}

/** The connections on which any statement of a string has changed the session. */
const changedInString = new WeakSet<PoolConnection>();
const retired = new WeakSet<PoolConnection>();

/**
 * Has the pool replace a connection whose procedure or string of statements may have changed the session. An error carries no report, and
 * may have skipped the statement that would have restored a setting.
 */
export function retireIfChanged(connection: PoolConnection, outcome: 'fulfilled' | 'rejected'): void {
  if (outcome === 'rejected' || changedInString.has(connection)) retired.add(connection);
}

const COLLATION = '@@SESSION.collation_connection';

/**
 * An expression that preserves the session's collation, which `SET NAMES` would reset although the application's own statements depend on
 * it. It keeps a utf8mb4 collation, and maps a utf8mb3 collation to its utf8mb4 counterpart (all but two have one). This works because the
 * server evaluates all values of a SET statement before it assigns any.
 */
const SAME_COLLATION = `IF(${COLLATION} LIKE 'utf8%' AND ${COLLATION} NOT LIKE '%mysql500%' AND ${COLLATION} NOT LIKE '%tolower%',
  CONCAT('utf8mb4', SUBSTRING(${COLLATION}, LOCATE('_', ${COLLATION}))), COLLATION(_utf8mb4'x'))`;

/**
 * The assignments to append to `SET SESSION`, which override server settings that would break the libraries:
 * - With another character set, some characters are corrupted, and a string literal can end early, which allows SQL injection.
 * - Without autocommit, or with another `completion_type`, a standalone write would be lost.
 * - With `sql_select_limit`, reads omit rows.
 * - With `max_join_size` or safe updates, the server rejects statements that read a whole table.
 *
 * The driver detects the change of the character set by itself.
 */
export const SESSION_DEFAULTS = `autocommit = ON, completion_type = 0, sql_select_limit = 18446744073709551615, sql_big_selects = ON, sql_safe_updates = OFF, NAMES utf8mb4, collation_connection = ${SAME_COLLATION}`;

/** The SQL modes to disable. They break the libraries' statements or, in the case of NO_BACKSLASH_ESCAPES, allow SQL injection. */
const REMOVED_MODES = ['NO_BACKSLASH_ESCAPES', 'ORACLE', 'EMPTY_STRING_IS_NULL'] as const;

/** An expression for the session's SQL mode without `REMOVED_MODES`. Each is replaced by a comma, because an empty string may be NULL. */
export const PLAIN_MODE = REMOVED_MODES.reduce((modes, mode) => `REPLACE(${modes}, '${mode}', ',')`, '@@SESSION.sql_mode');

/** Allows writes if the server's sessions default to read-only. It avoids `transaction_read_only`, whose name differs between servers. */
export const ALLOW_WRITES = 'SET SESSION TRANSACTION READ WRITE';

/** Makes the server report changes of the character set, which is how the driver learns of them. */
const REPORT_CHANGES =
  "SET SESSION session_track_system_variables = 'autocommit,character_set_client,character_set_connection,character_set_results,time_zone'";

/**
 * The setup that must precede `SET NAMES`. MariaDB executes the first conditional comment, and MySQL the second. On MariaDB, it also
 * disables `innodb_snapshot_isolation` (the default since 11.6.2), which aborts a transaction that updates a row that has changed since its
 * first read. Earlier versions may lack that variable, so error 1193 is ignored.
 */
const FIRST = `/*M! BEGIN NOT ATOMIC
  DECLARE CONTINUE HANDLER FOR 1193 DO 0;
  ${REPORT_CHANGES};
  EXECUTE IMMEDIATE 'SET SESSION innodb_snapshot_isolation = OFF';
  ${ALLOW_WRITES};
END */ /*!80000 ${REPORT_CHANGES}, transaction_read_only = OFF */`;

/** The error number for a system variable that the server does not have. */
export const UNKNOWN_VARIABLE = 1_193;

const CONSISTENCY = '@@SESSION.group_replication_consistency';
/**
 * Statements that make a session wait, before each transaction or read, until its node has applied the writes that other nodes of the
 * cluster have acknowledged. The first is for Galera. The second is for group replication, where a single primary has to wait only after a
 * failover. A stricter setting by the operator is kept. The statements have no effect on a standalone server, which lacks one or both
 * variables (`UNKNOWN_VARIABLE`).
 */
export const READ_UP_TO_DATE: readonly string[] = [
  'SET SESSION wsrep_sync_wait = @@SESSION.wsrep_sync_wait | 1',
  `SET SESSION group_replication_consistency = IF(${CONSISTENCY} NOT IN ('EVENTUAL', 'BEFORE_ON_PRIMARY_FAILOVER'), ${CONSISTENCY},
  IF(@@GLOBAL.group_replication_single_primary_mode, 'BEFORE_ON_PRIMARY_FAILOVER', 'BEFORE'))`,
];

/** A sample text for checking a connection's encoding. Only a Unicode character set can represent all of these characters. */
const LETTERS = 'Łħ京🍵';
/** An expression that identifies a cluster node. A UUID ends with the server's MAC address, or a number that is random per restart. */
const SERVER = "CONCAT(@@hostname, ':', @@port, ':', RIGHT(UUID(), 12))";
const READ_SESSION = `SELECT '${LETTERS}' AS text, HEX(CONVERT('${LETTERS}' USING utf8mb4)) AS bytes, HEX(${SERVER}) AS server`;
const BYTES = Buffer.from(LETTERS).toString('hex').toUpperCase();

/** The id of the server behind each connection that `openSession` has set up, or `undefined` if the setup failed. */
const servers = new WeakMap<PoolConnection, Promise<unknown>>();

/**
 * Sets up a new connection in the same way for all pools, overriding the server's defaults, its `init_connect` and the options of a data
 * source. `sql` sets the caller's session variables. If the server rejects the setup, or a sample text comes back corrupted, the connection
 * is closed, so that queued statements fail instead of running in a misconfigured session.
 */
export function openSession(connection: PoolConnection, sql: string): void {
  setUpSession(connection, `SET SESSION sql_mode = ${PLAIN_MODE}`);
  setUpSession(connection, FIRST);
  for (const statement of READ_UP_TO_DATE) setUpSession(connection, statement, UNKNOWN_VARIABLE);
  setUpSession(connection, sql);
  const server = new Promise((resolve) => {
    connection.query<RowDataPacket[]>({ sql: READ_SESSION, rowsAsArray: false, nestTables: false, typeCast: true }, (error, rows) => {
      resolve(error === null ? rows[0]?.server : undefined);
      if (error === null && rows[0]?.text === LETTERS && rows[0].bytes === BYTES) return;
      const changed = `The connection changes the letters "${LETTERS}". Set the option charset to utf8mb4, and use no proxy that changes sessions`;
      socketOf(connection).destroy(error ?? new Error(changed));
    });
  });
  servers.set(connection, server);
}

/**
 * Kills the statement that is running on `busy`, using `send`, which must execute its SQL on `other`. It does nothing if a proxy has routed
 * the two connections to different cluster nodes, because the thread id would then refer to an unrelated session.
 */
export async function interruptSession(
  busy: PoolConnection,
  other: PoolConnection,
  send: (sql: string) => Promise<unknown>,
): Promise<void> {
  const [server, otherServer] = await Promise.all([servers.get(busy), servers.get(other)]);
  if (server === otherServer) await send(`KILL QUERY ${busy.threadId}`);
}

/** Queues `sql` ahead of all later statements. If it fails with any error number other than `harmless`, the connection is closed. */
export function setUpSession(connection: PoolConnection, sql: string, harmless?: number): void {
  // Without a listener, the `error` event would crash the process.
  connection.query(sql).on('error', (error: Error & { readonly errno?: number }) => {
    if (error.errno === undefined || error.errno !== harmless) socketOf(connection).destroy(error);
  });
}
