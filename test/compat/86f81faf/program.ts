/**
 * A service with `defaults: '0.8'`, written from the documentation of the build 86f81faf. It names no isolation level, has a method that
 * commits by returning and a try that returns `false`, and relies on `commitWith` to run its work again after a deadlock. `record.mjs` runs
 * `leaveEmbedded` with that build and dumps the database; the tests call `run` on the dump, and on empty tables.
 */
import { AssentClient } from '@assent/client';
import { BusinessRejection, createParticipant, guardPool, poolDatabase } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import type { EmbeddedSurroundings } from '../program.js';

const NOTE = 'INSERT INTO effect (item, what) VALUES ($1, $2)';
const DEADLOCK = "DO $$ BEGIN RAISE 'deadlock detected' USING ERRCODE = '40P01'; END $$";
const ITEMS = ['tea', 'sold-out', 'returned', 'false', 'deadlock'];

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS effect (id SERIAL PRIMARY KEY, item TEXT NOT NULL, what TEXT NOT NULL)');
  const shop = createParticipant({ name: 'shop', defaults: '0.8', database: poolDatabase(pool), coordinator: { database }, logger });
  shop.tcc('reserve', {
    payload: z.object({ item: z.string() }),
    async try({ item }, { tx }) {
      if (item === 'sold-out') throw new BusinessRejection('OUT_OF_STOCK', 'It is sold out');
      await tx.query(NOTE, [item, 'reserved']);
      return item !== 'false';
    },
    async confirm({ item }, { tx }) {
      await tx.query(NOTE, [item, 'confirmed']);
    },
    async cancel({ item }, { tx }) {
      await tx.query(NOTE, [item, 'cancelled']);
    },
  });
  await shop.start();
  return { pool, shop, assent: new AssentClient({ coordinator: shop.coordinator, defaults: '0.8' }) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

function checkout({ assent, shop }: Shop, item: string): Promise<unknown> {
  const work = async () => {
    await assent.try('shop.reserve', { item }, { timeoutMs: 30_000 });
    if (item === 'returned') return 'ordered without a row';
    let runs = 0;
    await shop.commitWith(async (tx) => {
      runs += 1;
      await tx.query(NOTE, [item, 'stored']);
      if (item === 'deadlock' && runs === 1) await tx.query(DEADLOCK);
    });
    return `ordered in run ${runs}`;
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

/** Returns after the orders. The caller then ends the process, as a crash would. */
export async function leaveEmbedded(setting: EmbeddedSurroundings): Promise<void> {
  await orderAll(await openShop(setting));
}

/** Places the orders, or repeats those of `leaveEmbedded`. */
export async function run(setting: EmbeddedSurroundings): Promise<object> {
  const opened = await openShop(setting);
  try {
    return await orderAll(opened);
  } finally {
    await opened.assent.close();
    await opened.shop.stop();
    await opened.pool.end();
  }
}
