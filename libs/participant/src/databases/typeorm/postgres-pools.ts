/** Accesses and prepares the `pg` pools inside a data source. */

import { poolsOf } from '@assent/database/typeorm';
import type { Driver } from 'typeorm';
import type { PostgresClient, PostgresPool } from '../servers/index.js';

export function postgresPoolsOf(driver: Driver): readonly PostgresPool[] {
  const { master, slaves } = poolsOf<PostgresPool>(driver);
  return [master!, ...slaves!];
}

/**
 * Adds an error listener to every new connection. A server that is shutting down can accept and close a connection in the same packet. The
 * error is then emitted before TypeORM listens, which would crash the process. The connection's next statement fails anyway.
 */
export function surviveEarlyErrors(driver: Driver): void {
  for (const pool of postgresPoolsOf(driver)) pool.on('connect', (client: PostgresClient) => client.on('error', () => undefined));
}
