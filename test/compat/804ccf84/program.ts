/** The service of the build 804ccf84, ported to today's API. Its sagas had reserved with `saga.try`, and waited for their payment. */
import { AssentClient } from '@assent/client';
import { BusinessRejection, createParticipant, guardPool, type SagaContext, StepRefusedError } from '@assent/participant/standalone';
import { Pool } from 'pg';
import { z } from 'zod';
import { type EmbeddedSurroundings, sharedPool } from '../program.js';

const Order = z.object({ item: z.string() });
type Order = z.infer<typeof Order>;

const NOTE = 'INSERT INTO effect (item, what) VALUES ($1, $2)';

/** An error in the form of the package http-errors. */
const notFound = () => Object.assign(new Error('Not found'), { status: 404, statusCode: 404, expose: true });

async function payment(saga: SagaContext): Promise<void> {
  const { isPaid } = await saga.signal('payment');
  if (isPaid !== true) throw new BusinessRejection('NOT_PAID', 'The order was not paid');
}

const functions: Record<string, (order: Order, saga: SagaContext) => Promise<unknown>> = {
  async buy(order, saga) {
    const reserved = await saga.try('shop.reserve', order);
    await payment(saga);
    return reserved;
  },
  async substitute(order, saga) {
    try {
      await saga.try('shop.reserve', { item: 'sold-out' }, { id: 'wanted' });
    } catch (error) {
      if (!(error instanceof StepRefusedError)) throw error;
      await saga.try('shop.reserve', order, { id: 'substitute' });
    }
    await payment(saga);
    return 'substituted';
  },
  async release(order, saga) {
    const reservation = saga.try('shop.reserve', order);
    await reservation;
    await payment(saga);
    await saga.undo(reservation);
    return 'released';
  },
  part: async (order, saga) => saga.try('shop.reserve', order),
  async bundle(order, saga) {
    const part = await saga.child('shop.part', order);
    await payment(saga);
    return part;
  },
  async ship(order, saga) {
    await saga.try('shop.reserve', order);
    await payment(saga);
    return saga.step('shop.handOver', order, { pivot: true });
  },
};

async function openShop({ database, logger }: EmbeddedSurroundings) {
  const pool = guardPool(new Pool({ connectionString: database }));
  await pool.query('CREATE TABLE IF NOT EXISTS effect (id SERIAL PRIMARY KEY, item TEXT NOT NULL, what TEXT NOT NULL)');
  const shop = createParticipant({ name: 'shop', toRejection: false, database: sharedPool(pool), coordinator: { database }, logger });
  shop.tcc('reserve', {
    payload: Order,
    async try({ item }, { tx }) {
      if (item === 'sold-out') throw new BusinessRejection('SOLD_OUT', 'The item is sold out');
      await tx.query(NOTE, [item, 'reserved']);
      return item;
    },
    async confirm({ item }, { tx }) {
      await tx.query(NOTE, [item, 'confirmed']);
    },
    async cancel({ item }, { tx }) {
      await tx.query(NOTE, [item, 'cancelled']);
    },
  });
  let handOvers = 0;
  shop.step('handOver', {
    payload: Order,
    pivot: true,
    async action({ item }, { tx }) {
      handOvers += 1;
      // The carrier does not know the parcel yet, and the program relies on a retry.
      if (handOvers === 1) throw notFound();
      await tx.query(NOTE, [item, 'shipped']);
      return 'shipped';
    },
  });
  for (const [name, code] of Object.entries(functions)) shop.saga(name, { payload: Order }, code);
  await shop.start();
  return { pool, shop, assent: new AssentClient({ coordinator: shop.coordinator }) };
}

type Shop = Awaited<ReturnType<typeof openShop>>;

/** The saga function of each gid. */
const SAGAS = {
  paid: 'buy',
  unpaid: 'buy',
  substituted: 'substitute',
  released: 'release',
  parent: 'bundle',
  'unpaid-parent': 'bundle',
  shipped: 'ship',
};

/** Registers a TCC branch in each of three transactions, of which two throw. Returns their gids. */
async function registerBranches({ assent }: Shop): Promise<string[]> {
  const errors = { registered: undefined, refused: notFound(), failed: new Error('A bug') };
  for (const [gid, error] of Object.entries(errors)) {
    const work = async () => {
      await assent.try('shop.reserve', { item: gid });
      if (error !== undefined) throw error;
    };
    await assent.globalTransaction('register', work, { gid, deadlineMs: 600_000, commitsOnReturn: true }).catch((thrown: unknown) => {
      if (thrown !== error) throw thrown;
    });
  }
  return Object.keys(errors);
}

async function finishAll(opened: Shop, { until }: EmbeddedSurroundings): Promise<object> {
  const { assent, pool } = opened;
  for (const gid of Object.keys(SAGAS)) await assent.signal(gid, 'payment', { isPaid: !gid.startsWith('unpaid') });
  const ends: Record<string, unknown> = {};
  for (const gid of [...Object.keys(SAGAS), ...(await registerBranches(opened))]) {
    await until(`${gid} has ended`, async () => /^(committed|aborted)$/.test((await assent.get(gid))?.status ?? ''));
    const ended = await assent.get(gid);
    const { rows } = await pool.query<{ what: string }>('SELECT what FROM effect WHERE item = $1 ORDER BY id', [gid]);
    ends[gid] = [ended?.status, ended?.result ?? ended?.cause?.kind ?? null, rows.map(({ what }) => what)];
  }
  return ends;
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
