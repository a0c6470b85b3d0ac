/**
 * The service of the build 1075dae7, ported to today's API. Its sagas have tags, and waited for a signal. Its ordinary step calls a provider,
 * records a decline in `outsideHandler`, and refuses by returning `false`.
 */
import { AssentClient } from '@assent/client';
import { BusinessRejection, createParticipant, guardPool, outsideHandler } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import { type EmbeddedSurroundings, sharedPool } from '../program.js';

const NOTE = 'INSERT INTO effect (card, what) VALUES ($1, $2)';
const DEADLOCK = "DO $$ BEGIN RAISE 'deadlock detected' USING ERRCODE = '40P01'; END $$";
const CARDS = ['good', 'declined', 'false', 'deadlock'];
const Payment = z.object({ card: z.string() });

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS effect (id SERIAL PRIMARY KEY, card TEXT NOT NULL, what TEXT NOT NULL)');
  const shop = createParticipant({ name: 'shop', database: sharedPool(pool), coordinator: { database }, logger });
  const atProvider: string[] = [];
  const reserve = shop.step('reserve', {
    payload: Payment,
    async action({ card }, { tx }) {
      await tx.query(NOTE, [card, 'reserved']);
    },
    async compensate({ card }, { tx }) {
      await tx.query(NOTE, [card, 'released']);
    },
  });
  const charge = shop.step('charge', {
    payload: Payment,
    async action({ card }, { tx }) {
      const isFirstRequest = !atProvider.includes(card);
      atProvider.push(card);
      await tx.query(NOTE, [card, 'charged']);
      if (card === 'deadlock' && isFirstRequest) await tx.query(DEADLOCK);
      if (card !== 'declined') return card !== 'false';
      await outsideHandler(() => pool.query(NOTE, [card, 'declined']));
      throw new BusinessRejection('DECLINED', 'The card was declined');
    },
    async compensate({ card }, { tx }) {
      await tx.query(NOTE, [card, 'refunded']);
    },
  });
  const checkout = shop.saga('checkout', { payload: Payment, policy: 'patient' }, async (payment, saga) => {
    await saga.step(reserve, payment);
    await saga.signal('approved');
    await saga.step(charge, payment);
  });
  await shop.start();
  return { pool, shop, checkout, atProvider, assent: new AssentClient({ coordinator: shop.coordinator }) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

const optionsOf = (card: string) => ({ gid: `order-${card}`, tags: [`card:${card}`, 'shop:Berlin'], timeoutMs: 30_000 });

async function startAll({ checkout }: Shop): Promise<void> {
  for (const card of CARDS) await checkout.run({ card }, { ...optionsOf(card), wait: 'suspended' });
}

/** Finds the order by its tag, and approves it. */
async function finish({ assent, atProvider, checkout, pool }: Shop, card: string): Promise<object> {
  const { items } = await assent.list({ tag: `card:${card}` });
  for (const { gid } of items) await assent.signal(gid, 'approved', {});
  const { status } = await checkout.run({ card }, { ...optionsOf(card), wait: 'final' });
  const { rows } = await pool.query<{ what: string }>('SELECT what FROM effect WHERE card = $1 ORDER BY id', [card]);
  return { status, effects: rows.map(({ what }) => what), requests: atProvider.filter((each) => each === card).length };
}

/** Repeats the starts of the recorded orders, and finishes them. */
export async function resume(setting: EmbeddedSurroundings): Promise<object> {
  const opened = await openShop(setting);
  try {
    await startAll(opened);
    const ends: Record<string, object> = {};
    for (const card of CARDS) ends[card] = await finish(opened, card);
    return ends;
  } finally {
    await opened.assent.close();
    await opened.shop.stop();
    await opened.pool.end();
  }
}
