/**
 * The service of the build f196a6ec, ported to today's API. Its sagas waited in races, as successors and for a lock, and one was inside
 * its refund. Events waited in its outbox, at the broker and as dead letters.
 */
import {
  BusinessRejection,
  createParticipant,
  guardPool,
  type OutgoingEvent,
  type Participant,
  type SagaContext,
} from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import { type EmbeddedSurroundings, sharedPool } from '../program.js';

const Order = z.object({ item: z.string(), month: z.number().optional() });
type Order = z.infer<typeof Order>;
type Sql = Pick<Pool, 'query'>;

const OPERATOR_KEY = 'the key of the operators';
/** With these steps and notes, the coordinator moves a part of the history out of the row of the transaction. */
const MANY_STEPS = 20;
const LONG_NOTE = 'x'.repeat(600);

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

function declareSagas(shop: Participant<Sql>, pool: Pool): void {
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
  saga('race', race(undefined));
  saga('keep', race('keep'));
  saga('pay', async ({ item }, context) => {
    const { key } = await context.race({
      approved: (scope) =>
        scope.run('card', () => record(pool, item, 'charged'), { undo: () => record(pool, item, 'refunded') }).then(() => approval(scope)),
      cancelled: (scope) => scope.signal('cancel'),
    });
    await context.step(book, { item, as: key });
  });
  saga('nap', async (_order, context) => {
    const napMs = await context.value('nap', () => 20_000);
    return (await context.race({ cancelled: (scope) => scope.signal('cancel'), rested: (scope) => scope.sleep(napMs) })).key;
  });
  // The loser of its race has read signals, and the running sagas must read them again.
  shop.saga('notes', { payload: Order, strict: false }, async (_order, context) => {
    async function readNotes(scope: SagaContext): Promise<void> {
      for (;;) await scope.signal('note');
    }
    await context.race({ reading: readNotes, cancelled: (scope) => scope.signal('cancel') });
    await approval(context);
    return [await context.signal('note'), await context.signal('note')];
  });
  saga('subscribe', async ({ item, month = 1 }, context) => {
    await context.step(book, { item, as: `month ${month}` });
    if (month === 3) return context.signal('greeting');
    await context.signal(month === 1 ? 'renew' : 'verdict');
    return context.continueWith({ item, month: month + 1 });
  });
  saga('spend', async ({ item }, context) => {
    await context.step(book, { item: 'account', as: `opened by ${item}` });
    if (item === 'holder') await approval(context);
    await context.step(book, { item: 'account', as: `closed by ${item}` });
  });
  shop.saga('long', { payload: Order, version: 2 }, async ({ item }, context) => {
    const find = () => Promise.reject(new UnknownCustomer('There is no such customer'));
    const isGuest = await context.value('customer', find, { errors: [UnknownCustomer] }).catch((error) => error instanceof UnknownCustomer);
    for (let n = 0; n < MANY_STEPS; n += 1) await context.step(book, { item, as: isGuest ? 'guest' : 'customer', note: LONG_NOTE });
    return approval(context);
  });
}

async function openShop({ database, logger, until }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query(TABLES);
  async function publish({ body }: OutgoingEvent): Promise<void> {
    await pool.query('INSERT INTO broker (body) VALUES ($1)', [body]);
  }
  const shop: Participant<Sql> = createParticipant({
    name: 'shop',
    database: sharedPool(pool),
    coordinator: { database },
    outbox: { publish, operatorKey: OPERATOR_KEY },
    outcomes: { nats: null, retry: { attempts: 1 } },
    logger,
  });
  shop.onMessage('placed', { consumer: 'warehouse' }, async ({ id, key }, { tx }) => {
    await record(tx, `events of ${key}`, id);
  });
  shop.onMessage('priced', { consumer: 'catalogue', takes: 'newest' }, async ({ id, key }, { tx }) => {
    await record(tx, `events of ${key}`, id);
  });
  declareSagas(shop, pool);
  await shop.start();
  return { pool, shop, until };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

/** The gid of the last saga in the chain that begins with `gid`. */
async function currentOf({ shop }: Shop, gid: string): Promise<string> {
  let current = gid;
  for (let next: string | undefined = gid; next !== undefined; next = (await shop.client.get(current))?.continuedAs) current = next;
  return current;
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

async function finishEvents(opened: Shop): Promise<object> {
  const { shop, until } = opened;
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

async function finishAll(opened: Shop): Promise<object> {
  const [sagas, events] = await Promise.all([finishSagas(opened), finishEvents(opened)]);
  const effects = 'SELECT subject, array_agg(what ORDER BY seq) AS whats FROM effect GROUP BY subject';
  const { rows } = await opened.pool.query<{ subject: string; whats: string[] }>(effects);
  return { sagas, events, effects: Object.fromEntries(rows.map(({ subject, whats }) => [subject, whats])) };
}

export async function resume(setting: EmbeddedSurroundings): Promise<object> {
  const opened = await openShop(setting);
  try {
    return await finishAll(opened);
  } finally {
    await opened.shop.stop();
    await opened.pool.end();
  }
}
