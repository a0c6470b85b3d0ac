/** The recipe for Kafka, with KafkaJS. */
import { publishToKafka } from 'assent/participant/standalone';
import { Kafka } from 'kafkajs';

const kafka = new Kafka({ brokers: [new URL(process.env.BROKER_URL).host] });

export async function openPublisher() {
  return publishToKafka(kafka);
}

export async function consume(inbox, groupId, topic) {
  const consumer = kafka.consumer({ groupId, allowAutoTopicCreation: false, maxWaitTimeInMs: 500 });
  // After some errors, KafkaJS stops consuming without ending the process.
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || process.exit(1));
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ partitionsConsumedConcurrently: 8, eachMessage: ({ message }) => inbox.receive(message.value) });
}
