/** Publishes the outbox's events through KafkaJS (docs/brokers.md#kafka). */

import { errorOf } from '@assent/context';
import { OptionError } from '@assent/protocol';
import { Batcher } from '@assent/runtime/tasks';
import { EventRejectedError, type OutgoingEvent, type Publish } from '../../features/outbox/index.js';

export interface KafkaClient {
  producer(options: object): KafkaProducer;
}

interface KafkaProducer {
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
/** A service may put ids into its topics, so the least recently used producer is closed when there are this many. */
const MAX_TOPICS = 2 * BATCH_EVENTS;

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
 * Only the outbox retries. When KafkaJS retries a batch, it skips the brokers that have answered, so it would report success without
 * sending the events of a partition whose leader has moved to one of them. Its idempotent mode requires those retries.
 */
const NO_RETRIES = { retry: { retries: 0 }, idempotent: false };

/**
 * Returns a `publish` function that sends each event to the Kafka topic of the same name, and waits for all in-sync replicas. It creates
 * its producers from the `Kafka` object of KafkaJS with the given options, and disconnects them when the outbox stops.
 *
 * @example
 * ```ts
 * const options = { publish: publishToKafka(kafka) };
 * ```
 */
export function publishToKafka(kafka: KafkaClient, producerOptions: object = {}): Publish {
  if (typeof kafka?.producer !== 'function') throw new OptionError('publishToKafka: pass the Kafka object of KafkaJS, and not a producer');
  const options = { allowAutoTopicCreation: false, ...producerOptions, ...NO_RETRIES };
  const senders = new Map<string, TopicSender>();
  const publish = (event: OutgoingEvent) => {
    const { topic } = event;
    const sender = senders.get(topic) ?? new TopicSender(topic, kafka.producer(options));
    senders.delete(topic);
    senders.set(topic, sender);
    const [oldest = sender] = senders.values();
    if (senders.size > MAX_TOPICS && senders.delete(oldest.topic)) void oldest.close();
    return sender.send(event);
  };
  const close = async () => {
    await Promise.all([...senders.values()].map((sender) => sender.close()));
  };
  return Object.assign(publish, { close });
}

/** Each topic has its own producer, because one missing topic makes every metadata request of a producer fail. */
class TopicSender {
  private readonly batcher = new Batcher((events: readonly OutgoingEvent[]) => this.sendBatch(events), BATCH_EVENTS);
  private connecting: Promise<void> | null = null;
  private hasSent = false;

  constructor(
    readonly topic: string,
    private readonly producer: KafkaProducer,
  ) {}

  async send(event: OutgoingEvent): Promise<void> {
    const failure = await this.batcher.add(event);
    if (failure !== undefined) throw failure;
  }

  async close(): Promise<void> {
    await this.connecting?.then(() => this.producer.disconnect()).catch(() => undefined);
  }

  private async sendBatch(events: readonly OutgoingEvent[]): Promise<readonly (Error | undefined)[]> {
    const { topic, producer } = this;
    this.connecting ??= producer.connect().catch((error: unknown) => {
      this.connecting = null;
      throw error;
    });
    try {
      await this.connecting;
      await producer.send({ topic, acks: ALL_REPLICAS, messages: events.map(({ key, body, headers }) => ({ key, value: body, headers })) });
      this.hasSent = true;
      return [];
    } catch (error) {
      const rejection = rejectionIn(error);
      // Kafka rejects a batch as a whole. After a throw, the batcher sends its events singly, so that only the bad one fails.
      if (rejection?.retry === 'never') throw rejection;
      // A broker that is starting may not know a topic yet, which should not cost a minute.
      return events.map(() => (this.hasSent ? null : rejection) ?? errorOf(error));
    }
  }
}

/** KafkaJS wraps the protocol's error when it has given up retrying. */
function rejectionIn(error: unknown, depth = 0): EventRejectedError | null {
  const { type, message, cause } = (error ?? {}) as { type?: string; message?: string; cause?: unknown };
  const retry = REJECTIONS.get(type);
  if (retry !== undefined) return new EventRejectedError(`${type}: ${message}`, { retry, cause: error });
  return cause === undefined || depth > 4 ? null : rejectionIn(cause, depth + 1);
}
