/**
 * Processes one event that the broker has delivered to a consumer, by inserting its inbox row and running the handler in one local
 * transaction. If that fails, the event is redelivered or becomes a dead letter. This code does not depend on NATS.
 */

import { errorOf, isErrorOf, runInContext } from '@assent/context';
import { bothNames, type LocalTransaction, TransactionLostError, type Transactions } from '../../core/local/index.js';
import type { ServiceEvent } from '../outbox/index.js';
import { matches, type OutcomeHandler } from './handler.js';
import type { DeadLetters, InboxRows } from './inbox.js';
import type { DeliveryEnd, DeliveryMetrics } from './metrics.js';
import { retryDelayMs } from './options.js';
import { type AnyEvent, idOf, isServiceEvent, readEvent } from './read-event.js';

/** One message as delivered by a broker. */
export interface EventDelivery {
  readonly subject: string;
  readonly body: string;
  /** Counts deliveries of this message to this consumer; 1 is the first. */
  readonly attempt: number;
  /** The time at which the broker stored the message, on the broker's clock. Defaults to the current time. */
  readonly publishedAtMs?: number;
  /** The message's position, as `stream:sequence:milliseconds`. It serves as the dead letter id if the message is not a valid event. */
  readonly streamPosition: string;
}

/** The response to the broker. `done` and `dead_letter` acknowledge the event, and `again` requests redelivery after `delayMs`. */
export type DeliveryVerdict =
  | { readonly kind: 'done' }
  | { readonly kind: 'dead_letter'; readonly cause: string }
  | { readonly kind: 'again'; readonly delayMs: number; readonly cause: string };

/** Whether the handler ran. It is skipped if it has already handled this event (`repeated`) or a newer one (`stale`). */
export type Handling = 'handled' | 'repeated' | 'stale';

const DONE: DeliveryVerdict = { kind: 'done' };

export class OutcomeProcessor {
  constructor(
    private readonly transactions: Transactions,
    private readonly inbox: InboxRows,
    private readonly letters: DeadLetters,
    private readonly metrics: Pick<DeliveryMetrics, 'ended' | 'handledAfter'>,
    private readonly now: () => number,
    /** Called when a publisher's sequence numbers restart from a lower value. */
    private readonly onRestart: (consumer: string, event: ServiceEvent) => void = () => undefined,
  ) {}

  /** Processes one delivery, and returns only after the COMMIT or ROLLBACK has completed. Never throws. */
  async process(handler: OutcomeHandler, delivery: EventDelivery): Promise<DeliveryVerdict> {
    const { verdict, end } = await this.work(handler, delivery);
    this.metrics.ended(handler.consumer, end, delivery.attempt);
    return verdict;
  }

  private async work(
    handler: OutcomeHandler,
    delivery: EventDelivery,
  ): Promise<{ readonly verdict: DeliveryVerdict; readonly end: DeliveryEnd }> {
    const read = readEvent(delivery.body);
    if ('problem' in read) return this.storeDeadLetter(handler, delivery, delivery.streamPosition, read.problem);
    const { event } = read;
    if (!matches(handler, event)) return { verdict: DONE, end: 'unwanted' };
    try {
      const end = await this.transactions.inTransaction(async (transaction) => ({
        end: 'commit',
        value: await this.handle(transaction, handler, event, delivery),
      }));
      // A service that does not use this library may publish events without a timestamp.
      if (end === 'handled' && Number.isFinite(event.atMs)) this.metrics.handledAfter(handler.consumer, this.now() - event.atMs);
      return { verdict: DONE, end };
    } catch (error) {
      const cause = causeOf(error);
      // The handler called a procedure that committed the inbox row, so a redelivery would be dropped as a duplicate.
      const isHalfDone = isErrorOf(TransactionLostError, error);
      if (isHalfDone || delivery.attempt >= handler.retry.attempts) return this.storeDeadLetter(handler, delivery, idOf(event), cause);
      return { verdict: { kind: 'again', delayMs: retryDelayMs(handler.retry, delivery.attempt), cause }, end: 'failed' };
    }
  }

  /** Inserts the inbox row and runs the handler, in the caller's local transaction. Throws the handler's error. */
  async handle(
    transaction: LocalTransaction,
    handler: OutcomeHandler,
    event: AnyEvent,
    { attempt, publishedAtMs = this.now() }: Pick<EventDelivery, 'attempt' | 'publishedAtMs'>,
  ): Promise<Handling> {
    const { consumer } = handler;
    const { statements } = transaction;
    if (!(await this.inbox.enter(statements, consumer, event, publishedAtMs))) return 'repeated';
    if (handler.takes === 'newest') {
      const place = await this.inbox.advance(statements, consumer, event, publishedAtMs);
      if (place === 'stale') return 'stale';
      if (place === 'restarted' && isServiceEvent(event)) this.onRestart(consumer, event);
    }
    const gid = isServiceEvent(event) ? undefined : event.gid;
    // The client library and the outbox use this context to continue the trace.
    const carried = { gid, traceparent: event.trace, role: 'observer' as const };
    await transaction.work((tx) =>
      runInContext(carried, async () => {
        await this.transactions.dialect.beforeHandler?.(tx, { kind: 'event', consumer, payload: event });
        return handler.handle(event, { ...bothNames(tx), consumer, attempt });
      }),
    );
    return 'handled';
  }

  /** Stores a dead letter. If that fails, for example because the database is unavailable, the event is redelivered. */
  private async storeDeadLetter(
    handler: OutcomeHandler,
    delivery: EventDelivery,
    id: string,
    cause: string,
  ): Promise<{ readonly verdict: DeliveryVerdict; readonly end: DeliveryEnd }> {
    const { consumer } = handler;
    const { subject, body, attempt: attempts } = delivery;
    try {
      await this.transactions.execute((statements) =>
        this.letters.store(statements, { consumer, id, subject, body, attempts, cause, failedAtMs: this.now() }),
      );
      return { verdict: { kind: 'dead_letter', cause }, end: 'dead_letter' };
    } catch (error) {
      const both = `${cause}; the dead letter could not be stored: ${causeOf(error)}`;
      return { verdict: { kind: 'again', delayMs: handler.retry.maxIntervalMs, cause: both }, end: 'failed' };
    }
  }
}

/** The error's name and message, without a stack. */
export function causeOf(error: unknown): string {
  const { name, message } = errorOf(error);
  return `${name}: ${message}`;
}
