/**
 * The statements on the dead letters that a holding consumer continues by itself: held events, which await a predecessor, and failed ones
 * with attempts left, which have a due time. Both are stored with the state `waiting`.
 */
import { changedOwnRows, isInserted, queryOwn, type Statements, type Transactions } from '../../core/sql/index.js';
import { causeText, type DeadLetter, type DeadLetterKey, type NewLetter, storableText } from './letter-rows.js';
import { listOf } from './newest-rows.js';
import { NOT_ARRIVED, type Obstacle } from './order-check.js';
import { digestOf } from './read-event.js';

/** A held event whose predecessor is not held too. Only these can become free without a release in this table. */
export interface FirstHeld extends DeadLetterKey {
  readonly awaits: DeadLetterKey;
}

const INSERT = {
  sql: `INSERT INTO dead_letter (cause, awaits_consumer, awaits_id, due_at, attempts, consumer, id, subject, body, failed_at, state, note)
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 'waiting', '')`,
  key: 'consumer, id',
};
const UPDATE = `UPDATE dead_letter SET cause = ?, awaits_consumer = ?, awaits_id = ?, due_at = ?, attempts = ?
  WHERE consumer = ? AND id = ? AND state = 'waiting' AND attempts = ?`;
const DELETE = 'DELETE FROM dead_letter WHERE consumer = ? AND id = ?';
/** The state is not part of the condition, because with it, the database may scan all waiting letters instead. */
const AWAITING = 'SELECT consumer, id, state FROM dead_letter WHERE awaits_id = ?';
const MAKE_DUE = "UPDATE dead_letter SET due_at = 0 WHERE state = 'waiting'";
const AFTER = '(d.consumer > ? OR (d.consumer = ? AND d.id > ?)) ORDER BY d.consumer, d.id LIMIT ?';
const DUE = `SELECT consumer, id FROM dead_letter d WHERE due_at <= ? AND state = 'waiting' AND ${AFTER}`;
const HELD = `SELECT consumer, id, awaits_consumer AS "awaitsConsumer", awaits_id AS "awaitsId" FROM dead_letter d
  WHERE state = 'waiting' AND awaits_id IS NOT NULL`;
/** Without the function, PostgreSQL would scan all waiting letters for each one, until its statistics have caught up with a held key. */
const IS_WAITING = "LOWER(p.state) = 'waiting'";
const AWAITED = `SELECT 1 FROM dead_letter p WHERE p.consumer = d.awaits_consumer AND p.id = d.awaits_id AND ${IS_WAITING}`;
const FIRST_HELD = `${HELD} AND NOT EXISTS (${AWAITED} AND p.awaits_id IS NOT NULL)`;
const STALLED = `${HELD} AND due_at IS NULL AND failed_at <= ? AND NOT EXISTS (${AWAITED} AND (p.awaits_id IS NOT NULL OR p.due_at IS NOT NULL))`;

export class HeldRows {
  constructor(private readonly transactions: Transactions) {}

  /** Stores an event, and returns false if the consumer already has a dead letter for it. Index: primary. */
  insert({ consumer, id, subject, body, attempts, failedAtMs }: Omit<NewLetter, 'cause'>, obstacle: Obstacle): Promise<boolean> {
    const values = [...columnsOf(obstacle), attempts, consumer, id, subject, storableText(body), failedAtMs];
    return this.transactions.execute((statements) => isInserted(statements, this.transactions.dialect, INSERT, values));
  }

  /** Stores what a letter waits for now. Returns false if another instance has attempted or resolved it meanwhile. Index: primary. */
  async update(letter: DeadLetter, obstacle: Obstacle, attempts: number): Promise<boolean> {
    const values = [...columnsOf(obstacle), attempts, letter.consumer, letter.id, letter.attempts];
    return (await this.transactions.execute((statements) => changedOwnRows(statements, UPDATE, values))) === 1;
  }

  /** Index: primary. */
  async delete(statements: Statements, { consumer, id }: DeadLetterKey): Promise<void> {
    await queryOwn(statements, DELETE, [consumer, id]);
  }

  /** The letters that await this event, in any consumer. Index: dead_letter_awaits. */
  async awaiting(id: string): Promise<DeadLetterKey[]> {
    const rows = await queryOwn<Pick<DeadLetter, 'consumer' | 'id' | 'state'>[]>(this.transactions.dialect.outside, AWAITING, [id]);
    return rows.filter(({ state }) => state === 'waiting');
  }

