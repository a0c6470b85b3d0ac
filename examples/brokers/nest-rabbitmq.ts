/**
 * The recipe for a consumer of RabbitMQ in Nest 11.1 to 12.x, with amqp-connection-manager 5 and amqplib 0.10 to 2.x. Add `RabbitMqEvents`
 * to the controllers of a module, and pass the result of `rabbitMqMicroservice` to `app.connectMicroservice`.
 * Await `app.startAllMicroservices()` before `app.listen()` or `app.init()`, so that the queue is bound before the consumer's first start.
 */
import { Controller } from '@nestjs/common';
import { Ctx, EventPattern, RmqContext, type RmqOptions, Transport } from '@nestjs/microservices';
import { Inbox } from 'assent/participant/nest';
import { requireVersionOf } from './versions.mjs';

@Controller()
export class RabbitMqEvents {
  constructor(private readonly inbox: Inbox) {}

  /** Keep asynchronous guards, pipes and interceptors off this method, because they can change the order of the calls. */
  @EventPattern<string>('event')
  receive(@Ctx() context: RmqContext) {
    const channel = context.getChannelRef() as Record<'ack' | 'nack', (message: unknown) => void>;
    const message = context.getMessage();
    const settled = this.inbox.receive(message.content).then(
      () => channel.ack(message),
      () => channel.nack(message),
    );
    // If the channel has closed, RabbitMQ delivers the message again.
    return settled.catch(() => undefined);
  }
}

export function rabbitMqMicroservice(urls: string[], queue: string, routingKey: string): RmqOptions {
  requireVersionOf('@nestjs/microservices');
  // The default delivery limit drops events during a short outage of the database, and without a limit returned events are reordered.
  const settings = { 'x-queue-type': 'quorum', 'x-single-active-consumer': true, 'x-delivery-limit': 1_000_000_000 };
  return {
    transport: Transport.RMQ,
    options: {
      urls,
      queue,
      queueOptions: { durable: true, arguments: settings },
      exchange: 'events',
      routingKey,
      // Otherwise, a crash loses the messages in progress.
      noAck: false,
      prefetchCount: 100,
      // Nest drops a message that matches no pattern, so all of them get the same one.
      deserializer: { deserialize: (data: unknown) => ({ pattern: 'event', data }) },
    },
  };
}
