/**
 * A standalone participant with races, successors, locks and a broker, written from the documentation of the build f196a6ec. `record.mjs`
 * runs `leaveEmbedded` with that build and dumps the database; the tests run `resume` on the dump, and `run` on empty tables.
 */
import {
  BusinessRejection,
  createParticipant,
  EventRejectedError,
  guardPool,
  type OutgoingEvent,
  type Participant,
  poolDatabase,
  type SagaContext,
} from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import type { EmbeddedSurroundings } from '../program.js';

const Order = z.object({ item: z.string(), month: z.number().optional() });
type Order = z.infer<typeof Order>;
type Sql = Pick<Pool, 'query'>;

const OPERATOR_KEY = 'the key of the operators';
/** With these steps and notes, the coordinator moves a part of the history out of the row of the transaction. */
const MANY_STEPS = 20;
const LONG_NOTE = 'x'.repeat(600);

/** The state of the surroundings, which differs between the runs of the program. */
class World {
  /** The process is about to be killed, so refunds hang and sleeps last beyond its end. */
  willCrash = false;
  isRefunding = false;
  broker: 'up' | 'down' | 'small messages only' = 'up';
  isWarehouseClosed = false;
}

class UnknownCustomer extends Error {}

/** The table `effect` lists what has taken effect, in order. The table `broker` is a topic that keeps every message. */
const TABLES = `
  CREATE TABLE IF NOT EXISTS effect (seq SERIAL, subject TEXT NOT NULL, what TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS broker (seq SERIAL, body TEXT NOT NULL)`;

async function record(sql: Sql, subject: string, what: string): Promise<void> {
  await sql.query('INSERT INTO effect (subject, what) VALUES ($1, $2)', [subject, what]);
}

async function approval(saga: SagaContext): Promise<unknown> {
  const { verdict } = await saga.signal('verdict');
  if (verdict === 'no') throw new BusinessRejection('NOT_APPROVED', 'The order was not approved');
  return verdict;
}

function declareSagas(shop: Participant<Sql>, pool: Pool, world: World) {
  const book = shop.step('book', {
    payload: z.object({ item: z.string(), as: z.string().default('booked'), note: z.string().optional() }),
    action: ({ item, as }, { tx }) => record(tx, item, as),
    compensate: ({ item, as }, { tx }) => record(tx, item, `not ${as}`),
  });
  const saga = (name: string, code: (order: Order, saga: SagaContext) => Promise<unknown>) => shop.saga(name, { payload: Order }, code);
  const race = (losers: 'keep' | undefined) => (order: Order, context: SagaContext) =>
    context.race(
      { approved: (scope) => scope.step(book, order).then(() => approval(scope)), cancelled: (scope) => scope.signal('cancel') },
      { losers },
    );
  const refund = async (item: string) => {
    world.isRefunding = true;
    if (world.willCrash) await new Promise(() => undefined);
    await record(pool, item, 'refunded');
  };
  return {
    race: saga('race', race(undefined)),
    keep: saga('keep', race('keep')),
    pay: saga('pay', async ({ item }, context) => {
      const { key } = await context.race({
        approved: (scope) =>
          scope.run('card', () => record(pool, item, 'charged'), { undo: () => refund(item) }).then(() => approval(scope)),
        cancelled: (scope) => scope.signal('cancel'),
      });
      await context.step(book, { item, as: key });
    }),
    nap: saga('nap', async (_order, context) => {
      const napMs = await context.value('nap', () => (world.willCrash ? 20_000 : 1));
      return (await context.race({ cancelled: (scope) => scope.signal('cancel'), rested: (scope) => scope.sleep(napMs) })).key;
    }),
    notes: saga('notes', async (_order, context) => {
      async function readNotes(scope: SagaContext): Promise<void> {
        for (;;) await scope.signal('note');
      }
      await context.race({ reading: readNotes, cancelled: (scope) => scope.signal('cancel') });
      await approval(context);
      return [await context.signal('note'), await context.signal('note')];
    }),
    subscribe: saga('subscribe', async ({ item, month = 1 }, context) => {
      await context.step(book, { item, as: `month ${month}` });
      if (month === 3) return context.signal('greeting');
      await context.signal(month === 1 ? 'renew' : 'verdict');
      return context.continueWith({ item, month: month + 1 });
    }),
    spend: saga('spend', async ({ item }, context) => {
      await context.step(book, { item: 'account', as: `opened by ${item}` });
      if (item === 'holder') await approval(context);
      await context.step(book, { item: 'account', as: `closed by ${item}` });
    }),
    long: shop.saga('long', { payload: Order, version: 2 }, async ({ item }, context) => {
      const find = () => Promise.reject(new UnknownCustomer('There is no such customer'));
      const isGuest = await context
        .value('customer', find, { errors: [UnknownCustomer] })
        .catch((error) => error instanceof UnknownCustomer);
      for (let n = 0; n < MANY_STEPS; n += 1) await context.step(book, { item, as: isGuest ? 'guest' : 'customer', note: LONG_NOTE });
      return approval(context);
    }),
  };
}

