/** The recipe for Kafka, with KafkaJS 2.2 or a later 2.x. */
import { publishToKafka } from 'assent/participant/standalone';
import { Kafka } from 'kafkajs';
import { requireVersionOf } from './versions.mjs';

requireVersionOf('kafkajs');

const kafka = new Kafka({ brokers: [new URL(process.env.BROKER_URL).host] });

export async function openPublisher() {
  return publishToKafka(kafka);
}

export async function consume(inbox, groupId, topic) {
  const consumer = kafka.consumer({ groupId, allowAutoTopicCreation: false, maxWaitTimeInMs: 500 });
  const run = () => consumer.run({ partitionsConsumedConcurrently: 8, eachMessage: ({ message }) => inbox.receive(message.value) });
  consumer.on(consumer.events.CRASH, ({ payload: { error, restart } }) => {
    if (/compression not implemented/.test(error.message)) {
      console.error(`${error.message}: KafkaJS reads only gzip. Add the codec to its CompressionCodecs.`);
      process.exit(1);
    }
    // KafkaJS gives up after some errors of a restarting broker, and its process would live on without consuming.
    if (!restart) setTimeout(run, 5000);
  });
  await consumer.subscribe({ topic, fromBeginning: true });
  await run();
}
