/** Publishes through a `ClientProxy` with default settings, and prints what happens to an event with and without a destination. */
import { ClientKafka, ClientRMQ } from '@nestjs/microservices';
import { publishToClientProxy } from 'assent/participant/standalone';
import { openBareClient } from './bare-client.mjs';

const url = new URL(process.env.BROKER_URL);
const bare = await openBareClient('probe');
// Waits until every partition has a leader, because nothing here retries as the outbox would.
if (url.protocol === 'kafka:') await bare.send(Array.from({ length: 4 }, () => ({ key: null, body: '' })));

async function publish(topic, routing) {
  const client =
    url.protocol === 'kafka:'
      ? new ClientKafka({ client: { brokers: [url.host], logLevel: 0 } })
      : new ClientRMQ({ urls: [url.href], queue: `statements.${topic}`, noAssert: true });
  return publishToClientProxy(
    client,
    routing,
  )({ topic, messageId: 'm', key: 'k', body: '{}', headers: {} }).then(
    () => 'sent',
    (error) => error.retry ?? String(error),
  );
}

const results = { known: await publish('probe'), misspelled: await publish('porbe') };
if (url.protocol !== 'kafka:') results.optional = await publish('porbe', { mandatory: false });
const message = await bare.take?.();
console.log(JSON.stringify({ ...results, deliveryMode: message?.properties.deliveryMode, content: message?.content.toString() }));
process.exit(0);
