/**
 * Publishes the events in a service's outbox to NATS. Only one instance of the service publishes at a time: it holds a lease in the table
 * `outbox_relay`, and stops when the lease expires. Events with the same key are published sequentially in outbox order, and others
 * concurrently. A row is marked as sent only after the acknowledgement, so an interrupted round is repeated and consumers drop duplicates.
 */

import { SERVER_NOW_MS } from '@assent/database/mysql';
import { chainsOf, type LoopClock, type LoopOptions, Outage, RelayLoop, type RoundEnd } from '@assent/runtime/tasks';
import { changedOwnRows, queryOwn, type Transactions } from '../../core/local/index.js';
import { type Delivery, messageState, type OutboxMessage, type RelayLog } from './message.js';

interface EventRelayOptions extends LoopOptions {
  /** The maximum number of unacknowledged events, which is also the batch size of one round. */
  readonly maxOutstanding: number;
  /** The lease duration, in milliseconds. The lease is renewed after a third of this time. */
  readonly leaseMs: number;
  /** The interval between checks for events that are no longer blocked by a failed event, in milliseconds. */
  readonly unblockEveryMs: number;
  /** The retry interval for events that the NATS account lacks permission to publish, in milliseconds. */
  readonly offerEveryMs: number;
}

export const defaultEventRelayOptions: EventRelayOptions = {
  maxOutstanding: 256,
  leaseMs: 10_000,
  unblockEveryMs: 5_000,
  offerEveryMs: 60_000,
  lookEveryMs: 1_000,
  firstBackoffMs: 100,
  largestBackoffMs: 5_000,
};

export interface EventRelayParts {
  /** Identifies this instance in the lease. */
  readonly holder: string;
  readonly rows: Pick<EventRows, 'takeLease' | 'releaseLease' | 'read' | 'storeOutcomes' | 'offerAgain' | 'unblockKeys'>;
  /** Publishes one event, and reports failures in its result instead of throwing. */
  readonly publish: (event: OutboxEvent) => Promise<Delivery>;
  readonly clock: LoopClock;
  readonly log: RelayLog;
}

export class EventRelay {
  private readonly loop: RelayLoop;
  /** The times of the next lease renewal, the lease expiry, and the next checks for unblocked and retryable events (monotonic clock). */
  private renewAtMs = 0;
  private leaseUntilMs = 0;
  private unblockAtMs = 0;
  private offerAtMs = 0;
  /** True if the last round may have left a backlog. Failed events are not retried then, because as older events they would starve it. */
  private hasBacklog = false;
  private readonly outage: Outage;

  constructor(
    private readonly parts: EventRelayParts,
    private readonly options: EventRelayOptions = defaultEventRelayOptions,
  ) {
    this.loop = new RelayLoop(parts.clock, () => this.round(), options);
    this.outage = new Outage(parts.log);
  }

  start(): void {
    this.loop.start();
  }

  /** Call this when an event has been committed, on this instance or another. */
  wake(): void {
    this.loop.wake();
  }

  /** Like `wake`, but also cancels the backoff after a failure, because the broker may be available again. */
  retry(): void {
    this.loop.retry();
  }

  /** True while this instance has the lease, and therefore publishes. */
  get hasLease(): boolean {
    return this.parts.clock.monotonicMs() < this.leaseUntilMs;
  }

  /** Publishes remaining events for at most `withinMs`, and releases the lease. */
  async stop(withinMs: number): Promise<void> {
    await this.loop.stop(withinMs);
    // If the release fails, the lease simply expires.
    if (this.hasLease) await this.parts.rows.releaseLease(this.parts.holder).catch(() => undefined);
    this.leaseUntilMs = 0;
  }

  private async round(): Promise<RoundEnd> {
    const { rows } = this.parts;
    try {
      if (!(await this.renewLease())) return 'nothing';
      await this.unblockKeys();
      const events = await rows.read(this.options.maxOutstanding);
      this.hasBacklog = events.length === this.options.maxOutstanding;
      if (events.length === 0) return 'nothing';
      const published = (await Promise.all(chainsOf(events, ({ key }) => key).map((chain) => this.publishChain(chain)))).flat();
      await rows.storeOutcomes(published);
      return this.report(published);
    } catch (error) {
      this.outage.begins(`the outbox cannot be read: ${error instanceof Error ? error.message : String(error)}`);
      return 'failed';
    }
  }

