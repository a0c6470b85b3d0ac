/** Accesses and prepares the `mysql2` pools inside a data source. */

import type { Pool } from 'mysql2';
import type { DataSource, Driver } from 'typeorm';
import { type MysqlSessions, prepareMysqlPools, type SessionLimits } from '../servers/index.js';

/** How long the driver skips a `replication` server after repeated failures, in milliseconds. By default, it would skip it forever. */
const RESTORE_MS = 1_000;

/** Prepares all connections of a data source. */
export function prepareSessions(dataSource: DataSource, limits: SessionLimits, access?: 'READ ONLY'): MysqlSessions {
  return prepareMysqlPools(mysqlPoolsOf(dataSource.driver), limits, access);
}

/** Returns the driver's pool, or one pool per server with the `replication` option. TypeORM's types omit these members. */
export function mysqlPoolsOf(driver: Driver): readonly Pool[] {
  const { pool, poolCluster } = driver as Driver & { readonly pool?: Pool; readonly poolCluster?: PoolCluster };
  if (poolCluster !== undefined) poolCluster._restoreNodeTimeout ||= RESTORE_MS;
  const pools = poolCluster === undefined ? [pool] : Object.values(poolCluster._nodes).map((node) => node.pool);
  return pools.filter((one) => one !== undefined).map(requireMysql2);
}

/** Throws unless the pool is from mysql2. TypeORM 0.3 prefers the package `mysql` if it is installed, whose pools have no `promise`. */
function requireMysql2(pool: Pool): Pool {
  if (typeof pool.promise === 'function') return pool;
  throw new Error(
    "Assent needs the driver mysql2, but TypeORM uses mysql. Add connectorPackage: 'mysql2' to the options of the data source",
  );
}

/** The private members of mysql2's `PoolCluster` class that are used here. */
interface PoolCluster {
  readonly _nodes: Readonly<Record<string, { readonly pool: Pool }>>;
  _restoreNodeTimeout: number;
}
