/** `compact.mjs TOPIC KEY` waits until Kafka has compacted the messages of a key into one. */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import kafkajs from 'kafkajs';

const [topic, key] = process.argv.slice(2);
const kafka = new kafkajs.Kafka({ brokers: [new URL(process.env.BROKER_URL).host], logLevel: kafkajs.logLevel.NOTHING });
const [admin, producer] = [kafka.admin(), kafka.producer()];
await Promise.all([admin.connect(), producer.connect()]);

/** Kafka compacts only closed segments, and closes one when the next message arrives. That message also marks the end for the reader. */
async function countMessages() {
  const marker = randomUUID();
  const { partition } = (await admin.fetchTopicOffsets(topic)).find(({ high }) => high !== '0');
  await producer.send({ topic, messages: [{ partition, key: 'marker', value: marker }] });
  const consumer = kafka.consumer({ groupId: marker, maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topic, fromBeginning: true });
  const seen = [];
  await consumer.run({ eachMessage: async ({ message }) => seen.push(String(message.key) === key ? key : String(message.value)) });
  while (!seen.includes(marker)) await pause(100);
  await consumer.disconnect();
  return seen.filter((one) => one === key).length;
}

while ((await countMessages()) > 1) await pause(1000);
process.exit(0);