  /** Takes or renews the lease if that is due. Locally it is timed from before the request, so it never outlasts the database's lease. */
  private async renewLease(): Promise<boolean> {
    const { clock, rows, holder } = this.parts;
    const { leaseMs, lookEveryMs } = this.options;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.renewAtMs) return this.hasLease;
    const isMine = await rows.takeLease(holder, leaseMs);
    this.leaseUntilMs = isMine ? nowMs + leaseMs : 0;
    this.renewAtMs = nowMs + (isMine ? leaseMs / 3 : lookEveryMs);
    return this.hasLease;
  }

  private async unblockKeys(): Promise<void> {
    const nowMs = this.parts.clock.monotonicMs();
    const { rows } = this.parts;
    if (nowMs >= this.offerAtMs && !this.hasBacklog) {
      await rows.offerAgain();
      this.offerAtMs = nowMs + this.options.offerEveryMs;
    }
    if (nowMs < this.unblockAtMs) return;
    await rows.unblockKeys();
    this.unblockAtMs = nowMs + this.options.unblockEveryMs;
  }

  /** Publishes one key's events in order, stopping if the broker or the lease is lost. Events after a failed one are marked `behind`. */
  private async publishChain(chain: readonly OutboxEvent[]): Promise<readonly PublishedEvent[]> {
    const published: PublishedEvent[] = [];
    for (const [at, event] of chain.entries()) {
      if (event.isBehind) return [...published, ...chain.slice(at).map(waitingBehind)];
      if (!this.hasLease) return published;
      const delivery = await this.parts.publish(event);
      published.push({ event, delivery });
      if (delivery.kind === 'failed' || delivery.kind === 'held') return [...published, ...chain.slice(at + 1).map(waitingBehind)];
      if (delivery.kind !== 'sent') return published;
    }
    return published;
  }

  private report(published: readonly PublishedEvent[]): RoundEnd {
    let problem: string | null = null;
    for (const { event, delivery } of published) {
      if (delivery.kind === 'sent') this.parts.log.sent(event);
      else if (delivery.kind === 'failed') this.parts.log.failed(event, delivery.problem);
      else if (delivery.kind === 'away') problem ??= delivery.problem;
      else if (delivery.kind === 'held' && event.attempts === 0) this.parts.log.held(event, delivery.problem);
    }
    if (problem !== null) {
      this.outage.begins(problem);
      return 'failed';
    }
    this.outage.ends();
    return 'something';
  }
}

function waitingBehind(event: OutboxEvent): PublishedEvent {
  return { event, delivery: { kind: 'behind' } };
}

export interface OutboxEvent extends OutboxMessage {
  /** Events with the same key are published in order. */
  readonly key: string | null;
  /** True if an older event with the same key has failed, or is itself blocked by a failed event. */
  readonly isBehind: boolean;
}

/** An event with the result of its publish attempt, or with `behind` if a failed event blocked it. */
export interface PublishedEvent {
  readonly event: OutboxEvent;
  readonly delivery: Delivery | { readonly kind: 'behind' };
}

const { waiting, sent, failed, behind } = messageState;

/** SQL for the database's current time, which is used because the instances' clocks may differ. */
const NOW_MS = {
  mysql: SERVER_NOW_MS,
  postgres: 'CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT)',
  sqlite: "CAST(ROUND(unixepoch('now', 'subsec') * 1000) AS INTEGER)",
} as const;

/** Index: (kind, state, seq), and (order_key, state) for the subquery. */
const READ = `SELECT seq, topic, id, payload, trace, created_at AS "createdAtMs", attempts, order_key AS "orderKey",
  EXISTS (SELECT 1 FROM outbox_message f WHERE f.order_key = m.order_key AND f.state IN (${failed}, ${behind}) AND f.seq < m.seq) AS "isBehind"
  FROM outbox_message m WHERE kind = 'event' AND state = ${waiting} ORDER BY seq LIMIT ?`;
const LAST_PUBLISHED = `SELECT broker_seq AS "brokerSeq", created_at AS "createdAtMs" FROM outbox_message
  WHERE kind = 'event' AND state = ${sent} ORDER BY seq DESC LIMIT 1`;
const MARK_SENT = `UPDATE outbox_message SET state = ${sent}, broker_seq = ?, ended_at = ? WHERE seq = ? AND state = ${waiting}`;
const MARK_FAILED = `UPDATE outbox_message SET state = ${failed}, attempts = attempts + 1, problem = ?, ended_at = ? WHERE seq = ? AND state = ${waiting}`;
/** Requeues the failed events that may be retried, which are those whose `ended_at` is NULL. */
const OFFER_AGAIN = `UPDATE outbox_message SET state = ${waiting} WHERE kind = 'event' AND state = ${failed} AND ended_at IS NULL`;
const MARK_BEHIND = `UPDATE outbox_message SET state = ${behind} WHERE seq = ? AND state = ${waiting}`;
const UNBLOCKED_KEYS = `SELECT DISTINCT order_key AS "orderKey" FROM outbox_message b WHERE kind = 'event' AND state = ${behind}
  AND NOT EXISTS (SELECT 1 FROM outbox_message f WHERE f.order_key = b.order_key AND f.state = ${failed}) LIMIT 100`;
