/**
 * Dead letters are events whose handler has failed too often. `DeadLetterService` lists, replays and discards them.
 */
import type { Transactions } from '../../core/local/index.js';
import { matches, type OutcomeHandler } from './handler.js';
import type { DeadLetter, DeadLetterKey, DeadLetterState, DeadLetters, InboxRows } from './inbox.js';
import { causeOf, type Handling, type OutcomeProcessor } from './processor.js';
import { readEvent } from './read-event.js';

/** The result of a replay. `refused` means that the dead letter could not be replayed, so its handler did not run. */
export type Replay =
  | { readonly kind: Handling }
  | { readonly kind: 'failed'; readonly cause: string }
  | { readonly kind: 'refused'; readonly code: 'not_waiting' | 'no_handler' | 'no_event'; readonly detail: string };

export interface ReplayReport {
  readonly replayed: number;
  readonly failed: number;
  /** True if more dead letters may remain, because one call replays at most 1,000. */
  readonly more: boolean;
}

interface LetterPage {
  readonly letters: readonly DeadLetter[];
  /** The cursor for the next page, or `null` on the last page. */
  readonly next: DeadLetterKey | null;
}

interface DeadLetterServiceParts {
  readonly transactions: Transactions;
  readonly inbox: InboxRows;
  readonly letters: DeadLetters;
  readonly processor: OutcomeProcessor;
  readonly handlers: () => readonly OutcomeHandler[];
  /** The consumer names under which this service stores the messages that belong to no handler. */
  readonly unhandled?: readonly string[];
  readonly now: () => number;
}

/** The maximum number of dead letters that one call to `replayAll` replays. */
const MAX_AT_ONCE = 1_000;

/**
 * Replays and discards dead letters, which are the events that a handler failed to process.
 *
 * @example
 * ```ts
 * const report = await deadLetters.replayAll('order-progress');
 * ```
 */
export class DeadLetterService {
  constructor(private readonly parts: DeadLetterServiceParts) {}

  async list(state: DeadLetterState, consumer: string | undefined, after: DeadLetterKey, limit: number): Promise<LetterPage> {
    const letters = await this.parts.letters.list(state, { consumer, after, limit });
    const last = letters.at(-1);
    return { letters, next: last !== undefined && letters.length === limit ? { consumer: last.consumer, id: last.id } : null };
  }

  find(key: DeadLetterKey): Promise<DeadLetter | null> {
    return this.parts.letters.find(key);
  }

  /** Runs the handler for a dead letter again. Returns `null` if the dead letter does not exist. */
  async replay(key: DeadLetterKey): Promise<Replay | null> {
    const letter = await this.find(key);
    if (letter === null) return null;
    const handlers = this.parts.handlers();
    const handler =
      handlers.find(({ consumer }) => consumer === key.consumer) ?? handlers.find(({ name }) => name.continues(key.consumer, ''));
    const isUnhandled = this.parts.unhandled?.includes(key.consumer) === true;
    if (handler === undefined && !isUnhandled)
      return refused('no_handler', `This service has no consumer "${key.consumer}". Discard the dead letter.`);
    const read = readEvent(letter.body);
    if ('problem' in read) return refused('no_event', `The dead letter cannot be handled, because ${read.problem}. Discard it.`);
    const chosen = handler === undefined ? handlers.filter((one) => matches(one, read.event)) : [handler];
    if (chosen.length === 0)
      return refused('no_handler', `No handler subscribes to "${letter.subject}". Deploy one, or discard the dead letter.`);
    const { transactions, letters, processor, now } = this.parts;
    try {
      return await transactions.inTransaction<Replay>(async (transaction) => {
        const present = await letters.lock(transaction.statements, key);
        if (present?.state !== 'waiting') return { end: 'commit', value: notWaiting(present) };
        let kind: Handling = 'repeated';
        for (const one of chosen) {
          // The attempt 0 tells the handler that this is a replay.
          const handling = await processor.handle(transaction, one, read.event, { attempt: 0 });
          if (kind !== 'handled') kind = handling;
        }
        await letters.end(transaction.statements, key, 'replayed', kind, now());
        return { end: 'commit', value: { kind } };
      });
    } catch (error) {
      const cause = causeOf(error);
      await transactions.execute((statements) =>
        letters.store(statements, { ...letter, attempts: letter.attempts + 1, cause, failedAtMs: now() }),
      );
      return { kind: 'failed', cause };
    }
  }

  /**
   * Replays up to 1,000 dead letters, oldest failure first, so that the events of a transaction stay in order. If one fails, the others are
   * still replayed.
   */
  async replayAll(consumer: string | undefined): Promise<ReplayReport> {
    const waiting = await this.parts.letters.waitingKeys(consumer, MAX_AT_ONCE);
    let replayed = 0;
    for (const key of waiting) {
      const { kind } = (await this.replay(key)) ?? { kind: 'refused' };
      if (kind !== 'failed' && kind !== 'refused') replayed += 1;
    }
    return { replayed, failed: waiting.length - replayed, more: waiting.length === MAX_AT_ONCE };
  }

  /** Discards a dead letter without handling it, and records the reason. Returns `null` if the dead letter does not exist. */
  async discard(key: DeadLetterKey, reason: string): Promise<Replay | { readonly kind: 'discarded' } | null> {
    const { transactions, letters, inbox, now } = this.parts;
    return transactions.execute(async (statements) => {
      const letter = await letters.lock(statements, key);
      if (letter === null) return null;
      if (letter.state !== 'waiting') return notWaiting(letter);
      const read = readEvent(letter.body);
      if ('event' in read) await inbox.enter(statements, key.consumer, read.event, letter.failedAtMs);
      await letters.end(statements, key, 'discarded', reason, now());
      return { kind: 'discarded' as const };
    });
  }
}

function refused(code: 'not_waiting' | 'no_handler' | 'no_event', detail: string): Replay {
  return { kind: 'refused', code, detail };
}

function notWaiting(letter: DeadLetter | null): Replay {
  return refused('not_waiting', `The dead letter is already ${letter?.state ?? 'deleted'}.`);
}