async function openShop({ database, logger, until }: EmbeddedSurroundings) {
  const world = new World();
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query(TABLES);
  async function publish({ body }: OutgoingEvent): Promise<void> {
    if (world.broker === 'down') throw new Error('The broker is down');
    if (world.broker === 'small messages only' && body.includes('large')) throw new EventRejectedError('The message is too large');
    await pool.query('INSERT INTO broker (body) VALUES ($1)', [body]);
  }
  const shop: Participant<Sql> = createParticipant({
    name: 'shop',
    database: poolDatabase(pool),
    coordinator: { database },
    outbox: { publish, operatorKey: OPERATOR_KEY },
    outcomes: { nats: null, retry: { attempts: 1 } },
    logger,
  });
  shop.onMessage('placed', { consumer: 'warehouse' }, async ({ id, key }, { tx }) => {
    await record(tx, `events of ${key}`, id);
    if (world.isWarehouseClosed && id.startsWith('dead')) throw new Error('The warehouse is closed');
  });
  shop.onMessage('priced', { consumer: 'catalogue', takes: 'newest' }, async ({ id, key }, { tx }) => {
    await record(tx, `events of ${key}`, id);
    if (world.isWarehouseClosed && id.startsWith('dead')) throw new Error('The warehouse is closed');
  });
  const sagas = declareSagas(shop, pool, world);
  await shop.start();
  return { world, pool, shop, sagas, until };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

const LOCK = 'account/ada';

/** The gid of the last saga in the chain that begins with `gid`. */
async function currentOf({ shop }: Shop, gid: string): Promise<string> {
  let current = gid;
  for (let next: string | undefined = gid; next !== undefined; next = (await shop.client.get(current))?.continuedAs) current = next;
  return current;
}

async function beginSagas(opened: Shop): Promise<void> {
  const { shop, sagas, world, until } = opened;
  const { client } = shop;
  const start = (name: keyof typeof sagas, gid: string, lock?: string) =>
    sagas[name].start({ item: gid }, { gid, policy: 'patient', lock });
  const waits = (gid: string, signal: string) =>
    until(`${gid} waits for ${signal}`, async () => {
      const state = await client.get(await currentOf(opened, gid));
      return state?.waitsFor?.some(({ name }) => name === signal) === true;
    });
  await Promise.all([start('race', 'approved'), start('race', 'cancelled'), start('keep', 'kept'), start('pay', 'refunding')]);
  await Promise.all([start('notes', 'freed'), start('notes', 'taken'), start('long', 'long')]);
  await Promise.all([start('subscribe', 'continued', 'plan/ada'), start('spend', 'holder', LOCK)]);
  for (const gid of ['freed', 'taken']) for (const id of ['a', 'b']) await client.signal(gid, 'note', { id }, { id, wait: 'suspended' });
  await client.signal('freed', 'cancel');
  // Only the third saga of the chain reads the greeting, so each hand-over must pass it on.
  await client.signal('continued', 'greeting', { text: 'hello' });
  await client.signal('continued', 'renew');
  for (const gid of ['approved', 'cancelled', 'kept', 'refunding', 'freed', 'continued', 'holder', 'long']) await waits(gid, 'verdict');
  for (const gid of ['first-waiter', 'aborted-waiter', 'second-waiter']) await start('spend', gid, LOCK);
  await sagas.nap.start({ item: 'tea' }, { gid: 'behind-successor', policy: 'patient', lock: 'plan/ada' });
  await client.signal('refunding', 'cancel');
  await until('the refund has begun', async () => world.isRefunding);
  await start('nap', 'asleep');
  if (world.willCrash) await waits('asleep', 'cancel');
  const inOutbox = sagas.spend.build({ item: 'in-outbox' }, { gid: 'in-outbox', policy: 'patient', lock: LOCK });
  await shop.transaction((tx) => shop.outbox.begin(tx, inOutbox, world.willCrash ? { sentBy: 'caller' } : {}));
}

async function finishSagas(opened: Shop): Promise<object> {
  const { shop, until } = opened;
  const { client } = shop;
  await until('the outbox has started its saga', async () => (await client.get('in-outbox')) !== null);
  const waiters = [(await client.get('holder'))?.lock?.waiters, (await client.get('behind-successor'))?.lock?.state];
  await client.abort('aborted-waiter', 'The customer has left');
  for (const gid of ['cancelled', 'kept', 'taken']) await client.signal(gid, 'cancel');
  for (const gid of ['approved', 'freed', 'taken', 'continued', 'holder']) await client.signal(gid, 'verdict', { verdict: 'yes' });
  await client.signal('long', 'verdict', { verdict: 'no' });
  const races = ['approved', 'cancelled', 'kept', 'refunding', 'asleep', 'freed', 'taken'];
  const locked = ['continued', 'behind-successor', 'holder', 'first-waiter', 'aborted-waiter', 'second-waiter', 'in-outbox'];
  const ends: Record<string, unknown> = {};
  for (const gid of [...races, ...locked, 'long'])
    await until(`${gid} has ended`, async () => {
      const state = await client.get(await currentOf(opened, gid));
      ends[gid] = [state?.status, state?.result ?? state?.rejection?.code ?? null];
      return /^(committed|aborted)$/.test(state?.status ?? '') && state?.continuedAs === undefined;
    });
  return { waiters, ends };
}

async function operate({ shop }: Shop, method: string, path: string): Promise<{ readonly messages?: readonly { readonly id: string }[] }> {
  const headers = { authorization: `Bearer ${OPERATOR_KEY}` };
  const response = await shop.fetch(new Request(`http://localhost/assent/${path}`, { method, headers }));
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
  return (await response.json()) as object;
}

async function outboxOf(opened: Shop, state: string): Promise<string[]> {
  const { messages = [] } = await operate(opened, 'GET', `outbox?state=${state}`);
  return messages.map(({ id }) => id);
}

/** Delivers every message that the broker has, so all earlier ones arrive again. */
async function deliver({ shop, pool }: Shop): Promise<void> {
  const { rows } = await pool.query<{ body: string }>('SELECT body FROM broker ORDER BY seq');
  for (const { body } of rows) await shop.inbox.receive(body);
}

async function beginEvents(opened: Shop): Promise<void> {
  const { shop, world, until } = opened;
  const publish = (topic: string, key: string, ...ids: string[]) =>
    shop.transaction(async (tx) => {
      for (const id of ids) await shop.outbox.publish(tx, topic, { id }, { id, key });
    });
  const isIn = (state: string, id: string) => until(`${id} is ${state}`, async () => (await outboxOf(opened, state)).includes(id));
  world.broker = 'small messages only';
  world.isWarehouseClosed = true;
  await publish('placed', 'ada', 'handled', 'dead', 'dead-discarded', 'after-dead');
  await publish('priced', 'tea', 'dead-price', 'new-price');
  await publish('returned', 'eve', 'unhandled');
  for (const id of ['after-dead', 'new-price', 'unhandled']) await isIn('sent', id);
  await deliver(opened);
  await shop.inbox.receive('no event');
  await shop.deadLetters.discard({ consumer: 'warehouse', id: 'shop:placed:dead-discarded' }, 'It was packed by hand');
  await publish('placed', 'bob', 'in-broker', 'large', 'behind');
  await isIn('behind', 'behind');
  world.broker = 'down';
  await publish('placed', 'cyd', 'waiting', 'also-waiting');
}

async function finishEvents(opened: Shop): Promise<object> {
  const { shop, world, until } = opened;
  world.broker = 'up';
  world.isWarehouseClosed = false;
  const lettersOf = async (state: 'waiting' | 'discarded') =>
    (await shop.deadLetters.list(state, undefined, { consumer: '', id: '' }, 100)).letters.map(({ consumer, subject }) => [
      consumer,
      subject,
    ]);
  const found = {
    failed: await outboxOf(opened, 'failed'),
    deadLetters: await lettersOf('waiting'),
    discarded: await lettersOf('discarded'),
  };
  const replays = [
    await shop.deadLetters.replay({ consumer: 'warehouse', id: 'shop:placed:dead' }),
    await shop.deadLetters.replay({ consumer: 'catalogue', id: 'shop:priced:dead-price' }),
  ];
  const isNew = await shop.transaction((tx) => shop.outbox.publish(tx, 'placed', {}, { id: 'handled' }));
  await operate(opened, 'POST', 'outbox/placed/large/republish');
  for (const id of ['behind', 'also-waiting']) await until(`${id} is sent`, async () => (await outboxOf(opened, 'sent')).includes(id));
  await deliver(opened);
  return { ...found, replays, isNew };
}

async function beginAll(opened: Shop): Promise<void> {
  await beginEvents(opened);
  await beginSagas(opened);
}

async function finishAll(opened: Shop): Promise<object> {
  const [sagas, events] = await Promise.all([finishSagas(opened), finishEvents(opened)]);
  const effects = 'SELECT subject, array_agg(what ORDER BY seq) AS whats FROM effect GROUP BY subject';
  const { rows } = await opened.pool.query<{ subject: string; whats: string[] }>(effects);
  return { sagas, events, effects: Object.fromEntries(rows.map(({ subject, whats }) => [subject, whats])) };
}

async function withShop(setting: EmbeddedSurroundings, work: (opened: Shop) => Promise<object>): Promise<object> {
  const opened = await openShop(setting);
  try {
    return await work(opened);
  } finally {
    await opened.shop.stop();
    await opened.pool.end();
  }
}

export function run(setting: EmbeddedSurroundings): Promise<object> {
  return withShop(setting, (opened) => beginAll(opened).then(() => finishAll(opened)));
}

/** Returns while the sagas and the events are waiting, one saga inside its refund. The caller then ends the process, as a crash would. */
export async function leaveEmbedded(setting: EmbeddedSurroundings): Promise<void> {
  const opened = await openShop(setting);
  opened.world.willCrash = true;
  await beginAll(opened);
}

/** Finishes what `leaveEmbedded` has left. */
export function resume(setting: EmbeddedSurroundings): Promise<object> {
  return withShop(setting, finishAll);
}
