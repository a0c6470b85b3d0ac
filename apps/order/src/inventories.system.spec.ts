/** The shop with two inventories: `inventory` has the tea, `eu` has the cups, and also some tea. */
import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { describeOnNats, startNats } from '../../../test/support/nats.js';
import { until } from '../../../test/support/until.js';
import { Shop } from '../test/support/shop.js';
import { Product } from './catalogue.js';
import { Order } from './orders/order.js';

const headers = { 'content-type': 'application/json' };

/** Opens a shop with its products, in which Ann can buy all of them. `units`: by inventory and SKU. */
async function openShop(shop: Shop, options: Parameters<Shop['open']>[1], units: Readonly<Record<string, Record<string, number>>>) {
  await shop.open(null, options, ['eu']);
  await shop.seed(units.inventory ?? {}, { ann: 1_000_000 });
  for (const [sku, available] of Object.entries(units.eu ?? {})) await put(`${urlOf(shop, 'eu')}/stock/${sku}`, { available });
  await put(`${shop.urls.order}/products/cup`, { price: 1_000, inventory: 'eu' });
}

async function put(url: string, body: object): Promise<void> {
  const answer = await fetch(url, { method: 'PUT', headers, body: JSON.stringify(body) });
  expect([url, answer.ok]).toEqual([url, true]);
}

const urlOf = (shop: Shop, name: string) => shop.inventories.get(name)?.url ?? shop.urls.inventory;

async function stockOf(shop: Shop, name: string): Promise<Record<string, number>> {
  const totals = (await (await fetch(`${urlOf(shop, name)}/totals`)).json()) as Record<string, number>;
  return Object.fromEntries(Object.entries(totals).filter(([, count]) => count !== 0));
}

function twoInventories(openDatabase: () => Promise<TemporaryDatabase>): void {
  let shop: Shop;
  beforeAll(async () => {
    shop = new Shop(openDatabase);
    await openShop(shop, { shipping: 'on' }, { inventory: { tea: 10 }, eu: { cup: 5 } });
  });
  afterAll(() => shop.close());

  const stocks = async () => {
    await shop.totals();
    return [await stockOf(shop, 'inventory'), await stockOf(shop, 'eu')];
  };
  const teaAndCups = (cups: number) => [
    { sku: 'tea', quantity: 2 },
    { sku: 'cup', quantity: cups },
  ];

  it.each(['tcc', 'saga', 'code', 'later'])(
    'an order over both leaves the first as it was if the second is sold out (%s)',
    async (mode) => {
      const payment = mode === 'later' ? { pay: 'later' } : { mode };
      const refused = await shop.place(`refused-${mode}`, { ...payment, account: 'ann', lines: teaAndCups(6) });
      expect(refused).toMatchObject({ status: 409, body: { code: 'OUT_OF_STOCK', detail: 'cup has 5 left, requested 6' } });
      expect(await stocks()).toEqual([{ available: 10 }, { available: 5 }]);
    },
  );

  it('an order over both is paid later, and returned to both', async () => {
    const { status, body } = await shop.place('later', { pay: 'later', account: 'ann', lines: teaAndCups(1) });
    expect(status).toBe(201);
    expect(await stocks()).toEqual([
      { available: 8, reserved: 2 },
      { available: 4, reserved: 1 },
    ]);
    expect((await shop.post(`/orders/${String(body.id)}/payments`, 'p1', { account: 'ann' })).status).toBe(201);
    // The product has moved since, but not the goods of the order.
    await put(`${shop.urls.order}/products/cup`, { price: 1_000, inventory: 'inventory' });
    expect(await stocks()).toEqual([
      { available: 8, sold: 2 },
      { available: 4, sold: 1 },
    ]);
    expect((await shop.post(`/orders/${String(body.id)}/cancel`, 'c1')).status).toBe(200);
    expect(await stocks()).toEqual([{ available: 10 }, { available: 5 }]);
    await put(`${shop.urls.order}/products/cup`, { price: 1_000, inventory: 'eu' });
  });

  it('an unpaid order is released by both', async () => {
    const { body } = await shop.place('unpaid', { pay: 'later', account: 'ann', lines: teaAndCups(1) });
    expect((await shop.post(`/orders/${String(body.id)}/cancel`, 'c2')).status).toBe(200);
    await until('the units are available again', async () => JSON.stringify(await stocks()) === '[{"available":10},{"available":5}]');
  });

  it.each([
    ['Inventory', 'unknown_participant'],
    ['payment', 'invalid_request'],
  ])('a product in the inventory "%s" is refused', async (inventory, code) => {
    const answer = await fetch(`${shop.urls.order}/products/jug`, {
      method: 'PUT',
      headers,
      body: JSON.stringify({ price: 100, inventory }),
    });
    expect([answer.status, await answer.json()]).toMatchObject([422, { code, pointer: '/inventory' }]);
  });

  it.each(['tcc', 'saga', 'later'])('an order of a stored product with an unknown inventory is refused (%s)', async (mode) => {
    await shop.orderDatabase.manager.save(Product, { sku: 'vase', price: 100, inventory: 'Inventory' });
    const payment = mode === 'later' ? { pay: 'later' } : { mode };
    const order = { ...payment, account: 'ann', lines: ['tea', 'vase'].map((sku) => ({ sku, quantity: 1 })) };
    expect(await shop.place(`vase-${mode}`, order)).toMatchObject({
      status: 409,
      body: { detail: expect.stringContaining('no inventory "Inventory"') as string, order: { status: 'refused' } },
    });
    expect(await stocks()).toEqual([{ available: 10 }, { available: 5 }]);
  });

  it('a stored order with an unknown inventory is refused without a request', async () => {
    const lines = [{ sku: 'vase', quantity: 1, price: 100, inventory: 'Inventory' }];
    const ids = { id: 'stuck', gid: 'stuck', idempotencyKey: 'stuck', contentHash: 'stuck' };
    const times = { createdAtMs: 1, updatedAtMs: 1 };
    await shop.orderDatabase.manager.insert(Order, {
      ...ids,
      ...times,
      mode: 'saga',
      status: 'placed',
      account: 'ann',
      amount: 100,
      lines,
    });
    await until('the order is refused', async () => (await shop.read<Order>('order', '/orders/stuck')).status === 'refused');
  });

  it('a transfer is made once, and refused without enough units or for an unknown SKU', async () => {
    const transfer = (key: string, from: string, to: string, sku: string, quantity: number) =>
      shop.post('/transfers', key, { from, to, lines: [{ sku, quantity }] });
    expect(await transfer('t1', 'eu', 'inventory', 'cup', 6)).toMatchObject({ status: 409, body: { code: 'OUT_OF_STOCK' } });
    expect(await transfer('t2', 'eu', 'inventory', 'cup', 2)).toMatchObject({ status: 409, body: { code: 'UNKNOWN_SKU' } });
    expect(await stocks()).toEqual([{ available: 10 }, { available: 5 }]);
    await put(`${urlOf(shop, 'inventory')}/stock/cup`, { available: 0 });
    const moved = await transfer('t3', 'eu', 'inventory', 'cup', 2);
    expect(moved).toMatchObject({ status: 201, body: { status: 'arrived', from: 'eu', to: 'inventory' } });
    expect(await transfer('t3', 'eu', 'inventory', 'cup', 2)).toEqual(moved);
    expect(await transfer('t3', 'eu', 'inventory', 'cup', 1)).toMatchObject({ status: 422, body: { code: 'idempotency_key_reused' } });
    expect(await transfer('t4', 'eu', 'eu', 'cup', 1)).toMatchObject({ status: 422, body: { pointer: '/to' } });
    expect(await transfer('t5', 'eu', 'mars', 'cup', 1)).toMatchObject({ status: 422, body: { code: 'unknown_participant' } });
    expect(await stocks()).toEqual([{ available: 12 }, { available: 3 }]);
  });
}

