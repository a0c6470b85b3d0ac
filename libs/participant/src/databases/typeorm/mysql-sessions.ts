/** Accesses and prepares the `mysql2` pools inside a data source. */

import { idleConnectionsOf, poolsOfCluster, restoreFailedNodes } from '@assent/database/mysql';
import { poolsOf } from '@assent/database/typeorm';
import type { Pool, PoolCluster, PoolConnection } from 'mysql2';
import type { DataSource, Driver } from 'typeorm';
import { type MysqlSessions, prepareMysqlPools, type SessionLimits } from '../servers/index.js';
import { ownDriverOf } from './own-driver.js';

/** How long the driver skips a `replication` server after repeated failures, in milliseconds. By default, it would skip it forever. */
const RESTORE_MS = 1_000;

/** Prepares all connections that the library may take for a data source. */
export function prepareSessions(dataSource: DataSource, limits: SessionLimits, access?: 'READ ONLY'): MysqlSessions {
  const driver = ownDriverOf(dataSource);
  const { poolCluster } = poolsOf<Pool, PoolCluster>(driver);
  if (poolCluster !== undefined) restoreFailedNodes(poolCluster, RESTORE_MS);
  return prepareMysqlPools(mysqlPoolsOf(driver), limits, access);
}

/** Returns the driver's pool, or one pool per server with the `replication` option. */
export function mysqlPoolsOf(driver: Driver): readonly Pool[] {
  const { pool, poolCluster } = poolsOf<Pool, PoolCluster>(driver);
  const pools = poolCluster === undefined ? [pool] : poolsOfCluster(poolCluster);
  return pools.filter((one) => one !== undefined).map(requireMysql2);
}

/** Throws unless the pool is from mysql2. TypeORM 0.3 prefers the package `mysql` if it is installed, whose pools have no `promise`. */
function requireMysql2(pool: Pool): Pool {
  if (typeof pool.promise === 'function') return pool;
  throw new Error(
    "Assent needs the driver mysql2, but TypeORM uses mysql. Add connectorPackage: 'mysql2' to the options of the data source",
  );
}

/** The connection that `openDataSource` has configured for migrations, before it could know about `ownConnections`. */
const migrationSessions = new WeakMap<DataSource, PoolConnection>();

export function noteMigrationSession(dataSource: DataSource, connection: PoolConnection): void {
  migrationSessions.set(dataSource, connection);
}

/** Removes that connection from the application's pool, as soon as nobody is using it. */
export function closeMigrationSession(dataSource: DataSource): void {
  const connection = migrationSessions.get(dataSource);
  if (connection === undefined) return;
  const idle = mysqlPoolsOf(dataSource.driver).flatMap(idleConnectionsOf);
  if (idle.includes(connection)) connection.destroy();
  else connection.release = () => connection.destroy();
}
