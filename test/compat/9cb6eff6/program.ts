/**
 * A standalone participant with an embedded coordinator on PostgreSQL, written from the documentation of the build 9cb6eff6. `record.mjs` runs
 * `leaveEmbedded` with that build and dumps the database; the tests run `resume` on the dump, and `run` on empty tables.
 */
import { AssentClient } from '@assent/client';
import { BusinessRejection, createParticipant, guardPool, poolDatabase, type SagaContext } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import type { EmbeddedSurroundings } from '../program.js';

const Order = z.object({ item: z.string(), note: z.string().optional() });
type Order = z.infer<typeof Order>;

/** What differs between the deployments of the program, and what the card provider has seen. */
interface World {
  hasInsurance: boolean;
  providerHangs: boolean;
  readonly charges: string[];
}

async function approval(saga: SagaContext): Promise<unknown> {
  saga.progress({ stage: 'approval' });
  const { verdict } = await saga.signal('verdict');
  if (verdict === 'no') throw new BusinessRejection('NOT_APPROVED', 'The order was not approved');
  return verdict;
}

function sagasOf(world: World, pool: Pool): Record<string, (order: Order, saga: SagaContext) => Promise<unknown>> {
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
        world.charges.push(key);
        if (world.providerHangs) await new Promise(() => undefined);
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
      const isInsured = world.hasInsurance && saga.patched('insurance');
      if (isInsured) await saga.step('shop.book', { item: `${order.item}-insurance` }, { id: 'insurance' });
      await saga.step('shop.book', order, { id: 'goods' });
      await approval(saga);
      return { isInsured };
    },
  };
}

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const world: World = { hasInsurance: true, providerHangs: false, charges: [] };
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS booking (item TEXT NOT NULL); CREATE TABLE IF NOT EXISTS charge (key TEXT PRIMARY KEY)');
  const shop = createParticipant({ name: 'shop', database: poolDatabase(pool), coordinator: { database }, logger });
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
  for (const [name, code] of Object.entries(sagasOf(world, pool))) shop.saga(name, { payload: Order }, code);
  await shop.start();
  return { world, pool, shop, assent: new AssentClient({ coordinator: shop.coordinator }) };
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

async function beginAll(opened: Shop, { until }: EmbeddedSurroundings): Promise<void> {
  const { assent, shop, world } = opened;
  for (const [gid, name] of Object.entries(SAGAS)) {
    world.hasInsurance = gid !== 'unmarked';
    const order = gid === 'large' ? { item: gid, note: 'x'.repeat(20_000) } : { item: gid };
    const saga = assent.saga(name, { gid, policy: 'patient' }).code(`shop.${name}`, order);
    await (gid === 'approved' ? shop.transaction((tx) => shop.outbox.begin(tx, saga)) : saga.run());
    await until(`${gid} waits`, async () => (gid === 'inline' ? world.charges.length > 0 : (await waiterOf(opened, gid)) !== undefined));
    if (gid === 'greeted') await assent.signal(gid, 'greeting', { text: 'hello' });
  }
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
    await beginAll(opened, setting);
    return finishAll(opened, setting);
  });
}

/** Returns while all sagas are waiting, one of them inside its inline step. The caller then ends the process, as a crash would. */
export async function leaveEmbedded(setting: EmbeddedSurroundings): Promise<void> {
  const opened = await openShop(setting);
  opened.world.providerHangs = true;
  await beginAll(opened, setting);
}

/** Finishes what `leaveEmbedded` has left. */
export function resume(setting: EmbeddedSurroundings): Promise<object> {
  return withShop(setting, (opened) => finishAll(opened, setting));
}
