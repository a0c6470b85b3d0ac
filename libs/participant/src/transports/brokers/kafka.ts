/** Publishes the outbox's events through a producer of KafkaJS (docs/brokers.md#kafka). */

import { errorOf } from '@assent/context';
import { Batcher } from '@assent/runtime/tasks';
import { EventRejectedError, type OutgoingEvent, type Publish } from '../../features/outbox/index.js';

export interface KafkaProducer {
  connect(): Promise<void>;
  disconnect(): Promise<void>;
  send(record: {
    topic: string;
    acks: number;
    messages: { key: string | null; value: string; headers: Record<string, string> }[];
  }): Promise<unknown>;
}

const ALL_REPLICAS = -1;
/** One round of the relay. */
const BATCH_EVENTS = 256;
/** A service may put ids into its topics, so their batchers are dropped when there are this many. */
const MAX_TOPICS = 1_000;

/** The errors of Kafka's protocol that concern one event or topic, and whether an administrator can remove their cause. */
const REJECTIONS = new Map<unknown, EventRejectedError['retry']>([
  ['MESSAGE_TOO_LARGE', 'never'],
  ['RECORD_LIST_TOO_LARGE', 'never'],
  ['INVALID_RECORD', 'never'],
  ['INVALID_TOPIC_EXCEPTION', 'never'],
  ['UNKNOWN_TOPIC_OR_PARTITION', 'later'],
  ['TOPIC_AUTHORIZATION_FAILED', 'later'],
]);

/**
 * Returns a `publish` function that sends each event to the Kafka topic of the same name, and waits for all in-sync replicas. It connects
 * the producer for the first event, and disconnects it when the outbox stops.
 *
 * @example
 * ```ts
 * const options = { publish: publishToKafka(kafka.producer({ allowAutoTopicCreation: false })) };
 * ```
 */
export function publishToKafka(producer: KafkaProducer): Publish {
  let connecting: Promise<void> | null = null;
  const batchers = new Map<string, Batcher<OutgoingEvent, Error | undefined>>();
  const send = async (topic: string, events: readonly OutgoingEvent[]) => {
    const messages = events.map(({ key, body, headers }) => ({ key, value: body, headers }));
    try {
      await producer.send({ topic, acks: ALL_REPLICAS, messages });
      return [];
    } catch (error) {
      const rejection = rejectionIn(error);
      // Kafka rejects a batch as a whole. After a throw, the batcher sends its events singly, so that only the bad one fails.
      if (rejection?.retry === 'never') throw rejection;
      return events.map(() => rejection ?? errorOf(error));
    }
  };
  const publish = async (event: OutgoingEvent) => {
    connecting ??= producer.connect().catch((error: unknown) => {
      connecting = null;
      throw error;
    });
    await connecting;
    const { topic } = event;
    if (batchers.size >= MAX_TOPICS) batchers.clear();
    const batcher = batchers.get(topic) ?? new Batcher<OutgoingEvent, Error | undefined>((events) => send(topic, events), BATCH_EVENTS);
    batchers.set(topic, batcher);
    const failure = await batcher.add(event);
    if (failure !== undefined) throw failure;
  };
  return Object.assign(publish, { close: async () => connecting?.then(() => producer.disconnect()) });
}

/** KafkaJS wraps the protocol's error when it has given up retrying. */
function rejectionIn(error: unknown, depth = 0): EventRejectedError | null {
  const { type, message, cause } = (error ?? {}) as { type?: string; message?: string; cause?: unknown };
  const retry = REJECTIONS.get(type);
  if (retry !== undefined) return new EventRejectedError(`${type}: ${message}`, { retry, cause: error });
  return cause === undefined || depth > 4 ? null : rejectionIn(cause, depth + 1);
}