/** The coordinator can reach `inventory`, but not `eu`. */
async function sellsApart(openDatabase: () => Promise<TemporaryDatabase>): Promise<void> {
  const server = await startNats();
  const shop = new Shop(openDatabase);
  try {
    await openShop(
      shop,
      { nats: { servers: [`127.0.0.1:${server.port}`] }, waitMs: 5_000, shipping: 'on' },
      { inventory: { tea: 10 }, eu: { tea: 5, cup: 5 } },
    );
    /** Returns how many of these orders were confirmed. */
    const sell = async (name: string, orders: number) => {
      const order = { mode: 'saga', account: 'ann', lines: [{ sku: 'tea', quantity: 1 }] };
      const answers = await Promise.all(Array.from({ length: orders }, (_, index) => shop.place(`${name}-${index}`, order)));
      return answers.filter(({ status }) => status === 201).length;
    };
    const link = shop.inventories.get('eu')?.link;
    link?.partition();
    const transfer = () => shop.post('/transfers', 't1', { from: 'inventory', to: 'eu', lines: [{ sku: 'tea', quantity: 3 }] });
    expect(await transfer()).toMatchObject({ status: 202, body: { status: 'under_way' } });
    expect(await sell('inventory', 12)).toBe(7);
    expect([await stockOf(shop, 'inventory'), await stockOf(shop, 'eu')]).toEqual([{ sold: 7 }, { available: 10 }]);
    link?.heal();
    await until('the units have arrived', async () => (await transfer()).status === 201);
    await put(`${shop.urls.order}/products/tea`, { price: 600, inventory: 'eu' });
    expect(await sell('eu', 12)).toBe(8);
    expect([await stockOf(shop, 'inventory'), await stockOf(shop, 'eu')]).toEqual([{ sold: 7 }, { available: 5, sold: 8 }]);
    const sales = async () => JSON.stringify(await shop.read('order', '/sales'));
    await until('the order service has counted all', async () => (await sales()) === '[{"sku":"tea","sold":15}]');
    const { findings, participants } = await reconcile(shop);
    const compared = participants.map(({ name, problem }) => [name, problem]).sort();
    expect([findings, compared]).toEqual([{}, ['eu', 'inventory', 'order', 'payment', 'shipping'].map((name) => [name, undefined])]);
  } finally {
    await shop.close();
    await server.stop();
  }
}

interface Run {
  readonly state: string;
  readonly findings: object;
  readonly participants: readonly { readonly name: string; readonly problem?: string }[];
}

async function reconcile({ urls }: Shop): Promise<Run> {
  const runs = `${urls.coordinator}/v1/reconciliations`;
  const begun = await fetch(runs, { method: 'POST', headers, body: JSON.stringify({ to: new Date(Date.now() + 60_000).toISOString() }) });
  expect(begun.status).toBe(201);
  const { id } = (await begun.json()) as { id: string };
  const run = async () => (await (await fetch(`${runs}/${id}`)).json()) as Run;
  await until('the reconciliation has finished', async () => (await run()).state === 'finished');
  return run();
}

describe('a shop with two inventories', () => twoInventories(createSqliteDatabase));
describeOn(inMatrix(mariadb, mysqlServer), 'a shop with two inventories', (server) => twoInventories(server.reuseDatabase));
describeOnNats('two inventories without a link', () => {
  it('sell exactly their shares, and a transfer arrives afterwards', () => sellsApart(createSqliteDatabase));
});
