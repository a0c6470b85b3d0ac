/** Publishes the outbox's events on a confirm channel of amqplib (docs/brokers.md#rabbitmq). */

import { errorOf } from '@assent/context';
import { checkOptions, required, textLike } from '@assent/protocol';
import { EventRejectedError, type OutgoingEvent, type Publish } from '../../features/outbox/index.js';

export interface ConfirmChannel {
  publish(exchange: string, routingKey: string, content: Buffer, options: object, confirmed: (error: unknown) => void): unknown;
  on(event: 'return', listener: (message: { properties: { messageId?: unknown } }) => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'close', listener: () => void): unknown;
}

export interface RabbitMqConnection<Channel = ConfirmChannel> {
  createConfirmChannel(): PromiseLike<Channel>;
}

/**
 * Returns a `publish` function that sends persistent messages to an exchange, with the topic as the routing key, and waits for RabbitMQ's
 * confirmation. An event that no queue receives stays in the outbox. The connection must reconnect by itself.
 *
 * @example
 * ```ts
 * const options = { publish: publishToRabbitMq(rabbit, { exchange: 'events' }) };
 * ```
 */
export function publishToRabbitMq(connection: RabbitMqConnection, options: { readonly exchange: string }): Publish {
  checkOptions('publishToRabbitMq', { ...options }, { exchange: required(textLike(/^.{0,255}$/, 'the name of an exchange')) });
  let opening: Promise<ConfirmedSender> | null = null;
  const forget = () => {
    opening = null;
  };
  const open = async () => {
    const channel = await connection.createConfirmChannel();
    channel.on('close', forget);
    return new ConfirmedSender(channel, options.exchange);
  };
  return async (event) => {
    opening ??= open().catch((error: unknown) => {
      forget();
      throw error;
    });
    await (await opening).send(event);
  };
}

class ConfirmedSender {
  private readonly unconfirmed = new Set<{ readonly messageId: string; isReturned: boolean }>();
  /** The reason why RabbitMQ has closed the channel. */
  private failure: Error | null = null;

  constructor(
    private readonly channel: ConfirmChannel,
    private readonly exchange: string,
  ) {
    channel.on('error', (error) => {
      this.failure = error;
    });
    // RabbitMQ returns a message that no queue receives, and then confirms it all the same.
    channel.on('return', ({ properties }) => {
      for (const message of this.unconfirmed) if (message.messageId === properties.messageId) message.isReturned = true;
    });
  }

  async send({ topic, messageId: fullId, body, headers }: OutgoingEvent): Promise<void> {
    const { channel, exchange } = this;
    // The property has at most 255 bytes.
    const messageId = fullId.slice(-255);
    const content = Buffer.from(body);
    const options = { persistent: true, mandatory: true, contentType: 'application/json', messageId, headers };
    const message = { messageId, isReturned: false };
    this.unconfirmed.add(message);
    const error = await new Promise((resolve) => channel.publish(exchange, topic, content, options, resolve)).catch(errorOf);
    this.unconfirmed.delete(message);
    if (error !== null && error !== undefined) throw this.explain(errorOf(error), topic, content.length);
    if (message.isReturned)
      throw new EventRejectedError(`No queue receives "${topic}" from the exchange "${exchange}"`, { retry: 'later' });
  }

  /** One bad message closes the channel and fails all unconfirmed ones. Only the text of the error says which one it was. */
  private explain(error: Error, topic: string, bytes: number): Error {
    const cause = this.failure ?? error;
    const limit = /larger than (?:configured )?max size (\d+)/.exec(cause.message)?.[1];
    if (limit !== undefined && bytes > Number(limit))
      return new EventRejectedError(`The message has ${bytes} bytes, but RabbitMQ accepts at most ${limit}`, { cause });
    return cause.message.includes(`access to topic '${topic}'`) ? new EventRejectedError(cause.message, { retry: 'later', cause }) : cause;
  }
}
