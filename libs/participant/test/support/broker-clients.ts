/** Stand-ins for KafkaJS and amqplib, which record what the adapters do. The real clients run in test/brokers. */
import { EventEmitter } from 'node:events';
import type { OutgoingEvent } from '../../src/features/outbox/index.js';

export function anEvent(id: string | number, more: Partial<OutgoingEvent> = {}): OutgoingEvent {
  return { topic: 'placed', messageId: `shop/placed/${id}`, key: `k${id}`, body: `"${id}"`, headers: {}, ...more };
}

/** Describes how the outbox would treat a call: as `sent`, by the `retry` of a rejection, or as an `outage`. */
export function endOf(publishing: PromiseLike<unknown>): PromiseLike<string> {
  return publishing.then(
    () => 'sent',
    ({ retry, message }: Error & { readonly retry?: string }) => `${retry ?? 'outage'}: ${message}`,
  );
}

export interface KafkaRecord {
  readonly topic: string;
  readonly messages: readonly { readonly value: string }[];
}

export class FakeKafka {
  readonly producers: { readonly options: object; connects: number; disconnects: number }[] = [];
  readonly records: KafkaRecord[] = [];
  onConnect: () => unknown = () => undefined;
  onDisconnect: () => unknown = () => undefined;
  onSend: (record: KafkaRecord) => unknown = () => undefined;

  producer(options: object) {
    const state = { options, connects: 0, disconnects: 0 };
    this.producers.push(state);
    return {
      connect: async () => {
        state.connects += 1;
        await this.onConnect();
      },
      disconnect: async () => {
        state.disconnects += 1;
        await this.onDisconnect();
      },
      send: async (record: KafkaRecord) => {
        if (state.connects === 0 || state.disconnects > 0) throw new Error('The producer is disconnected');
        this.records.push(record);
        await this.onSend(record);
      },
    };
  }

  get batchSizes(): readonly number[] {
    return this.records.map(({ messages }) => messages.length);
  }
}

export interface AmqpMessage {
  readonly exchange: string;
  readonly routingKey: string;
  readonly content: string;
  readonly options: { readonly messageId?: string; readonly mandatory?: boolean };
  readonly confirm: (error: unknown) => void;
}

export class FakeChannel extends EventEmitter {
  readonly assertQueue = jest.fn(async (_queue: string, _options: unknown) => undefined);
  readonly assertExchange = jest.fn(async (_exchange: string, _type: string, _options: unknown) => undefined);

  constructor(private readonly rabbit: FakeRabbit) {
    super();
  }

  publish(exchange: string, routingKey: string, content: Buffer, options: object, confirm: AmqpMessage['confirm']): void {
    const message = { exchange, routingKey, content: content.toString(), options, confirm };
    this.rabbit.messages.push(message);
    this.rabbit.onPublish(message, this);
  }

  /** Closes the channel as RabbitMQ does: the reason comes first, and then every unconfirmed message fails without it. */
  fail(reason: string): void {
    this.emit('error', new Error(reason));
    for (const { confirm } of this.rabbit.messages) confirm(new Error('channel closed'));
    this.emit('close');
  }
}

export class FakeRabbit {
  readonly channels: FakeChannel[] = [];
  readonly messages: AmqpMessage[] = [];
  onOpen: (channel: FakeChannel) => unknown = () => undefined;
  /** Routes everything but the key `unbound`. */
  onPublish = ({ routingKey, options, confirm }: AmqpMessage, channel: FakeChannel): void => {
    if (routingKey === 'unbound' && options.mandatory) channel.emit('return', { properties: options });
    setImmediate(confirm, null);
  };

  async createConfirmChannel(): Promise<FakeChannel> {
    const channel = new FakeChannel(this);
    await this.onOpen(channel);
    this.channels.push(channel);
    return channel;
  }
}
