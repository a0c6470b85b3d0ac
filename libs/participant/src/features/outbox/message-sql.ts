/** The parts of statements that the relays share. They keep a statement's cost the same however many rows the outbox has. */
import { type DatabaseKind, queryOwn, type Statements, type Transactions } from '../../core/sql/index.js';
import { messageState, type OutboxMessage } from './message.js';
import { placeholders } from './start-message.js';

/**
 * The index hint, the condition and the order for the oldest waiting messages of one kind or one key. A database that expects a backlog
 * would walk the primary key, and pass all kept messages at each read. A range keeps PostgreSQL from that, and the hint MySQL and MariaDB.
 * With a range, MariaDB would sort the whole backlog.
 */
export function oldestWaiting(
  database: DatabaseKind,
  index: 'outbox_message_state' | 'outbox_message_order',
): Readonly<Record<'hint' | 'isWaiting' | 'order', string>> {
  const { waiting } = messageState;
  return database === 'postgres'
    ? { hint: '', isWaiting: `state BETWEEN ${waiting} AND ${waiting}`, order: 'ORDER BY state, seq' }
    : { hint: database === 'mysql' ? ` FORCE INDEX (${index})` : '', isWaiting: `state = ${waiting}`, order: 'ORDER BY seq' };
}

/**
 * PostgreSQL would scan a table of up to a few thousand rows in each statement. A bitmap scan does not mark the index entries of events that
 * no longer wait as dead, so each read would pass all of them until the next vacuum. If a plan still needs such a scan, its inflated cost
 * would start the JIT compiler.
 */
const TURNED_OFF = ['enable_seqscan', 'enable_bitmapscan', 'jit'].map((name) => `set_config('${name}', 'off', true)`);
/** It returns no row, because a transaction that has found one waits for a synchronous standby. */
const ONLY_INDEX_SCANS = `SELECT 1 WHERE concat(${TURNED_OFF.join(', ')}) IS NULL`;

/** Runs a transaction for a batch of events, whose cost must not depend on the other rows. */
export function executeByIndex<Result>(transactions: Transactions, work: (statements: Statements) => Promise<Result>): Promise<Result> {
  return transactions.execute(async (statements) => {
    if (transactions.dialect.name === 'postgres') await queryOwn(statements, ONLY_INDEX_SCANS);
    return work(statements);
  });
}

/** The table for a statement with `seqsOf`. MySQL would scan a small one, and an update would then wait for uncommitted messages. */
export function tableBySeq(database: DatabaseKind): string {
  return database === 'mysql' ? 'outbox_message FORCE INDEX (PRIMARY)' : 'outbox_message';
}

/** The condition for these messages. If PostgreSQL saw their number, it would scan a table of several thousand rows for each batch. */
export function seqsOf(
  database: DatabaseKind,
  messages: readonly Pick<OutboxMessage, 'seq'>[],
): { sql: string; values: (string | number)[] } {
  const seqs = messages.map(({ seq }) => seq);
  return database === 'postgres'
    ? { sql: 'seq = ANY (ARRAY(SELECT UNNEST(CAST(? AS BIGINT[]))))', values: [`{${seqs.join(',')}}`] }
    : { sql: `seq IN (${placeholders(seqs)})`, values: seqs };
}

/**
 * Returns a function that updates the rows of messages which an earlier transaction has read. Its `update` ends where a condition can
 * follow. The ids are compared too, because a database that has lost these rows in a failover gives their `seq` to new messages.
 * Index: primary.
 */
export function updaterOf(database: DatabaseKind, statements: Statements) {
  return async (messages: readonly Pick<OutboxMessage, 'seq' | 'id'>[], update: string, values: readonly unknown[]): Promise<void> => {
    if (messages.length === 0) return;
    const chosen = seqsOf(database, messages);
    const sql = `${update} ${chosen.sql} AND id IN (${placeholders(messages)})`;
    await queryOwn(statements, sql, [...values, ...chosen.values, ...messages.map(({ id }) => id)]);
  };
}