const UNBLOCK_KEY = `UPDATE outbox_message SET state = ${waiting} WHERE order_key = ? AND state = ${behind}`;

type Row = Omit<OutboxEvent, 'key' | 'isBehind'> & { readonly orderKey: string | null; readonly isBehind: number | string };

/** Database access for the outbox's events and the publishing lease. See `TransactionRows` for why reads use local transactions. */
export class EventRows {
  constructor(
    private readonly transactions: Transactions,
    private readonly now: () => number,
  ) {}

  /** Takes or renews the lease for `leaseMs` from now, on the database's clock. Returns false if another instance holds it. */
  takeLease(holder: string, leaseMs: number): Promise<boolean> {
    const nowMs = NOW_MS[this.transactions.dialect.name];
    // A lease that expires more than twice its duration from now was written while the clock was ahead, so it counts as free.
    const isFree = `held_until < ${nowMs} OR held_until > ${nowMs} + ?`;
    const sql = `UPDATE outbox_relay SET holder = ?, held_until = ${nowMs} + ? WHERE name = 'events' AND (holder = ? OR ${isFree})`;
    return this.transactions.execute(
      async (statements) => (await changedOwnRows(statements, sql, [holder, leaseMs, holder, 2 * leaseMs])) === 1,
    );
  }

  /** Returns the last published event's stream sequence number and append time, or `null` if there is none. Index: (kind, state, seq). */
  async lastPublished(): Promise<{ readonly brokerSeq: number; readonly createdAtMs: number } | null> {
    type Row = Readonly<Record<'brokerSeq' | 'createdAtMs', number | string | null>>;
    const [row] = await this.transactions.execute((statements) => queryOwn<Row[]>(statements, LAST_PUBLISHED));
    return row === undefined ? null : { brokerSeq: Number(row.brokerSeq), createdAtMs: Number(row.createdAtMs) };
  }

  /** Lets another instance take the lease at once. */
  async releaseLease(holder: string): Promise<void> {
    const sql = "UPDATE outbox_relay SET held_until = 0 WHERE name = 'events' AND holder = ?";
    await this.transactions.execute((statements) => queryOwn(statements, sql, [holder]));
  }

  /** The oldest waiting events, in order. */
  async read(limit: number): Promise<readonly OutboxEvent[]> {
    return (await this.transactions.execute((statements) => queryOwn<Row[]>(statements, READ, [limit]))).map(eventOf);
  }

  /** Stores the outcomes of publish attempts. Events that did not reach the broker stay unchanged. Index: primary. */
  async storeOutcomes(published: readonly PublishedEvent[]): Promise<void> {
    const nowMs = this.now();
    await this.transactions.execute(async (statements) => {
      for (const { event, delivery } of published) {
        if (delivery.kind === 'sent') await queryOwn(statements, MARK_SENT, [delivery.brokerSeq ?? null, nowMs, event.seq]);
        else if (delivery.kind === 'failed' || delivery.kind === 'held')
          await queryOwn(statements, MARK_FAILED, [delivery.problem.slice(0, 1_024), delivery.kind === 'held' ? null : nowMs, event.seq]);
        else if (delivery.kind === 'behind') await queryOwn(statements, MARK_BEHIND, [event.seq]);
      }
    });
  }

  /** Requeues events that NATS denied permission to publish, in case an administrator has since granted it. Index: (kind, state, seq). */
  async offerAgain(): Promise<void> {
    await this.transactions.execute((statements) => queryOwn(statements, OFFER_AGAIN));
  }

  /** Unblocks a key's events once an operator has republished or discarded the failed event that precedes them. */
  async unblockKeys(): Promise<void> {
    const keys = await this.transactions.execute((statements) => queryOwn<{ readonly orderKey: string }[]>(statements, UNBLOCKED_KEYS));
    if (keys.length === 0) return;
    await this.transactions.execute(async (statements) => {
      for (const { orderKey } of keys) await queryOwn(statements, UNBLOCK_KEY, [orderKey]);
    });
  }
}

function eventOf({ seq, topic, id, payload, trace, createdAtMs, attempts, orderKey, isBehind }: Row): OutboxEvent {
  return {
    seq: Number(seq),
    topic,
    id,
    key: orderKey,
    payload,
    trace,
    createdAtMs: Number(createdAtMs),
    attempts: Number(attempts),
    isBehind: Number(isBehind) === 1,
  };
}
