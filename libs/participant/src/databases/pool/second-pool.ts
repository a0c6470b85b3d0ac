/**
 * A connection that a running handler has taken from a second guarded pool for its own database. Unless the handler is strict, it may write
 * there, with a warning. Once the handler has ended, the rules for the global client apply
 * (docs/internals/participants.md#no-write-after-a-rollback).
 */
import { type Attempt, currentAttempt } from '@assent/context';
import type { Conduct } from '../../core/local/index.js';
import { COMMIT, type Gate, ROLLBACK } from '../../core/sql/index.js';
import type { Driver } from './driver.js';
import { isRead, openReader, type Reader } from './outside-reads.js';
import type { Guard } from './shared-pool.js';
import { type Sender, senderOn, standIn } from './stand-in.js';

const OPENS_TRANSACTION = /\b(?:BEGIN|START\s+TRANSACTION|XA\s+START|LOCK\s+TABLES?|autocommit)\b/i;

export interface SecondPoolUse {
  readonly guard: Guard;
  readonly attempt: Attempt;
  readonly conduct: Conduct;
}

export async function secondPoolStandIn(use: SecondPoolUse): Promise<object> {
  const reader = await openReader(use.guard, use.attempt);
  const writer = new Writer(use, reader, () => use.conduct.allowsSecondPool(use.attempt));
  const released = (how?: 'destroy') => writer.release(how);
  return standIn(use.guard.driver, reader.connection, writer.gate, released, (sql) => writer.permitsUnseen(sql));
}

/** The statement was permitted when the handler issued it, even if the handler ends while it waits for a connection. */
export function secondPoolSender(use: SecondPoolUse): Sender {
  return async (method, statement) => {
    const reader = await openReader(use.guard, use.attempt);
    const writer = new Writer(use, reader, () => true);
    return senderOn(use.guard.driver, reader.connection, writer.gate)(method, statement).finally(() => writer.release());
  };
}

class Writer {
  private readonly driver: Driver;
  private hasWritten = false;
  private mayBeInTransaction = false;

  constructor(
    private readonly use: SecondPoolUse,
    private readonly reader: Reader,
    private readonly isPermitted: () => boolean,
  ) {
    this.driver = use.guard.driver;
  }

  readonly gate: Gate = async (sql, values, send) => {
    const { reader } = this;
    const { attempt } = this.use;
    if (this.isPermitted() && !reader.isReleased) {
      const write = () => this.write([sql, values], send);
      // A read runs in a read-only transaction first, which reveals a function that writes.
      const isHarmless = !this.hasWritten && isRead(this.driver, sql, values);
      return isHarmless ? reader.read([sql, values], send, write) : reader.inTurn(write);
    }
    if (attempt.state === 'returned' && currentAttempt() === attempt) await attempt.settled();
    // Closing the connection rolls back what is open on it, which MySQL would commit at the start of a read-only transaction.
    if (this.hasWritten && attempt.state !== 'released') reader.release('destroy');
    return reader.gate(sql, values, send);
  };

  /** Decides on a cursor, a stream or a prepared statement, which the gate cannot see. */
  permitsUnseen(sql: string | undefined): boolean {
    if (!this.isPermitted() || this.reader.isReleased) return false;
    if (sql === undefined || !isRead(this.driver, sql, undefined)) this.noteWrite(sql ?? 'BEGIN');
    return true;
  }

  release(how?: 'destroy'): void {
    this.reader.release(this.mayBeInTransaction || (this.hasWritten && how === 'destroy') ? 'destroy' : 'release');
  }

  private async write(statement: readonly [string, unknown], send: () => Promise<unknown>): Promise<unknown> {
    const [sql] = statement;
    const refusal = this.use.guard.ownWrites.check(sql);
    if (refusal !== undefined) throw refusal;
    this.noteWrite(sql);
    try {
      const response = await send();
      if (COMMIT.test(sql) || ROLLBACK.test(sql)) this.mayBeInTransaction = false;
      return response;
    } catch (error) {
      this.reader.noteError(error, statement);
      throw error;
    }
  }

  private noteWrite(sql: string): void {
    this.hasWritten = true;
    this.mayBeInTransaction ||= OPENS_TRANSACTION.test(sql);
    this.use.conduct.noteSecondPool();
  }
}
