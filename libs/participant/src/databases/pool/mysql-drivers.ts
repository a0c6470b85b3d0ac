/** The `Driver`s for pools of `mysql2` and of `mariadb`, which Prisma uses for both MySQL and MariaDB. */
import { ALLOW_WRITES, interruptSession, PLAIN_MODE, READ_UP_TO_DATE, UNKNOWN_VARIABLE } from '@assent/database/mysql';
import type { Pool, PoolConnection, QueryOptions } from 'mysql2';
import { effectOfStatement } from '../../core/local/index.js';
import { prepareMysqlPools, sessionVariables } from '../servers/index.js';
import {
  type Connection,
  type Connections,
  type Driver,
  endingOnce,
  type Result,
  renewable,
  throwAsDriverError,
  viaCallback,
} from './driver.js';

/** Overrides the pool's options for the library's own SQL, which uses `?` placeholders and reads rows as objects and BIGINT as text. */
const OWN_OPTIONS = { rowsAsArray: false, nestTables: false, namedPlaceholders: false, supportBigNumbers: true, bigNumberStrings: true };

const withoutConversion = (_field: unknown, next: () => unknown) => next();

function resultOf(response: unknown): Result {
  return { rows: response, changedRows: Number((response as { readonly affectedRows?: number }).affectedRows ?? 0) };
}

interface Releasable {
  release(): unknown;
  destroy(): void;
}

/**
 * Wraps a connection so that it is closed if a statement may have changed its session. `reportingMethod` is exempt, because the driver
 * reports session changes for it.
 */
function connectionOn(raw: Releasable, query: Connection['query'], reportingMethod?: string): Connection {
  let isReusable = true;
  return {
    raw,
    query,
    beforeStatement(sql, method) {
      isReusable &&= method === reportingMethod || effectOfStatement(sql) !== 'unseen';
    },
    end: endingOnce((how) => void (how === 'release' && isReusable ? raw.release() : raw.destroy())),
  };
}

export function mysql2Driver(pool: Pool): Driver {
  const { connectionLimit, connectionConfig } = pool.config as { connectionLimit?: number; connectionConfig?: { typeCast?: unknown } };
  // A pool's `typeCast` function can be overridden only by another function, which slows down reads, so pass one only if needed.
  const options = { ...OWN_OPTIONS, typeCast: typeof connectionConfig?.typeCast === 'function' ? withoutConversion : true };
  const connectionOf = (raw: PoolConnection) => {
    const query: Connection['query'] = (sql, parameters = []) =>
      viaCallback((done) => raw.query({ sql, ...options } as QueryOptions, parameters, done)).then(
        ([rows]) => resultOf(rows),
        throwAsDriverError,
      );
    return connectionOn(raw, query, 'query');
  };
  return {
    database: 'mysql',
    checkout: 'getConnection',
    senders: ['query', 'execute'],
    style: 'callbacks',
    size: connectionLimit === 0 ? Number.POSITIVE_INFINITY : connectionLimit,
    emptyResponse: () => [{ affectedRows: 0, insertId: 0 }, undefined],
    open: (limits) => ({
      renew: prepareMysqlPools([pool], limits).renew,
      take: () => viaCallback((done) => pool.getConnection(done)).then(([raw]) => connectionOf(raw as PoolConnection)),
      interrupt: (busy, other) => interruptSession(busy.raw as PoolConnection, other.raw as PoolConnection, (sql) => other.query(sql)),
    }),
  };
}

interface MariadbConnection extends Releasable {
  readonly threadId: number;
  /** Identifies the connection, because it is the same object on every checkout. */
  readonly info: object;
  query(options: object, parameters?: unknown[]): Promise<unknown>;
}

export interface MariadbPool {
  getConnection(): Promise<MariadbConnection>;
}

const MARIADB_OPTIONS = {
  ...OWN_OPTIONS,
  metaAsArray: false,
  bigIntAsNumber: false,
  decimalAsNumber: false,
  arrayParenthesis: false,
  typeCast: withoutConversion,
};

export function mariadbDriver(pool: MariadbPool): Driver {
  return {
    database: 'mysql',
    checkout: 'getConnection',
    senders: ['query', 'execute', 'batch'],
    style: 'promises',
    size: undefined,
    emptyResponse: () => ({ affectedRows: 0, insertId: 0n }),
    open: ({ lockWaitMs }) => openMariadb(pool, lockWaitMs),
  };
}

interface MariadbSession {
  /** Identifies the server, to distinguish the nodes of a cluster. */
  readonly server: string;
  /** The SQL that sets all the session variables that this server supports. */
  readonly setup: string;
}

function openMariadb(pool: MariadbPool, lockWaitMs: number): Connections {
  const sessions = new WeakMap<object, MariadbSession>();
  const identityOf = ({ raw }: Connection) => (raw as MariadbConnection).info;
  const { take, renew } = renewable(async () => {
    const raw = await pool.getConnection();
    return connectionOn(raw, (sql, parameters) => raw.query({ sql, ...MARIADB_OPTIONS }, parameters).then(resultOf, throwAsDriverError));
  }, identityOf);
  return {
    renew,
    async take() {
      const connection = await take();
      try {
        const session = sessions.get(identityOf(connection)) ?? (await inspectSession(connection, lockWaitMs));
        sessions.set(identityOf(connection), session);
        // Repeat this on every checkout, because the pool may reset a session when it is returned.
        await connection.query(session.setup);
        return connection;
      } catch (error) {
        connection.end('destroy');
        renew();
        throw error;
      }
    },
    async interrupt(busy, other) {
      // On another node of a cluster, the same id belongs to an unrelated session.
      if (sessions.get(identityOf(busy))?.server !== sessions.get(identityOf(other))?.server) return;
      await other.query(`KILL QUERY ${(busy.raw as MariadbConnection).threadId}`);
    },
  };
}

/** Settings that only some servers have. With snapshot isolation, MariaDB aborts a transaction that updates a concurrently changed row. */
const OPTIONAL_SETTINGS = ['SET SESSION innodb_snapshot_isolation = OFF', ...READ_UP_TO_DATE];

async function inspectSession(connection: Connection, lockWaitMs: number): Promise<MariadbSession> {
  await connection.query(`SET SESSION sql_mode = ${PLAIN_MODE}`);
  await connection.query(ALLOW_WRITES);
  const known: string[] = [];
  for (const statement of OPTIONAL_SETTINGS) {
    try {
      await connection.query(statement);
      known.push(statement.replace('SET SESSION ', ''));
    } catch (error) {
      if ((error as { readonly errno?: number }).errno !== UNKNOWN_VARIABLE) throw error;
    }
  }
  const [{ server }] = (await connection.query("SELECT CONCAT(@@hostname, ':', @@port) AS server")).rows as [{ server: string }];
  return { server, setup: `SET SESSION ${[...known, sessionVariables(lockWaitMs, PLAIN_MODE)].join(', ')}` };
}
