/** The whole shop with a real coordinator, over HTTP. */
import { parseFaults } from '@assent/service';
import { AssentClient, BranchRejectedError } from 'assent/client';
import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import { openShops, type Shop } from '../test/support/shop.js';
import type { ShopContracts } from './order-transactions.js';
import type { OrderView } from './orders/order.controller.js';

function theShop(openDatabase: () => Promise<TemporaryDatabase>, hasXa: boolean): void {
  const openShop = openShops(openDatabase);
  let shop: Shop;
  const modes = ['tcc', 'saga', 'code', ...(hasXa ? ['xa'] : [])];

  const open = async (faults: string | null = null) => {
    shop = await openShop(faults === null ? null : parseFaults(faults));
  };

  it.each(modes)('sells, refuses orders without stock or funds, and conserves all totals (%s)', async (mode) => {
    await open();
    // Ann could pay twice: a TCC tries both branches at once, so only one of them may have a reason to refuse.
    await shop.seed({ tea: 3, coffee: 100 }, { ann: 5_000, bob: 100 });
    const order = (account: string, sku: string, quantity: number) => ({ mode, account, lines: [{ sku, quantity }] });

    expect(await shop.place('k1', order('ann', 'tea', 2))).toMatchObject({ status: 201, body: { status: 'confirmed', amount: 1_200 } });
    expect(await shop.place('k2', order('ann', 'tea', 2))).toMatchObject({ status: 409, body: { code: 'OUT_OF_STOCK' } });
    expect(await shop.place('k3', order('bob', 'coffee', 1))).toMatchObject({
      status: 409,
      body: { code: 'INSUFFICIENT_FUNDS', detail: 'balance 1.00, requested 8.50' },
    });
    expect(await shop.totals()).toEqual({
      stock: { available: 101, reserved: 0, sold: 2, inspection: 0, writtenOff: 0 },
      money: { wallets: 3_900, frozen: 0, earned: 1_200, opened: 5_100, ledger: 0 },
    });
  });

  it('refuses orders of a sold-out SKU without a transaction, until units are returned', async () => {
    // A minute, so that no order tries it again during the test.
    shop = await openShop(null, { soldOutMs: 60_000 });
    await shop.seed({ tea: 1 }, { ann: 5_000 });
    const order = { mode: 'saga', account: 'ann', lines: [{ sku: 'tea', quantity: 2 }] };
    expect(await shop.place('k1', order)).toMatchObject({ status: 409, body: { code: 'OUT_OF_STOCK', order: { status: 'refused' } } });
    const early = await shop.place('k2', order);
    expect([early.status, early.body.code, early.body.order]).toEqual([409, 'OUT_OF_STOCK', undefined]);
    expect(await shop.read('order', '/orders')).toHaveLength(1);
    const metrics = await (await fetch(`${shop.urls.order}/metrics`)).text();
    expect(metrics).toMatch(/^shop_orders_refused_early\{service="order"\} 1$/m);
    expect((await shop.place('k3', { ...order, lines: [{ sku: 'tea', quantity: 1 }] })).status).toBe(201);

    shop = await openShop(null, { soldOutMs: 1 });
    await shop.seed({ tea: 1 }, { ann: 5_000 });
    expect((await shop.place('k1', order)).status).toBe(409);
    await fetch(`${shop.urls.inventory}/stock/tea/corrections`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'idempotency-key': 'found' },
      body: JSON.stringify({ change: 1, reason: 'found' }),
    });
    await until('the same order succeeds', async () => (await shop.place('k2', order)).status === 201);
  });

  it('begins few transactions for a sold-out SKU, however many customers want it', async () => {
    shop = await openShop(null, { soldOutMs: 1_000 });
    await shop.seed({ tea: 0 }, { ann: 5_000 });
    const order = { mode: 'saga', account: 'ann', lines: [{ sku: 'tea', quantity: 1 }] };
    const startedAtMs = performance.now();
    const keys = Array.from({ length: 320 }, (_, index) => `k${index}`);
    const customer = async () => {
      for (let key = keys.pop(); key !== undefined; key = keys.pop()) expect((await shop.place(key, order)).status).toBe(409);
    };
    await Promise.all(Array.from({ length: 64 }, customer));
    const seconds = (performance.now() - startedAtMs) / 1_000;
    expect((await shop.read<OrderView[]>('order', '/orders?limit=500')).length).toBeLessThanOrEqual(64 + 2 * Math.ceil(seconds));
  });

  it('lets another account pay if the first one cannot', async () => {
    await open();
    await shop.seed({ tea: 3 }, { ann: 100, bob: 5_000 });
    const order = { mode: 'code', account: 'ann', otherAccount: 'bob', lines: [{ sku: 'tea', quantity: 2 }] };
    const placed = await shop.place('k1', order);
    expect(placed).toMatchObject({ status: 201, body: { status: 'confirmed', account: 'bob', amount: 1_200 } });
    expect(await shop.place('k1', order)).toEqual(placed);
    expect(await shop.read('payment', '/accounts/bob')).toMatchObject({ balance: 3_800 });
    expect(await shop.place('k2', { ...order, mode: 'saga' })).toMatchObject({ body: { pointer: '/otherAccount' } });
  });

  (hasXa ? it.skip : it)('refuses orders by XA where the databases cannot carry them, and stores none', async () => {
    await open();
    await shop.seed({ tea: 3 }, { ann: 5_000 });
    const order = { mode: 'xa', account: 'ann', lines: [{ sku: 'tea', quantity: 1 }] };
    expect(await shop.place('k1', order)).toMatchObject({ status: 422, body: { code: 'xa_needs_mysql' } });
    expect(await shop.read('order', '/orders')).toEqual([]);
  });

  it('confirms an order by message at once, and then sells the goods', async () => {
    await open();
    await shop.seed({ tea: 3 }, { ann: 5_000 });
    const order = { mode: 'message', account: 'ann', lines: [{ sku: 'tea', quantity: 2 }] };
    expect(await shop.place('k1', order)).toMatchObject({ status: 201, body: { status: 'confirmed', amount: 1_200 } });
    await until('the goods are paid', async () => (await shop.read<{ earned: number }>('payment', '/totals')).earned === 1_200);
    expect(await shop.totals()).toMatchObject({ stock: { available: 1, reserved: 0, sold: 2 }, money: { wallets: 3_800, ledger: 0 } });
  });

  it('lets an initiator drive a transfer: submitted on return, rolled back on an error', async () => {
    await open();
    await shop.seed({}, { ann: 1_000, bob: 0 });
    const assent = new AssentClient<ShopContracts>({ baseUrl: shop.urls.coordinator });
    const transfer = (amount: number) =>
      assent.globalTransaction(
        'transfer',
        async (tx) => {
          await tx.try('payment.transfer', { from: 'ann', to: 'bob', amount }, { id: 'first' });
          await tx.try('payment.transfer', { from: 'ann', to: 'bob', amount }, { id: 'second' });
        },
        { wait: 'final' },
      );

    expect((await transfer(300)).transaction).toMatchObject({ status: 'committed', driver: 'initiator' });
    const failure = await transfer(250).catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(BranchRejectedError);
    expect(failure).toMatchObject({ branch: 'second', code: 'INSUFFICIENT_FUNDS', message: 'balance 1.50, requested 2.50' });
    await until('the first half is undone', async () => (await shop.read<{ frozen: number }>('payment', '/accounts/ann')).frozen === 0);
    expect(await shop.read('payment', '/accounts/ann')).toMatchObject({ id: 'ann', balance: 400, frozen: 0 });
    expect(await shop.read('payment', '/accounts/bob')).toMatchObject({ id: 'bob', balance: 600, frozen: 0 });
    await assent.close();
  });

  it('delivers a message to each of its receivers', async () => {
    await open();
    await shop.seed({ tea: 5 }, { ann: 10_000 });
    const assent = new AssentClient<ShopContracts>({ baseUrl: shop.urls.coordinator });
    const result = await assent
      .message('confirmed')
      .deliver('inventory.deduct', { lines: [{ sku: 'tea', quantity: 2 }] })
      .deliver('payment.charge', { account: 'ann', amount: 1_200 })
      .run({ wait: 'final', timeoutMs: 60_000 });
    expect(result.status).toBe('committed');
    expect(await shop.read('inventory', '/stock/tea')).toMatchObject({ available: 3, sold: 2 });
    expect(await shop.read('payment', '/accounts/ann')).toMatchObject({ balance: 8_800 });
    await assent.close();
  });

  it('shows the client the state of its transaction, and waits for the end', async () => {
    await open();
    await shop.seed({ tea: 5 }, { ann: 10_000 });
    const assent = new AssentClient<ShopContracts>({ baseUrl: shop.urls.coordinator });
    const result = await assent
      .saga('checkout', { key: 'order-77' })
      .step('inventory.deduct', { lines: [{ sku: 'tea', quantity: 2 }] }, { id: 'stock' })
      .step('payment.charge', { account: 'ann', amount: 50_000 }, { id: 'charge' })
      .run({ wait: 'final', timeoutMs: 60_000 });
    expect(result).toMatchObject({
      status: 'aborted',
      key: 'order-77',
      rejection: { branch: 'charge', code: 'INSUFFICIENT_FUNDS', message: 'balance 100.00, requested 500.00' },
    });
    expect(result.branches.map(({ id, forward, end }) => [id, forward?.outcome, end?.outcome])).toEqual([
      ['stock', 'succeeded', 'succeeded'],
      ['charge', 'rejected', expect.anything()],
    ]);
    expect((await assent.get(result.gid))?.status).toBe('aborted');
    expect(await assent.get('nobody')).toBeNull();
    await assent.close();
  });

  it('conserves all totals while one call in ten fails and one response in twenty is lost', async () => {
    await open('fail=0.1,lose=0.05,seed=3');
    await shop.seed({ tea: 20, coffee: 1_000 }, { ann: 10_000, bob: 1_000_000 });
    const orders = Array.from({ length: 40 }, (_, i) => ({
      mode: modes[(i >> 1) % modes.length],
      account: i % 3 === 0 ? 'ann' : 'bob',
      lines: [{ sku: 'tea', quantity: 1 }, ...(i % 5 === 0 ? [{ sku: 'coffee', quantity: 3 }] : [])],
    }));
    const answers = await Promise.all(orders.map((order, i) => shop.place(`k${i}`, order)));
    expect(answers.filter(({ status }) => ![201, 202, 409].includes(status))).toEqual([]);
    await until('every order has its outcome', async () => (await shop.read<OrderView[]>('order', '/orders?status=placed')).length === 0);

    const confirmed = await shop.read<OrderView[]>('order', '/orders?status=confirmed&limit=500');
    const { stock, money } = await shop.totals();
    const pieces = confirmed.flatMap(({ lines }) => lines).reduce((sum, { quantity }) => sum + quantity, 0);
    expect(stock).toMatchObject({ available: 1_020 - pieces, reserved: 0, sold: pieces });
    const paid = confirmed.reduce((sum, { amount }) => sum + amount, 0);
    expect(money).toEqual({ wallets: 1_010_000 - paid, frozen: 0, earned: paid, opened: 1_010_000, ledger: 0 });
    // An order may be refused for lack of tea while another holds the last units but then cannot pay.
    const tea = confirmed.flatMap(({ lines }) => lines).filter(({ sku }) => sku === 'tea').length;
    expect(tea).toBeGreaterThan(0);
    expect((await shop.read<{ available: number }>('inventory', '/stock/tea')).available).toBe(20 - tea);
  });
}

describe('the shop on SQLite', () => theShop(createSqliteDatabase, false));
describeOn(inMatrix(mariadb, mysqlServer), 'the shop', (server) => theShop(server.reuseDatabase, server.type === 'mysql'));
