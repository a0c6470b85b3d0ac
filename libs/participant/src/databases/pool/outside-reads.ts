/**
 * Restricts the global client inside a handler or saga function to reading committed data on another connection. Each statement runs in a
 * read-only transaction, so that the server also rejects a SELECT that calls a function that writes.
 */
import { effectOfStatement, type Gate, NoAnswerError, OutsideTransactionError, withinMs } from '../../core/local/index.js';
import { isLockingRead, isWriteInReadOnlyTransaction } from '../servers/index.js';
import type { Connection, Driver } from './driver.js';
import { notingRefusals, type Work } from './shared-pool.js';
import { ROLLBACK, type Sender, senderOn, standIn } from './stand-in.js';

const READ = /^(?:[\s(]|--[^\n]*\n|\/\*[\s\S]*?\*\/)*(?:SELECT|WITH|VALUES)\b/i;

/** Returns a read-only connection proxy, for code that checks out a connection from the guarded pool. */
export async function readOnlyStandIn(driver: Driver, work: Work): Promise<object> {
  const reader = new Reader(driver, await work.pool.take(), work);
  return standIn(driver, reader.connection, reader.gate, () => reader.release());
}

/** Returns a read-only sender, for statements that are sent directly through the guarded pool. */
export function readOnlySender(driver: Driver, work: Work): Sender {
  return async (method, statement) => {
    const reader = new Reader(driver, await work.pool.take(), work);
    try {
      return await senderOn(driver, reader.connection, reader.gate)(method, statement);
    } finally {
      reader.release();
    }
  };
}

class Reader {
  readonly gate: Gate;
  /** Settles when the last statement has ended. Never rejects. */
  private last: Promise<unknown> = Promise.resolve();
  private isReleased = false;

  constructor(
    private readonly driver: Driver,
    readonly connection: Connection,
    private readonly work: Work,
  ) {
    this.gate = notingRefusals(work, (...statement) => this.pass(...statement));
  }

  release(): void {
    this.isReleased = true;
    void this.last.then(() => this.connection.end('release'));
  }

  private async pass(sql: string, parameters: unknown, send: () => Promise<unknown>): Promise<unknown> {
    // A client rolls back after its BEGIN was rejected. Failing that ROLLBACK would hide the original error.
    if (ROLLBACK.test(sql)) return this.driver.emptyResponse();
    const isRead = READ.test(sql) && !isLockingRead(sql) && effectOfStatement(sql, this.driver.database, parameters) === 'none';
    // Drizzle does not release a connection whose BEGIN has failed.
    if (!isRead) this.release();
    if (this.isReleased) throw new OutsideTransactionError('tx');
    const response = this.last.then(() => this.readInTime(send));
    this.last = response.catch(() => undefined);
    return response;
  }

  private async readInTime(send: () => Promise<unknown>): Promise<unknown> {
    try {
      return await withinMs(this.work.pool.limits.workMs, this.read(send));
    } catch (error) {
      if (error instanceof NoAnswerError) this.close();
      throw isWriteInReadOnlyTransaction(error) ? new OutsideTransactionError('tx') : error;
    }
  }

  private async read(send: () => Promise<unknown>): Promise<unknown> {
    const timeout = this.driver.database === 'postgres' ? `; SET LOCAL statement_timeout = ${this.work.pool.limits.workMs}` : '';
    try {
      await this.connection.query(`START TRANSACTION READ ONLY${timeout}`);
      return await send();
    } finally {
      await this.connection.query('ROLLBACK').catch(() => this.close());
    }
  }

  private close(): void {
    this.connection.end('destroy');
  }
}
