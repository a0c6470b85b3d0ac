/** Publishes 256 events of 450 kB at once, and one more after `close`, and prints the distinct results. Kafka drops a request of 115 MB. */
import { openPublisher } from '../../examples/brokers/kafka.mjs';
import { openBareClient } from './bare-client.mjs';

const topic = 'large';
// Waits until every partition has a leader, because nothing here retries as the outbox would.
await (await openBareClient(topic)).send(Array.from({ length: 4 }, () => ({ key: null, body: '' })));
const publish = await openPublisher();
const body = 'x'.repeat(450_000);
const send = (id) => publish({ topic, messageId: String(id), key: String(id), body, headers: {} }).then(() => 'sent', String);

const results = await Promise.all(Array.from({ length: 256 }, (_, id) => send(id)));
await publish.close();
console.log(JSON.stringify([...new Set([...results, await send('later')])]));
process.exit(0);
