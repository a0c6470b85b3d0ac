/**
 * Handlers that hold all connections of a pool, and each await another one in `outsideHandler`, wait for each other until `workMs`. This
 * file prevents that with a spare connection, and otherwise lets the log explain it (docs/reference/hosting.md#writes-outside-a-handlers-transaction).
 */

import { usageOf } from '@assent/database/mysql';
import { MAX_TIMER_MS } from '@assent/protocol';
import type { DataSource, QueryRunner } from 'typeorm';
import type { TransactionSettings } from './isolation.js';
import { mysqlPoolsOf } from './mysql-sessions.js';
import { hasOwnPool, ownDriverOf } from './own-driver.js';
import { postgresPoolsOf } from './postgres-pools.js';
import { afterRelease, type TypeOrmDialect } from './query-runners.js';
import { Slots } from './slots.js';
import { databaseOf } from './tables.js';

export function withSpareConnection(dialect: TypeOrmDialect, dataSource: DataSource, settings: TransactionSettings): TypeOrmDialect {
  if (dialect.name === 'sqlite') return dialect;
  const hasQueue = () => dataSource.isInitialized && poolOf(dataSource).waiting > 0;
  const needsSpare = settings.repositories === 'transactional' && !hasOwnPool(dataSource);
  if (!needsSpare) return { ...dialect, isPoolExhausted: hasQueue };
  const slots = slotsFor(poolOf(dataSource).size, settings);
  const inSlot = async (begin: () => Promise<QueryRunner>) => {
    await slots.acquire();
    try {
      const runner = await begin();
      afterRelease(runner, () => slots.release());
      return runner;
    } catch (error) {
      slots.release();
      throw error;
    }
  };
  return {
    ...dialect,
    isPoolExhausted: () => slots.hasWaiters || hasQueue(),
    begin: (replace) => inSlot(() => dialect.begin(replace)),
    beginDeferred: () => inSlot(() => dialect.beginDeferred?.() ?? dialect.begin()),
  };
}

/** The wait allows for a connection being in use for a whole transaction. */
function slotsFor(poolSize: number, { workMs, answerMs, maxWaiting }: TransactionSettings): Slots {
  const waitMs = Math.min(workMs + 2 * answerMs, MAX_TIMER_MS);
  const tooLate = `No connection of the database pool became available within ${waitMs} ms`;
  return new Slots(Math.max(1, poolSize - 1), { maxWaiting, waitMs, tooLate });
}

/** Describes the pool from which local transactions take their connections. */
function poolOf(dataSource: DataSource): { readonly size: number; readonly waiting: number } {
  const driver = ownDriverOf(dataSource);
  if (databaseOf(dataSource) === 'postgres') {
    const pool = postgresPoolsOf(driver)[0];
    return { size: pool?.options.max ?? 0, waiting: pool?.waitingCount ?? 0 };
  }
  // TypeORM adds the primary after the replicas. For mysql2, a limit of 0 means none.
  const pool = mysqlPoolsOf(driver).at(-1);
  return { size: pool?.config.connectionLimit || Number.POSITIVE_INFINITY, waiting: pool === undefined ? 0 : usageOf(pool).waiting };
}
