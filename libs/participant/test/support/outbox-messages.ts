/** Starts and signals as the relay reads them, and the outbox's tables without a relay. */

import { noFailpoints } from '@assent/protocol';
import type { EntityManager } from 'typeorm';
import { CommitListener } from '../../src/databases/typeorm/commit-listener.js';
import { EventRows } from '../../src/features/outbox/event-rows.js';
import { SqlAppender } from '../../src/features/outbox/index.js';
import { MessageRows } from '../../src/features/outbox/message-rows.js';
import { Outbox } from '../../src/features/outbox/outbox.js';
import { type SignalAddress, signalPrefixOf } from '../../src/features/outbox/signal-messages.js';
import type { StartDelivery, StartMessage } from '../../src/features/outbox/start-message.js';
import { TransactionRows } from '../../src/features/outbox/transaction-relay.js';
import { LocalTransactions } from '../../src/index.js';
import { type EventStage, PLACED } from './event-stage.js';

export const SENT: StartDelivery = { kind: 'sent' };
export const BY_KEY = { saga: 'order.checkout', key: 'o1' };

export const notSent = (kind: Exclude<StartDelivery['kind'], 'sent'>, problem: string = kind): StartDelivery => ({ kind, problem });

/** The numbers from 1 to `length`. */
export const upTo = (length: number) => Array.from({ length }, (_, at) => at + 1);

export function aStart(seq: number, fields: Partial<StartMessage> = {}): StartMessage {
  const unsent = { createdAtMs: 0, attempts: 0, lockKey: null, answer: null };
  return { seq, topic: 'transaction', id: `g${seq}`, payload: '{}', trace: null, ...unsent, ...fields };
}

export function aSignal(seq: number, target: SignalAddress = 'g1', name = 'add', recipient?: string): StartMessage {
  return aStart(seq, { id: signalPrefixOf(target) + seq, payload: JSON.stringify({ signal: { target, name, payload: {} }, recipient }) });
}

export const built = (gid: string, fields: object = {}) => ({ request: () => ({ gid, ...fields }) });

export function outboxTables(stage: EventStage, options: Partial<ConstructorParameters<typeof Outbox<EntityManager>>[0]> = {}) {
  const transactions = LocalTransactions.of(stage.dataSource);
  const now = () => stage.nowMs;
  const commits = new CommitListener(() => undefined);
  const parts = {
    appender: new SqlAppender(transactions.dialect, { now }),
    commits,
    now,
    hasCoordinator: true,
    hasEvents: true,
    failpoints: noFailpoints,
  };
  const outbox = new Outbox({ ...parts, ...options });
  const starts = new TransactionRows(transactions, now);
  const events = new EventRows(transactions, now);
  const waiting = () => starts.waiting(0, 0, 2_000);
  return {
    transactions,
    commits,
    outbox,
    starts,
    events,
    waiting,
    messages: new MessageRows(transactions, now),
    begin: (gid: string, fields: object = {}) => transactions.run((tx) => outbox.begin(tx, built(gid, fields))),
    signal: (target: SignalAddress) => transactions.run((tx) => outbox.signal(tx, target, 'add')),
    publish: (id: string, key?: string) => transactions.run((tx) => outbox.publish(tx, PLACED, {}, { id, key })),
    /** Stores this outcome for every waiting message. */
    async settle(delivery: StartDelivery) {
      await starts.storeOutcomes((await waiting()).map((message) => ({ message, delivery })));
      await events.storeOutcomes((await events.read(2_000)).map((event) => ({ event, delivery })));
    },
  };
}
