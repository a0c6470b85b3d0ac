/** `other-queue.mjs TOPIC` replaces the consumer's queue with another service's, so that RabbitMQ accepts events that the consumer misses. */
import amqplib from 'amqplib';

const [topic] = process.argv.slice(2);
const channel = await (await amqplib.connect(process.env.BROKER_URL)).createChannel();
await channel.deleteQueue(`statements.${topic}`);
await channel.assertQueue(`other.${topic}`, { durable: true });
await channel.bindQueue(`other.${topic}`, 'events', topic);
process.exit(0);
