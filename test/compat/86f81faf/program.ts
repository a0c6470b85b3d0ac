/** The service of the build 86f81faf, ported to today's API. It had placed five orders under idempotency keys, of which one was refused. */
import { AssentClient } from '@assent/client';
import { BusinessRejection, createParticipant, guardPool } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import { type EmbeddedSurroundings, sharedPool } from '../program.js';

const NOTE = 'INSERT INTO effect (item, what) VALUES ($1, $2)';
const ITEMS = ['tea', 'sold-out', 'returned', 'false', 'deadlock'];

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS effect (id SERIAL PRIMARY KEY, item TEXT NOT NULL, what TEXT NOT NULL)');
  const shop = createParticipant({ name: 'shop', database: sharedPool(pool), coordinator: { database }, logger });
  shop.tcc('reserve', {
    payload: z.object({ item: z.string() }),
    async try({ item }, { tx }) {
      if (item === 'sold-out') throw new BusinessRejection('OUT_OF_STOCK', 'It is sold out');
      await tx.query(NOTE, [item, 'reserved']);
    },
    async confirm({ item }, { tx }) {
      await tx.query(NOTE, [item, 'confirmed']);
    },
    async cancel({ item }, { tx }) {
      await tx.query(NOTE, [item, 'cancelled']);
    },
  });
  await shop.start();
  return { pool, shop, assent: new AssentClient({ coordinator: shop.coordinator }) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

function checkout({ assent, shop }: Shop, item: string): Promise<unknown> {
  const work = async () => {
    await assent.try('shop.reserve', { item }, { timeoutMs: 30_000 });
    await shop.commitWith((tx) => tx.query(NOTE, [item, 'stored']));
    return 'ordered again';
  };
  const options = { idempotencyKey: `checkout-${item}`, onRepeat: () => 'ordered before', wait: 'final', timeoutMs: 30_000 } as const;
  return assent.globalTransaction('checkout', work, options).then(
    ({ value, transaction }) => [value, transaction.status],
    ({ code, isFinal }: { readonly code: string; readonly isFinal?: boolean }) => [code, isFinal],
  );
}

/** Returns each order's answer, and all effects that its item has had so far. */
async function orderAll(opened: Shop): Promise<object> {
  const ends: Record<string, unknown> = {};
  for (const item of ITEMS) {
    const answer = await checkout(opened, item);
    const { rows } = await opened.pool.query<{ what: string }>('SELECT what FROM effect WHERE item = $1 ORDER BY id', [item]);
    ends[item] = { answer, effects: rows.map(({ what }) => what) };
  }
  return ends;
}

/** Repeats the recorded orders. */
export async function resume(setting: EmbeddedSurroundings): Promise<object> {
  const opened = await openShop(setting);
  try {
    return await orderAll(opened);
  } finally {
    await opened.assent.close();
    await opened.shop.stop();
    await opened.pool.end();
  }
}
