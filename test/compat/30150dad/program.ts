/**
 * The shop and the depot of the build 30150dad, ported to today's API. A saga was parked because it recorded a `Date`, three had aborted
 * and two of them were rerun, and one had sent its steps in batches. Events were held behind a delayed, a failed and a lost one.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { BusinessRejection, createParticipant, guardPool, type Participant } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import { freePort } from '../../support/ports.js';
import { type EmbeddedSurroundings, sharedPool } from '../program.js';

const Order = z.object({ item: z.string() });
type Sql = Pick<Pool, 'query'>;

const ADMIN_KEY = `assent_${Buffer.alloc(32, 'admin').toString('base64url')}`;
const DEPOT_KEY = `whsec_${Buffer.alloc(32, 'depot').toString('base64')}`;
const OPERATOR_KEY = 'the key of the operators';
const CRATES = 8;

/** The table `effect` lists what has taken effect, in order. The table `broker` is a topic that keeps every message. */
const TABLES = `
  CREATE TABLE IF NOT EXISTS effect (seq SERIAL, subject TEXT NOT NULL, what TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS broker (seq SERIAL, body TEXT NOT NULL)`;

async function record(sql: Sql, subject: string, what: string): Promise<void> {
  await sql.query('INSERT INTO effect (subject, what) VALUES ($1, $2)', [subject, what]);
}

