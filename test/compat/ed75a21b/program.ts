/** The service of the build ed75a21b, ported to today's API. Its sagas had authorized a card in an external branch, and waited for a signal. */
import { AssentClient } from '@assent/client';
import { BusinessRejection, createParticipant, guardPool } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import { type EmbeddedSurroundings, sharedPool } from '../program.js';

const CARDS = ['good', 'declined', 'lost', 'cancelled'];
const Payment = z.object({ card: z.string() });

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS request (id SERIAL PRIMARY KEY, card TEXT NOT NULL, what TEXT NOT NULL, key TEXT NOT NULL)');
  /** Returns whether the provider has seen the key before. */
  async function send(card: string, what: string, key: string): Promise<boolean> {
    const { rowCount } = await pool.query('SELECT 1 FROM request WHERE key = $1', [key]);
    await pool.query('INSERT INTO request (card, what, key) VALUES ($1, $2, $3)', [card, what, key]);
    return rowCount !== 0;
  }

  const shop = createParticipant({ name: 'shop', database: sharedPool(pool), coordinator: { database }, logger });
  const payment = shop.tcc('card', {
    external: true,
    idempotent: true,
    payload: Payment,
    async try({ card }, { idempotencyKey }) {
      const isRepeat = await send(card, 'authorize', idempotencyKey);
      if (card === 'lost' && !isRepeat) throw new Error('The response was lost');
      if (card === 'declined') throw new BusinessRejection('DECLINED', 'The card was declined');
      return { id: `payment-${card}` };
    },
    async confirm({ card }, { forwardResult, idempotencyKey }) {
      await send(card, `capture ${forwardResult.id}`, idempotencyKey);
    },
    async cancel({ card }, { forwardResult, idempotencyKey }) {
      await send(card, `release ${forwardResult.id}`, idempotencyKey);
    },
  });
  const checkout = shop.saga('checkout', { payload: Payment, policy: 'patient' }, async (order, saga) => {
    await saga.try(payment, order);
    await saga.signal('packed');
    if (order.card === 'cancelled') throw new BusinessRejection('CANCELLED', 'The customer has cancelled');
  });
  await shop.start();
  return { pool, shop, checkout, assent: new AssentClient({ coordinator: shop.coordinator }) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

const optionsOf = (card: string) => ({ gid: `order-${card}`, timeoutMs: 30_000 });

async function startAll({ checkout }: Shop): Promise<void> {
  for (const card of CARDS) await checkout.run({ card }, { ...optionsOf(card), wait: 'suspended' });
}

async function finish({ assent, checkout, pool }: Shop, card: string): Promise<object> {
  const signal = await assent.signal(`order-${card}`, 'packed', {}).then(
    () => 'accepted',
    (error: { code: string }) => error.code,
  );
  const { status } = await checkout.run({ card }, { ...optionsOf(card), wait: 'final' });
  const { rows } = await pool.query<{ what: string; key: string }>('SELECT what, key FROM request WHERE card = $1 ORDER BY id', [card]);
  return { signal, status, requests: rows.map(({ what, key }) => `${what} ${key}`) };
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
