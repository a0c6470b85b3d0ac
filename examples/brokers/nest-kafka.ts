/**
 * The recipe for a consumer of Kafka in Nest 11.1 to 12.x, with KafkaJS 2.2 or a later 2.x. Add `KafkaEvents` to the controllers of a
 * module, and pass the result of `kafkaMicroservice` to `app.connectMicroservice`.
 * Await `app.startAllMicroservices()` before `app.listen()` or `app.init()`.
 */
import { Controller } from '@nestjs/common';
import { type CustomStrategy, EventPattern, Payload, ServerKafka } from '@nestjs/microservices';
import type { Consumer } from '@nestjs/microservices/external/kafka.interface.js';
import { Inbox } from 'assent/participant/nest';
import { requireVersionOf } from './versions.mjs';

@Controller()
export class KafkaEvents {
  constructor(private readonly inbox: Inbox) {}

  /** Nest commits the offset when the promise resolves, so no exception filter may swallow its error. */
  @EventPattern(process.env.TOPIC ?? 'account.changed')
  receive(@Payload() body: unknown) {
    return this.inbox.receive(body);
  }
}

/** Nest reports the status `crashed` even if KafkaJS restarts the consumer, and does nothing if KafkaJS gives up. */
class RestartingKafka extends ServerKafka {
  override async bindEvents(consumer: Consumer): Promise<void> {
    const runUnlessClosed = () => void this.consumer?.run({ ...this.options.run, eachMessage: this.getMessageHandler() });
    consumer.on(consumer.events.CRASH, ({ payload: { error, restart } }) => {
      if (/compression not implemented/.test(error.message)) {
        console.error(`${error.message}: KafkaJS reads only gzip. Add the codec to its CompressionCodecs.`);
        process.exit(1);
      }
      if (!restart) setTimeout(runUnlessClosed, 5000);
    });
    await super.bindEvents(consumer);
  }
}

export function kafkaMicroservice(brokers: string[], groupId: string): CustomStrategy {
  requireVersionOf('@nestjs/microservices');
  requireVersionOf('kafkajs');
  const strategy = new RestartingKafka({
    client: { brokers },
    consumer: { groupId, allowAutoTopicCreation: false, maxWaitTimeInMs: 500 },
    postfixId: '',
    subscribe: { fromBeginning: true },
    run: { partitionsConsumedConcurrently: 8 },
    // Nest would decode every message as text, which destroys a binary one before it becomes a dead letter.
    parser: { keepBinary: true },
  });
  return { strategy };
}