async function openDepot({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  const depot = createParticipant({ name: 'depot', database: sharedPool(pool), keys: [DEPOT_KEY], batches: true, logger });
  depot.step('book', {
    payload: Order,
    action: ({ item }, { tx }) => record(tx, item, 'booked'),
    compensate: ({ item }, { tx }) => record(tx, item, 'released'),
  });
  depot.saga('ping', async () => 'pong');
  await depot.start();
  let batches = 0;
  const server = createServer((request, response) => {
    if (request.url?.includes('._batch/')) batches += 1;
    depot.listener(request, response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  async function close(): Promise<void> {
    server.close().closeAllConnections();
    await depot.stop();
    await pool.end();
  }
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, hasGotBatch: () => batches > 0, close };
}

function declareSagas(shop: Participant<Sql>) {
  const patient = { payload: Order, policy: 'patient' };
  return {
    checkout: shop.saga('checkout', patient, async (order, saga) => {
      await saga.step('depot.book', order, { id: 'book' });
      await saga.signal('paid');
      return order.item;
    }),
    offer: shop.saga('offer', patient, async (order, saga) => {
      await saga.step('depot.book', order);
      return saga.value('validUntil', () => 'tomorrow');
    }),
    delivery: shop.saga('delivery', patient, async (order, saga) => {
      await Promise.all(Array.from({ length: CRATES }, () => saga.step('depot.book', order)));
      await saga.signal('paid');
      throw new BusinessRejection('TOO_LITTLE', 'The payment is too small', { missing: 5 });
    }),
  };
}

async function openShop(setting: EmbeddedSurroundings) {
  const { database, logger, until } = setting;
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query(TABLES);
  const depot = await openDepot(setting);
  const port = await freePort();
  const variables = {
    ASSENT_PARTICIPANTS: `depot=${depot.url}`,
    ASSENT_PARTICIPANT_KEYS: `depot=${DEPOT_KEY}`,
    ASSENT_RETENTION_DAYS: '36500',
    ASSENT_API_KEYS: `admin:admin=${ADMIN_KEY}`,
  };
  async function publish({ body }: { readonly body: string }): Promise<void> {
    await pool.query('INSERT INTO broker (body) VALUES ($1)', [body]);
  }
  const shop: Participant<Sql> = createParticipant({
    name: 'shop',
    database: sharedPool(pool),
    coordinator: { database, port, variables },
    outbox: { publish, operatorKey: OPERATOR_KEY },
    outcomes: { nats: null, retry: { attempts: 1 } },
    logger,
  });
  for (const topic of ['placed', 'paid'])
    shop.onMessage(topic, { consumer: `warehouse-${topic}` }, async ({ id, key }, { tx }) => {
      await record(tx, `events of ${key}`, id);
    });
  const sagas = declareSagas(shop);
  await shop.start();
  return { pool, depot, port, shop, sagas, until };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

async function operate({ port }: Shop, path: string, body?: object): Promise<Record<string, unknown>> {
  const headers = { authorization: `Bearer ${ADMIN_KEY}`, 'content-type': 'application/json' };
  const request = body && { method: 'POST', body: JSON.stringify({ reason: 'The bug is fixed', ...body }) };
  const response = await fetch(`http://127.0.0.1:${port}/v1/${path}`, { headers, ...request });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return (await response.json()) as Record<string, unknown>;
}

function untilShown(opened: Shop, gid: string, text: string): Promise<void> {
  return opened.until(`${gid} shows ${text}`, async () => JSON.stringify(await operate(opened, `transactions/${gid}`)).includes(text));
}

async function isParked(opened: Shop, gid: string): Promise<boolean> {
  const { items } = await operate(opened, 'transactions?attention=parked');
  return (items as readonly { readonly gid: string }[]).some((item) => item.gid === gid);
}

function untilUnpaid({ shop, until }: Shop, gid: string): Promise<void> {
  return until(`${gid} waits`, async () => (await shop.client.get(gid))?.waitsFor?.some(({ name }) => name === 'paid') === true);
}

async function rerunOf(opened: Shop, gid: string): Promise<string> {
  await untilShown(opened, gid, 'rerunAs');
  const rerun = String((await operate(opened, `transactions/${gid}`)).rerunAs);
  await untilUnpaid(opened, rerun);
  return rerun;
}

/** The coordinator sends batches once it has seen that the depot accepts them and responds quickly. */
function untilBatched({ shop, depot, until }: Shop): Promise<void> {
  return until('the depot has received a batch', async () => {
    await Promise.all(Array.from({ length: CRATES }, () => shop.client.handle('depot.ping').run({})));
    return depot.hasGotBatch();
  });
}

const ORDERS = ['rerun-singly', 'rerun-by-job', 'rerun-later'];

async function finishSagas(opened: Shop): Promise<object> {
  const { shop, sagas, until } = opened;
  const wasParked = await isParked(opened, 'refused');
  await operate(opened, 'transactions/refused/actions/retry', {});
  await operate(opened, 'transactions/rerun-later/actions/rerun', {});
  await untilBatched(opened);
  const { resumed } = await sagas.delivery.start({ item: 'crates' }, { gid: 'crates' });
  const reruns = await Promise.all(ORDERS.map((gid) => rerunOf(opened, gid)));
  for (const gid of [...reruns, 'crates']) await shop.client.signal(gid, 'paid');
  const ends: unknown[] = [];
  for (const gid of ['refused', ...reruns, 'crates']) {
    await until(`${gid} has ended`, async () => /^(committed|aborted)$/.test((await shop.client.get(gid))?.status ?? ''));
    const state = await shop.client.get(gid);
    ends.push([state?.status, state?.result ?? state?.cause?.details]);
  }
  const { items } = await shop.client.list({ name: 'checkout', status: 'aborted' });
  return { wasParked, resumed, ends, aborted: items.map(({ gid }) => gid).sort() };
}

/** The events of a key alternate between two topics. */
function publish({ shop }: Shop, key: string, ...ids: string[]): Promise<void> {
  return shop.transaction(async (tx) => {
    for (const [at, id] of ids.entries()) await shop.outbox.publish(tx, at % 2 === 0 ? 'placed' : 'paid', { name: id }, { id, key });
  });
}

async function deliver({ shop, pool, until }: Shop, ...ids: string[]): Promise<void> {
  for (const id of ids)
    await until(`the broker has ${id}`, async () => {
      const { rows } = await pool.query<{ body: string }>('SELECT body FROM broker WHERE body LIKE $1', [`%"name":"${id}"%`]);
      for (const { body } of rows) await shop.inbox.receive(body);
      return rows.length > 0;
    });
}

async function finishEvents(opened: Shop): Promise<object> {
  const { shop, until } = opened;
  const waiting = async () => (await shop.deadLetters.list('waiting', undefined, { consumer: '', id: '' }, 100)).letters;
  const letters = (await waiting()).map(({ id }) => id).sort();
  await publish(opened, 'dan', 'new');
  await deliver(opened, 'handled', 'delayed', 'new', 'unsent');
  await shop.deadLetters.replay({ consumer: 'warehouse-placed', id: 'shop:placed:failed' });
  await shop.deadLetters.skip({ consumer: 'warehouse-paid', id: 'shop:paid:after-lost' }, 'The broker has lost it');
  await until('no letter waits', async () => (await waiting()).length === 0);
  return letters;
}

async function finishAll(opened: Shop): Promise<object> {
  const [sagas, letters] = await Promise.all([finishSagas(opened), finishEvents(opened)]);
  const effects = 'SELECT subject, array_agg(what ORDER BY seq) AS whats FROM effect GROUP BY subject';
  const { rows } = await opened.pool.query<{ subject: string; whats: string[] }>(effects);
  return { ...sagas, letters, effects: Object.fromEntries(rows.map(({ subject, whats }) => [subject, whats])) };
}

export async function resume(setting: EmbeddedSurroundings): Promise<object> {
  const opened = await openShop(setting);
  try {
    return await finishAll(opened);
  } finally {
    await opened.shop.stop();
    await opened.depot.close();
    await opened.pool.end();
  }
}