  /** Makes the next sweep look at the letters that await this event. Index: dead_letter_awaits. */
  async makeDueAfter(statements: Statements, { consumer, id }: DeadLetterKey): Promise<void> {
    await queryOwn(statements, `${MAKE_DUE} AND awaits_id = ? AND awaits_consumer = ?`, [id, consumer]);
  }

  /** Makes the next sweep look at all letters that await an event of this consumer. Index: (state, consumer, id). */
  async makeAllDue(statements: Statements, consumer: string): Promise<void> {
    await queryOwn(statements, `${MAKE_DUE} AND awaits_consumer = ?`, [consumer]);
  }

  /** One page of the letters whose time has come. Index: dead_letter_due_at. */
  due(nowMs: number, after: DeadLetterKey, limit: number): Promise<DeadLetterKey[]> {
    return queryOwn<DeadLetterKey[]>(this.transactions.dialect.outside, DUE, [nowMs, after.consumer, after.consumer, after.id, limit]);
  }

  /** One page of the held events that are the first of their key. Indexes: (state, consumer, id), and primary. */
  firstHeld(after: DeadLetterKey, limit: number): Promise<FirstHeld[]> {
    return this.page(FIRST_HELD, [], after, limit);
  }

  /** One page of those that arrived before this time, and for which neither they nor their predecessor have a due time. */
  stalled(beforeMs: number, after: DeadLetterKey, limit: number): Promise<FirstHeld[]> {
    return this.page(STALLED, [beforeMs], after, limit);
  }

  /** One page of the held events whose cause calls a predecessor missing that is now a letter of one of these consumers. */
  outdated(consumers: readonly string[], after: DeadLetterKey, limit: number): Promise<FirstHeld[]> {
    const stored = `SELECT 1 FROM dead_letter p WHERE p.consumer IN ${listOf(consumers)} AND p.id = d.awaits_id AND ${IS_WAITING}`;
    return this.page(`${HELD} AND cause LIKE ? AND EXISTS (${stored})`, [`%${NOT_ARRIVED}`, ...consumers], after, limit);
  }

  /** Returns those letters whose predecessor has an inbox row. Index: the inbox's primary. */
  async withHandledPredecessor(letters: readonly FirstHeld[]): Promise<FirstHeld[]> {
    if (letters.length === 0) return [];
    const consumers = [...new Set(letters.map(({ awaits }) => awaits.consumer))];
    const gids = letters.flatMap(({ awaits }) => [ownIdIn(awaits.id), digestOf(awaits.id)]);
    const sql = `SELECT consumer, gid, event_id AS "eventId" FROM outcome_inbox
      WHERE consumer IN (${consumers.map(() => '?').join(', ')}) AND gid IN (${gids.map(() => '?').join(', ')}) AND version = 0`;
    type Row = { readonly consumer: string; readonly gid: string | Buffer; readonly eventId: string | null };
    const rows = await queryOwn<Row[]>(this.transactions.dialect.outside, sql, [...consumers, ...gids]);
    // The earliest releases did not store the publisher.
    const handled = new Set(rows.map(({ consumer, gid, eventId }) => `${consumer} ${eventId ?? String(gid)}`));
    return letters.filter(({ awaits }) => [awaits.id, ownIdIn(awaits.id)].some((id) => handled.has(`${awaits.consumer} ${id}`)));
  }

  private async page(sql: string, values: readonly unknown[], after: DeadLetterKey, limit: number): Promise<FirstHeld[]> {
    type Row = Readonly<Record<'consumer' | 'id' | 'awaitsConsumer' | 'awaitsId', string>>;
    const cursor = [after.consumer, after.consumer, after.id, limit];
    const rows = await queryOwn<Row[]>(this.transactions.dialect.outside, `${sql} AND ${AFTER}`, [...values, ...cursor]);
    return rows.map(({ consumer, id, awaitsConsumer, awaitsId }) => ({ consumer, id, awaits: { consumer: awaitsConsumer, id: awaitsId } }));
  }
}

function columnsOf({ cause, awaits, dueAtMs }: Obstacle): unknown[] {
  return [causeText(cause), awaits?.consumer ?? null, awaits?.id ?? null, dueAtMs];
}

/** The last part of `service:topic:id`. */
function ownIdIn(id: string): string {
  return id.slice(id.lastIndexOf(':') + 1);
}
