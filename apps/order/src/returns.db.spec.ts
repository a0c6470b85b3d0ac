/** Returns and cancels of confirmed orders, in the whole shop with a real coordinator. */
import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import { type Answer, openShops, type Shop } from '../test/support/shop.js';
import type { OrderView } from './orders/order.controller.js';

function returnsOfOrders(openDatabase: () => Promise<TemporaryDatabase>): void {
  const openShop = openShops(openDatabase);
  let shop: Shop;

  beforeEach(async () => {
    shop = await openShop(null, { shipping: 'on' });
    await shop.seed({ tea: 100 }, { ann: 100_000 });
  });

  const tea = (quantity: number) => [{ sku: 'tea', quantity }];
  const stock = () => shop.read<Record<string, number>>('inventory', '/totals');
  const ann = () => shop.read<Record<string, number>>('payment', '/accounts/ann');
  const order = (id: string) => shop.read<OrderView>('order', `/orders/${id}`);
  const handOver = async (id: string) => (await fetch(`${shop.urls.shipping}/shipments/${id}/hand-over`, { method: 'POST' })).status;
  const giveBack = (id: string, key: string, quantity: number) => shop.post(`/orders/${id}/returns`, key, { lines: tea(quantity) });

  /** The id of a confirmed order whose parcel is ready. */
  async function sold(quantity: number, key = 'k1'): Promise<string> {
    const { body } = await shop.place(key, { account: 'ann', lines: tea(quantity), pay: 'later' });
    const id = String(body.id);
    expect(await shop.post(`/orders/${id}/payments`, 'p1', { account: 'ann' })).toMatchObject({ status: 201 });
    await until('the parcel is ready', async () => {
      const ready = await shop.read<{ readonly order: string }[]>('shipping', '/shipments?limit=500');
      return ready.some((shipment) => shipment.order === id);
    });
    return id;
  }

  it('refund a confirmed order that is cancelled before it was handed over', async () => {
    const id = await sold(5);
    const cancelled = await shop.post(`/orders/${id}/cancel`, 'c1');
    expect(cancelled).toEqual({ status: 200, body: { order: id, status: 'cancelled', lines: tea(5), refund: 3_000, points: 30 } });
    expect(await order(id)).toMatchObject({ status: 'cancelled' });
    expect(await stock()).toMatchObject({ available: 100, reserved: 0, sold: 0 });
    expect(await ann()).toMatchObject({ balance: 100_000, points: 0 });
    expect(await handOver(id)).toBe(409);
    expect(await shop.post(`/orders/${id}/cancel`, 'c1')).toEqual(cancelled);
  });

  it('put goods back on the shelf before the hand-over, and into the inspection afterwards', async () => {
    const id = await sold(5);
    const first = await giveBack(id, 'r1', 2);
    expect(first).toEqual({ status: 201, body: { order: id, status: 'returned', lines: tea(2), refund: 1_200, points: 12 } });
    expect(await stock()).toMatchObject({ available: 97, sold: 3 });

    expect(await handOver(id)).toBe(200);
    await until('the order is shipped', async () => (await order(id)).shippedAt !== null);
    expect(await shop.post(`/orders/${id}/cancel`, 'c1')).toMatchObject({ status: 409, body: { code: 'HANDED_OVER' } });
    expect(await giveBack(id, 'r2', 4)).toMatchObject({
      status: 409,
      body: { code: 'RETURN_TOO_LARGE', detail: '3 of 5 units of tea can be returned, requested 4' },
    });
    expect(await giveBack(id, 'r3', 3)).toMatchObject({ status: 201, body: { refund: 1_800, points: 18 } });
    expect(await stock()).toMatchObject({ available: 97, sold: 0, inspection: 3 });
    expect(await ann()).toMatchObject({ balance: 100_000, points: 0 });
    expect(await order(id)).toMatchObject({ status: 'confirmed' });

    expect(await giveBack(id, 'r1', 2)).toEqual(first);
    expect(await giveBack(id, 'r1', 1)).toMatchObject({ status: 422, body: { code: 'idempotency_key_reused' } });
  });

  it('are not taken for a cancel with the same idempotency key, nor a cancel for a return', async () => {
    const id = await sold(3);
    expect(await giveBack(id, 'r1', 1)).toMatchObject({ status: 201 });
    expect(await shop.post(`/orders/${id}/cancel`, 'r1')).toMatchObject({ status: 422, body: { code: 'idempotency_key_reused' } });
    expect(await order(id)).toMatchObject({ status: 'confirmed' });
    const cancelled = await shop.post(`/orders/${id}/cancel`, 'c1');
    expect(cancelled).toMatchObject({ status: 200, body: { status: 'cancelled', lines: tea(2), refund: 1_200 } });
    expect(await shop.post(`/orders/${id}/cancel`, 'c1')).toEqual(cancelled);
    expect(await giveBack(id, 'c1', 2)).toMatchObject({ status: 422, body: { code: 'idempotency_key_reused' } });
  });

  it('accept one of two returns that together exceed the order', async () => {
    const ids = await Promise.all(['k1', 'k2', 'k3', 'k4'].map((key) => sold(5, key)));
    const answers = await Promise.all(ids.flatMap((id) => [giveBack(id, 'two', 2), giveBack(id, 'four', 4), giveBack(id, 'two', 2)]));
    let returned = 0;
    for (let i = 0; i < answers.length; i += 3) {
      const [two, four, twoAgain] = answers.slice(i, i + 3) as [Answer, Answer, Answer];
      expect([two.status, four.status].sort()).toEqual([201, 409]);
      expect(twoAgain).toEqual(two);
      returned += two.status === 201 ? 2 : 4;
    }
    expect(await stock()).toMatchObject({ available: 80 + returned, sold: 20 - returned });
    expect(await ann()).toMatchObject({ balance: 100_000 - 600 * (20 - returned) });
  });

  it('either cancel an order or let the warehouse hand it over', async () => {
    const ids = await Promise.all(Array.from({ length: 6 }, (_, i) => sold(1, `k${i}`)));
    const races = await Promise.all(
      ids.map(async (id) => {
        const [cancelled, handedOver] = await Promise.all([shop.post(`/orders/${id}/cancel`, 'c1'), handOver(id)]);
        return `${cancelled.status === 200 ? 'cancelled' : String(cancelled.body.code)} ${handedOver}`;
      }),
    );
    const shipped = races.filter((race) => race === 'HANDED_OVER 200').length;
    expect(races.filter((race) => race === 'cancelled 409')).toHaveLength(6 - shipped);
    expect(await stock()).toMatchObject({ available: 100 - shipped, sold: shipped });
    expect(await ann()).toMatchObject({ balance: 100_000 - 600 * shipped });
  });

  it('refund orders that were paid at once too', async () => {
    const { body } = await shop.place('k1', { mode: 'saga', account: 'ann', lines: tea(2) });
    expect(await shop.post(`/orders/${String(body.id)}/cancel`, 'c1')).toMatchObject({ status: 200, body: { refund: 1_200, points: 0 } });
    expect(await ann()).toMatchObject({ balance: 100_000, points: 0 });
  });
}

describe('returns on SQLite', () => returnsOfOrders(createSqliteDatabase));
describeOn(inMatrix(mariadb, mysqlServer), 'returns', (server) => returnsOfOrders(server.reuseDatabase));
