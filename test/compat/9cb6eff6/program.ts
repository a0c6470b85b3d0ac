/**
 * The service of the build 9cb6eff6, ported to today's API. Its sagas waited for a signal or for a child, and one was inside its inline
 * step. The saga `unmarked` had started before the patch `insurance` was deployed.
 */
import { AssentClient } from '@assent/client';
import { BusinessRejection, createParticipant, guardPool, type SagaContext } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import { type EmbeddedSurroundings, sharedPool } from '../program.js';

const Order = z.object({ item: z.string(), note: z.string().optional() });
type Order = z.infer<typeof Order>;

async function approval(saga: SagaContext): Promise<unknown> {
  saga.progress({ stage: 'approval' });
  const { verdict } = await saga.signal('verdict');
  if (verdict === 'no') throw new BusinessRejection('NOT_APPROVED', 'The order was not approved');
  return verdict;
}

function sagasOf(pool: Pool): Record<string, (order: Order, saga: SagaContext) => Promise<unknown>> {
  return {
    async approve(order, saga) {
      const booked = await saga.step('shop.book', order);
      return { booked, verdict: await approval(saga) };
    },
    async greet(order, saga) {
      await saga.step('shop.book', order);
      await approval(saga);
      return saga.signal('greeting');
    },
    async pay(order, saga) {
      await saga.step('shop.book', order);
      const charge = async ({ key }: { key: string }) => {
        await pool.query('INSERT INTO charge VALUES ($1) ON CONFLICT DO NOTHING', [key]);
        return 'charged';
      };
      return saga.run('card', charge, { undo: 'none' });
    },
    part: async (order, saga) => saga.step('shop.book', order),
    async bundle({ item }, saga) {
      const parts = await Promise.all(['a', 'b'].map((part) => saga.child('shop.part', { item: `${item}-${part}` })));
      return { parts, verdict: await approval(saga) };
    },
    delegate: async (order, saga) => saga.child('shop.approve', order),
    async insure(order, saga) {
      const isInsured = saga.patched('insurance');
      if (isInsured) await saga.step('shop.book', { item: `${order.item}-insurance` }, { id: 'insurance' });
      await saga.step('shop.book', order, { id: 'goods' });
      await approval(saga);
      return { isInsured };
    },
  };
}

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS booking (item TEXT NOT NULL); CREATE TABLE IF NOT EXISTS charge (key TEXT PRIMARY KEY)');
  const shop = createParticipant({ name: 'shop', database: sharedPool(pool), coordinator: { database }, logger });
  shop.step('book', {
    payload: Order,
    async action({ item, note = '' }, { tx }) {
      await tx.query('INSERT INTO booking VALUES ($1)', [item]);
      return `${item}:${note.length}`;
    },
    async compensate({ item }, { tx }) {
      await tx.query('DELETE FROM booking WHERE item = $1', [item]);
    },
  });
  for (const [name, code] of Object.entries(sagasOf(pool))) shop.saga(name, { payload: Order }, code);
  await shop.start();
  return { pool, shop, assent: new AssentClient({ coordinator: shop.coordinator }) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

/** The saga function of each gid. */
const SAGAS = {
  unmarked: 'insure',
  marked: 'insure',
  approved: 'approve',
  declined: 'approve',
  large: 'approve',
  greeted: 'greet',
  parent: 'bundle',
  'declined-parent': 'bundle',
  delegated: 'delegate',
  inline: 'pay',
};

/** Returns the gid of the saga that waits for the verdict, which is either this one or its child. */
async function waiterOf({ assent }: Shop, gid: string): Promise<string | undefined> {
  const waiter = gid === 'delegated' ? (await assent.get(gid))?.waitsFor?.[0]?.gid : gid;
  return waiter !== undefined && (await assent.get(waiter))?.waitsFor?.[0]?.kind === 'signal' ? waiter : undefined;
}

async function finishAll(opened: Shop, { until }: EmbeddedSurroundings): Promise<object> {
  const { assent, pool } = opened;
  const ends: Record<string, unknown> = {};
  for (const gid of Object.keys(SAGAS)) {
    if (gid !== 'inline')
      await assent.signal((await waiterOf(opened, gid)) ?? '', 'verdict', { verdict: gid.startsWith('declined') ? 'no' : 'yes' });
    await until(`${gid} has ended`, async () => /^(committed|aborted)$/.test((await assent.get(gid))?.status ?? ''));
    const ended = await assent.get(gid);
    ends[gid] = [ended?.status, ended?.result ?? ended?.rejection?.code];
  }
  const { rows } = await pool.query<{ item: string }>('SELECT item FROM booking');
  return { ends, booked: rows.map(({ item }) => item).sort(), charges: (await pool.query('SELECT key FROM charge')).rowCount };
}

export async function resume(setting: EmbeddedSurroundings): Promise<object> {
  const opened = await openShop(setting);
  try {
    return await finishAll(opened, setting);
  } finally {
    await opened.assent.close();
    await opened.shop.stop();
    await opened.pool.end();
  }
}
