/**
 * A service with `defaults: '0.6'`, written from the documentation of the build 47625960. Its methods and handlers return values that look
 * like failures, and rely on their commit. `record.mjs` runs `leaveEmbedded` with that build and dumps the database; the tests run `resume`
 * on the dump, and `run` on empty tables.
 */
import { AssentClient, type AssentClientOptions } from '@assent/client';
import type { AssentModuleOptions } from '@assent/client/nest';
import { createParticipant, guardPool, poolDatabase } from '@assent/participant/standalone';
import { NotFoundException } from '@nestjs/common';
import { Pool } from 'pg';
import { defer } from 'rxjs';
import { z } from 'zod';
import type { EmbeddedSurroundings } from '../program.js';

const Order = z.object({ item: z.string() });
const NOTE = 'INSERT INTO effect (item, what) VALUES ($1, $2)';

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS effect (id SERIAL PRIMARY KEY, item TEXT NOT NULL, what TEXT NOT NULL)');
  const shop = createParticipant({ name: 'shop', defaults: '0.6', database: poolDatabase(pool), coordinator: { database }, logger });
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
  return { pool, shop, assent: new AssentClient({ coordinator: shop.coordinator, defaults: '0.6' }) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

async function beginSaga({ assent }: Shop, { until }: EmbeddedSurroundings): Promise<void> {
  await assent.saga('buy', { gid: 'waiting', policy: 'patient' }).code('shop.buy', { item: 'waiting' }).run();
  await until('the saga waits', async () => (await assent.get('waiting'))?.waitsFor?.[0]?.kind === 'signal');
}

function checkout({ assent }: Shop, gid: string): Promise<unknown> {
  const work = async () => {
    await assent.try('shop.reserve', { item: gid });
    return { success: false, requiresAction: true };
  };
  return assent.globalTransaction('checkout', work, { gid, deadlineMs: 600_000 }).then(
    () => 'returned',
    () => 'threw',
  );
}

async function begin(opened: Shop, setting: EmbeddedSurroundings): Promise<void> {
  await checkout(opened, 'repeated');
  await setting.until('the order has committed', async () => (await opened.assent.get('repeated'))?.status === 'committed');
  await beginSaga(opened, setting);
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

async function withShop(setting: EmbeddedSurroundings, work: (opened: Shop) => Promise<object>): Promise<object> {
  const opened = await openShop(setting);
  try {
    return await work(opened);
  } finally {
    await opened.assent.close();
    await opened.shop.stop();
    await opened.pool.end();
  }
}

export function run(setting: EmbeddedSurroundings): Promise<object> {
  return withShop(setting, async (opened) => {
    await begin(opened, setting);
    return finish(opened, setting);
  });
}

/** Returns after one order, while a saga waits for its payment. The caller then ends the process, as a crash would. */
export async function leaveEmbedded(setting: EmbeddedSurroundings): Promise<void> {
  await begin(await openShop(setting), setting);
}

/** Repeats the order of `leaveEmbedded`, and finishes its saga. */
export function resume(setting: EmbeddedSurroundings): Promise<object> {
  return withShop(setting, (opened) => finish(opened, setting));
}

/** This function only has to compile. */
export function optionsOf(url: string): AssentClientOptions & AssentModuleOptions {
  return { baseUrl: url, defaults: '0.6', propagation: { hosts: ['inventory:3000'] } };
}
