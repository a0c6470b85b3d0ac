/**
 * A service written from the documentation of the build 2af92d61f, which leaves the same work open with `defaults: '0.9'` and without that
 * option. `record.mjs` runs `leaveEmbedded` with that build and dumps the database. `without-defaults.sql.gz` is the dump after
 * `leaveWithoutDefaults`, on tables of schema version 7.
 */
import { AssentClient } from '@assent/client';
import { createParticipant, guardPool, type Participant, poolDatabase, type SagaContext } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import type { EmbeddedSurroundings } from '../program.js';

type Sql = Pick<Pool, 'query'>;
const Order = z.object({ item: z.string() });
type Order = z.infer<typeof Order>;

const TEN_YEARS_MS = 3_650 * 86_400_000;

/** The table `effect` lists what has taken effect, in order. The table `broker` is a topic that keeps every message. */
const TABLES = `
  CREATE TABLE IF NOT EXISTS effect (seq SERIAL, subject TEXT NOT NULL, what TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS broker (seq SERIAL, body TEXT NOT NULL)`;

async function record(sql: Sql, subject: string, what: string): Promise<void> {
  await sql.query('INSERT INTO effect (subject, what) VALUES ($1, $2)', [subject, what]);
}

function declare(shop: Participant<Sql>) {
  shop.tcc('reserve', {
    payload: Order,
    try: ({ item }, { tx }) => record(tx, item, 'reserved'),
    confirm: ({ item }, { tx }) => record(tx, item, 'confirmed'),
    cancel: ({ item }, { tx }) => record(tx, item, 'cancelled'),
  });
  shop.step('book', {
    payload: Order,
    action: ({ item }, { tx }) => record(tx, item, 'booked'),
    compensate: ({ item }, { tx }) => record(tx, item, 'released'),
  });
  shop.step('mail', { payload: Order, action: ({ item }, { tx }) => record(tx, item, 'mailed'), compensate: 'none' });
  shop.step('ship', { payload: Order, action: () => Promise.reject(new Error('The carrier is down')), compensate: 'none' });
  const saga = (name: string, options: object, code: (order: Order, saga: SagaContext) => Promise<unknown>) =>
    shop.saga(name, { payload: Order, ...options }, code);
  const lenient = { policy: 'patient', strict: false };
  return {
    plain: saga('plain', {}, async (order, context) => {
      await context.step('shop.book', order);
      await context.signal('paid');
      return 'paid';
    }),
    unbound: saga('unbound', {}, async (order, context) => {
      await context.step('shop.book', order);
      await context.step('shop.mail', order, { compensate: 'none' });
      await context.signal('paid');
      return 'paid';
    }),
    dated: saga('dated', lenient, async (order, context) => {
      const orderedAt = await context.value('orderedAt', (): unknown => new Date(0));
      await context.step('shop.book', order);
      await context.signal('paid');
      return orderedAt;
    }),
    raced: saga('raced', lenient, async (order, context) => {
      const reminding = context.sleep(1_500).then(() => context.step('shop.mail', order, { compensate: 'none' }));
      await Promise.race([reminding, context.sleep(50)]);
      await context.signal('paid');
      await reminding;
      return 'paid';
    }),
  };
}

async function leave({ database, logger, until }: EmbeddedSurroundings, defaults?: '0.9'): Promise<void> {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query(TABLES);
  let isBrokerDown = false;
  async function publish({ body }: { readonly body: string }): Promise<void> {
    if (isBrokerDown) throw new Error('The broker is down');
    await pool.query('INSERT INTO broker (body) VALUES ($1)', [body]);
  }
  const shop: Participant<Sql> = createParticipant({
    name: 'shop',
    defaults,
    database: { ...poolDatabase(pool), ...(defaults && { isolationLevel: 'READ COMMITTED' as const }) },
    coordinator: { database },
    outbox: { publish },
    outcomes: { nats: null, retry: { attempts: 1 } },
    logger,
  });
  shop.onMessage('placed', async ({ id, key }, { tx }) => {
    if (id === 'failed') throw new Error('The warehouse is closed');
    await record(tx, `events of ${key}`, id);
  });
  const sagas = declare(shop);
  await shop.start();
  const assent = new AssentClient({ coordinator: shop.coordinator, defaults });
  // Without `defaults`, only this option gives a client idempotency keys.
  const keyed = new AssentClient({ coordinator: shop.coordinator, defaults, propagation: {} });

  const send = (key: string, id: string) => shop.transaction((tx) => shop.outbox.publish(tx, 'placed', {}, { id, key }));
  const stored = async () => (await pool.query<{ body: string }>('SELECT body FROM broker ORDER BY seq')).rows;
  await send('ada', 'handled');
  await send('bob', 'failed');
  await until('the broker has both events', async () => (await stored()).length === 2);
  for (const { body } of await stored()) await shop.inbox.receive(body);
  isBrokerDown = true;
  await send('ada', 'unsent');
  await send('ada', 'also-unsent');

  for (const [gid, saga] of Object.entries(sagas)) {
    await saga.start({ item: gid }, { gid });
    await until(`${gid} waits`, async () => (await assent.get(gid))?.waitsFor?.some(({ name }) => name === 'paid') === true);
  }
  await until('the loser has run', async () => (await pool.query("SELECT 1 FROM effect WHERE subject = 'raced'")).rowCount === 1);
  await assent.saga('plain', { gid: 'by-name' }).code('shop.plain', { item: 'by-name' }).run({ wait: 'suspended' });
  await assent.saga('list', { gid: 'committed-list' }).step('shop.book', { item: 'committed-list' }).run({ wait: 'final' });

  const options = { deadlineMs: TEN_YEARS_MS, wait: 'final', ...(defaults && { commitsOnReturn: true }) } as const;
  const reserveTwo = async (item: string) => {
    await assent.try('shop.reserve', { item });
    await assent.try('shop.reserve', { item });
  };
  await assent.globalTransaction('checkout', () => reserveTwo('committed'), { ...options, gid: 'committed' });
  await keyed.globalTransaction('checkout', () => keyed.try('shop.reserve', { item: 'keyed' }), { ...options, idempotencyKey: 'order-7' });
  await new Promise<void>((reserved) => {
    const hang = () => reserveTwo('open').then(() => new Promise(() => reserved()));
    void assent.globalTransaction('checkout', hang, { ...options, gid: 'open' });
  });
  const order = { item: 'open-list' };
  const list = assent.saga('list', { gid: 'open-list' }).step('shop.book', order).step('shop.ship', order, { compensate: 'none' });
  await list.run({ wait: 'final', timeoutMs: 500 });
}

/** Both return while sagas wait, a list retries, an order is open and events are unsent. The caller then ends the process, as a crash would. */
export function leaveEmbedded(setting: EmbeddedSurroundings): Promise<void> {
  return leave(setting, '0.9');
}

export function leaveWithoutDefaults(setting: EmbeddedSurroundings): Promise<void> {
  return leave(setting);
}
