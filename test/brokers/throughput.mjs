/**
 * `throughput.mjs DATABASE_URL EVENTS ROUNDS` prints the events per second of each round after a first one for warming up. `relay` drains
 * an outbox with 100 keys. `bare` sends the same events with the client alone, and like the relay waits for an event's acknowledgement
 * before it sends the next of its key. `unordered` sends batches of 256 without regard to keys.
 */
import { readFileSync } from 'node:fs';
import { createParticipant, guardPool, poolDatabase } from 'assent/participant/standalone';
import pg from 'pg';
import { openBareClient } from './bare-client.mjs';

const KEYS = 100;
const topic = 'measured';
const [count, rounds] = process.argv.slice(3).map(Number);
const pool = guardPool(new pg.Pool({ connectionString: process.argv[2] }));
await pool.query(readFileSync('examples/node/assent.sql', 'utf8'));
const client = await openBareClient(topic);
const recipe = await import(`../../examples/brokers/${process.env.BROKER_URL.startsWith('kafka') ? 'kafka' : 'rabbitmq'}.mjs`);
const send = await recipe.openPublisher();

let round;
async function publish(event) {
  round.startedAtMs ??= performance.now();
  await send(event);
  if (round.events.set(event.messageId, event).size === count) round.end();
}
const database = { ...poolDatabase(pool), isolationLevel: 'READ COMMITTED' };
const service = createParticipant({ name: 'bench', keys: [], database, outbox: { publish } });
const rateSince = (startedAtMs) => (count * 1_000) / (performance.now() - startedAtMs);

async function relay() {
  const ended = new Promise((end) => {
    round = { events: new Map(), end };
  });
  const events = Array.from({ length: count }, (_, n) => ({ topic, key: `key-${n % KEYS}`, payload: { n, text: 'x'.repeat(200) } }));
  await service.transaction(async (tx) => {
    for (let at = 0; at < count; at += 1_000) await service.outbox.publishAll(tx, events.slice(at, at + 1_000));
  });
  await ended;
  return rateSince(round.startedAtMs);
}

async function inBatchesOf(size) {
  const events = [...round.events.values()];
  await client.empty();
  const startedAtMs = performance.now();
  for (let at = 0; at < count; at += size) await client.send(events.slice(at, at + size));
  return rateSince(startedAtMs);
}

const results = [];
for (let at = 0; at <= rounds; at += 1) {
  await client.empty();
  results.push({ relay: await relay(), bare: await inBatchesOf(KEYS), unordered: await inBatchesOf(256) });
}
console.log(JSON.stringify(results.slice(1)));
process.exit(0);
