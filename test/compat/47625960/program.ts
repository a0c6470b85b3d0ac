/**
 * The service of the build 47625960, ported to today's API. It had committed one order, and a saga waited for its payment. Its methods and
 * handlers return records that look like failures, and rely on their commit.
 */
import { AssentClient } from '@assent/client';
import { createParticipant, guardPool } from '@assent/participant/standalone';
import { NotFoundException } from '@nestjs/common';
import { Pool } from 'pg';
import { defer } from 'rxjs';
import { z } from 'zod';
import { type EmbeddedSurroundings, sharedPool } from '../program.js';

const Order = z.object({ item: z.string() });
const NOTE = 'INSERT INTO effect (item, what) VALUES ($1, $2)';

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS effect (id SERIAL PRIMARY KEY, item TEXT NOT NULL, what TEXT NOT NULL)');
  const shop = createParticipant({ name: 'shop', isFailure: false, database: sharedPool(pool), coordinator: { database }, logger });
  shop.tcc('reserve', {
    payload: Order,
    async try({ item }, { tx }) {
      if (item === 'unknown') throw new NotFoundException('No such item');
      await tx.query(NOTE, [item, 'reserved']);
      return { success: false, reason: 'back order' };
    },
    async confirm({ item }, { tx }) {
      await tx.query(NOTE, [item, 'confirmed']);
    },
    async cancel({ item }, { tx }) {
      await tx.query(NOTE, [item, 'cancelled']);
    },
  });
  shop.saga('buy', { payload: Order }, async (order, saga) => {
    await saga.try('shop.reserve', order);
    const quote = await saga.run('quote', () => defer(async () => ({ ok: false })), { undo: () => undefined });
    await saga.signal('payment');
    return quote;
  });
  await shop.start();
  return { pool, shop, assent: new AssentClient({ coordinator: shop.coordinator, isFailure: false }) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

function checkout({ assent }: Shop, gid: string): Promise<unknown> {
  const work = async () => {
    await assent.try('shop.reserve', { item: gid });
    return { success: false, requiresAction: true };
  };
  return assent.globalTransaction('checkout', work, { gid, deadlineMs: 600_000, commitsOnReturn: true }).then(
    () => 'returned',
    () => 'threw',
  );
}

async function finish(opened: Shop, { until }: EmbeddedSurroundings): Promise<object> {
  const { assent, pool } = opened;
  await assent.signal('waiting', 'payment', {});
  const ends: Record<string, unknown> = { calls: [await checkout(opened, 'repeated'), await checkout(opened, 'unknown')] };
  for (const gid of ['waiting', 'repeated', 'unknown']) {
    await until(`${gid} has ended`, async () => /^(committed|aborted)$/.test((await assent.get(gid))?.status ?? ''));
    const ended = await assent.get(gid);
    const { rows } = await pool.query<{ what: string }>('SELECT what FROM effect WHERE item = $1 ORDER BY id', [gid]);
    ends[gid] = [ended?.status, ended?.result ?? ended?.cause?.kind ?? null, rows.map(({ what }) => what)];
  }
  return ends;
}

/** Repeats the recorded order, and finishes the saga. */
export async function resume(setting: EmbeddedSurroundings): Promise<object> {
  const opened = await openShop(setting);
  try {
    return await finish(opened, setting);
  } finally {
    await opened.assent.close();
    await opened.shop.stop();
    await opened.pool.end();
  }
}
