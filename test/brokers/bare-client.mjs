/** The broker's own client, with the acknowledgements that the outbox uses. */
import amqplib from 'amqplib';
import kafkajs from 'kafkajs';

const url = new URL(process.env.BROKER_URL);

/**
 * Creates the topic or the queue, with the given settings. `send` takes a list of `{ key, body }`, and resolves when the broker has stored
 * them.
 */
export const openBareClient = url.protocol === 'kafka:' ? openKafka : openRabbitMq;

async function openKafka(topic, settings = {}) {
  const kafka = new kafkajs.Kafka({ brokers: [url.host], logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 10 } });
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  await Promise.all([admin.connect(), producer.connect()]);
  const configEntries = Object.entries(settings).map(([name, value]) => ({ name, value }));
  await admin.createTopics({ topics: [{ topic, numPartitions: 4, configEntries }], waitForLeaders: false, timeout: 60_000 });
  return {
    send: (events) => producer.send({ topic, acks: -1, messages: events.map(({ key, body, headers }) => ({ key, value: body, headers })) }),
    empty: async () => undefined,
  };
}

async function openRabbitMq(topic, settings = { 'x-single-active-consumer': true }) {
  const channel = await (await amqplib.connect(url.href, { noDelay: true })).createConfirmChannel();
  const { queue } = await channel.assertQueue(`statements.${topic}`, { durable: true, arguments: settings });
  await channel.assertExchange('events', 'topic', { durable: true });
  await channel.bindQueue(queue, 'events', topic);
  const send = ({ body, headers }) =>
    new Promise((resolve, reject) => {
      const options = { persistent: true, mandatory: true, headers };
      channel.publish('events', topic, Buffer.from(body), options, (error) => (error ? reject(error) : resolve()));
    });
  return { send: (events) => Promise.all(events.map(send)), empty: () => channel.purgeQueue(queue), take: () => channel.get(queue) };
}
