/** Orders that are paid later, in the whole shop with a real coordinator. */
import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import { openShops, type Shop } from '../test/support/shop.js';
import type { OrderOptions } from './configuration.js';
import type { OrderView } from './orders/order.controller.js';

function ordersPaidLater(openDatabase: () => Promise<TemporaryDatabase>): void {
  const openShop = openShops(openDatabase);
  let shop: Shop;

  const open = async (options: Partial<OrderOptions> = {}) => {
    shop = await openShop(null, options);
    await shop.seed({ tea: 10, cup: 10 }, { ann: 10_000, bob: 100 });
  };

  const teaAndCup = [
    { sku: 'tea', quantity: 2 },
    { sku: 'cup', quantity: 1 },
  ];
  const reserve = async (key = 'k1', lines: object[] = teaAndCup) => {
    const { status, body } = await shop.place(key, { account: 'ann', lines, pay: 'later' });
    expect([status, body.status]).toEqual([201, 'awaiting_payment']);
    return String(body.id);
  };
  const statusOf = async (id: string) => (await shop.read<OrderView>('order', `/orders/${id}`)).status;
  const stock = () => shop.read<Record<string, number>>('inventory', '/totals');

  it('reserves the goods until the customer pays, and then sells them', async () => {
    await open();
    const id = await reserve();
    expect(await stock()).toMatchObject({ available: 17, reserved: 3, sold: 0 });
    const paid = await shop.post(`/orders/${id}/payments`, 'p1', { account: 'ann' });
    expect(paid).toEqual({
      status: 201,
      body: { order: id, payment: 'p1', status: 'confirmed', account: 'ann', amount: 2_400, points: 24 },
    });
    expect(await statusOf(id)).toBe('confirmed');
    expect(await stock()).toMatchObject({ available: 17, reserved: 0, sold: 3 });
    expect(await shop.read('payment', '/accounts/ann')).toMatchObject({ balance: 7_600, points: 24 });
    expect(await shop.post(`/orders/${id}/payments`, 'p1', { account: 'ann' })).toEqual(paid);
    expect(await shop.post(`/orders/${id}/payments`, 'p1', { account: 'bob' })).toMatchObject({ body: { code: 'idempotency_key_reused' } });
    expect(await shop.post(`/orders/${id}/payments`, 'p2', { account: 'ann' })).toMatchObject({
      status: 409,
      body: { code: 'ALREADY_PAID' },
    });
  });

  it('keeps the goods after a refused payment, for another account', async () => {
    await open();
    const id = await reserve();
    const refused = await shop.post(`/orders/${id}/payments`, 'p1', { account: 'bob' });
    expect(refused).toMatchObject({ status: 409, body: { code: 'INSUFFICIENT_FUNDS', payUntil: expect.any(String) } });
    const byMerchant = await shop.post(`/orders/${id}/payments`, 'p0', { account: 'merchant' });
    expect(byMerchant).toMatchObject({ status: 422, body: { pointer: '/account' } });
    expect(await statusOf(id)).toBe('awaiting_payment');
    expect(await stock()).toMatchObject({ reserved: 3, sold: 0 });
    expect(await shop.post(`/orders/${id}/payments`, 'p2', { account: 'ann' })).toMatchObject({ status: 201 });
    expect(await shop.post(`/orders/${id}/payments`, 'p1', { account: 'bob' })).toEqual(refused);
  });

  it('refuses an order without stock, and holds nothing', async () => {
    await open();
    const lines = [...teaAndCup, { sku: 'tea', quantity: 9 }];
    const answer = await shop.place('k1', { account: 'ann', lines, pay: 'later' });
    expect(answer).toMatchObject({ status: 409, body: { code: 'OUT_OF_STOCK', order: { status: 'refused' } } });
    expect(await stock()).toMatchObject({ available: 20, reserved: 0 });
  });

  it('cancels an unpaid order at once', async () => {
    await open();
    const id = await reserve();
    const cancelled = await shop.post(`/orders/${id}/cancel`, 'c1');
    expect(cancelled).toEqual({ status: 200, body: { order: id, status: 'cancelled', lines: [], refund: 0, points: 0 } });
    await until('the goods are released', async () => (await stock()).reserved === 0);
    expect(await shop.post(`/orders/${id}/cancel`, 'c1')).toEqual(cancelled);
    expect(await shop.post(`/orders/${id}/payments`, 'p1', { account: 'ann' })).toMatchObject({ body: { code: 'ORDER_CANCELLED' } });
  });

  it('charges once when several payments are requested at the same time', async () => {
    await open();
    const id = await reserve();
    const pay = (key: string) => shop.post(`/orders/${id}/payments`, key, { account: 'ann' });
    const answers = await Promise.all(['p1', 'p2', 'p1', 'p3'].map(pay));
    const codes = answers.map(({ status, body }) => (status === 201 ? 'paid' : String(body.code)));
    expect(new Set(answers.filter(({ status }) => status === 201).map(({ body }) => body.payment)).size).toBe(1);
    expect(codes.filter((code) => !['paid', 'PAYMENT_UNDER_WAY', 'ALREADY_PAID'].includes(code))).toEqual([]);
    expect(await shop.read('payment', '/accounts/ann')).toMatchObject({ balance: 7_600 });
  });

  it('cancels an order that is not paid in time, and releases the goods', async () => {
    await open({ payWithinMs: 1_500 });
    const { body } = await shop.place('k1', { account: 'ann', lines: teaAndCup, pay: 'later' });
    const id = String(body.id);
    await until('the order has expired', async () => (await statusOf(id)) === 'cancelled');
    await until('the goods are released', async () => (await stock()).reserved === 0);
    expect(await stock()).toMatchObject({ available: 20, sold: 0 });
    expect(await shop.post(`/orders/${id}/payments`, 'p1', { account: 'ann' })).toMatchObject({
      status: 409,
      body: { code: 'ORDER_EXPIRED' },
    });
  });

  it('either sells or releases the goods of orders that are paid in their last moment', async () => {
    await open({ payWithinMs: 1_500 });
    const keys = Array.from({ length: 10 }, (_, i) => `k${i}`);
    const placed = await Promise.all(
      keys.map((key) => shop.place(key, { account: 'ann', lines: [{ sku: 'tea', quantity: 1 }], pay: 'later' })),
    );
    const ids = placed.map(({ body }) => String(body.id));
    const answers = await Promise.all(
      ids.map(async (id, i) => {
        const payUntil = String((await shop.read<OrderView>('order', `/orders/${id}`)).payUntil);
        await new Promise((resolve) => setTimeout(resolve, Date.parse(payUntil) - Date.now() - 20 * i));
        return shop.post(`/orders/${id}/payments`, 'p', { account: 'ann' });
      }),
    );
    await until('every order is final', async () => {
      const statuses = await Promise.all(ids.map(statusOf));
      return statuses.every((status) => status === 'confirmed' || status === 'cancelled') && (await stock()).reserved === 0;
    });
    const paid = answers.filter(({ status }) => status === 201).length;
    expect(answers.filter(({ status, body }) => status !== 201 && body.code !== 'ORDER_EXPIRED')).toEqual([]);
    expect(await shop.read<OrderView[]>('order', '/orders?status=confirmed')).toHaveLength(paid);
    expect(await stock()).toMatchObject({ available: 20 - paid, reserved: 0, sold: paid });
    expect(await shop.read('payment', '/accounts/ann')).toMatchObject({ balance: 10_000 - 600 * paid });
  });
}

describe('orders that are paid later on SQLite', () => ordersPaidLater(createSqliteDatabase));
describeOn(inMatrix(mariadb, mysqlServer), 'orders that are paid later', (server) => ordersPaidLater(server.reuseDatabase));
