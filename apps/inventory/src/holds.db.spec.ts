import { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../test/support/databases.js';
import { inventoryOf, openOn } from '../test/running-inventory.js';

describeOn([sqlite, inMatrix(mariadb, mysqlServer)], 'the units of an unpaid order', (dbms) => {
  const inventory = inventoryOf(openOn(dbms));
  const payUntilMs = Date.now() + 900_000;

  /** An order, with functions that call the contracts for it. */
  const anOrder = (order: string, lines: readonly { readonly sku: string; readonly quantity: number }[]) => ({
    hold: () => inventory().branch('inventory.hold', { order, payUntilMs, lines }),
    release: () => inventory().branch('inventory.release', { order, lines }),
    sell: () => inventory().branch('inventory.sellHeld', { order, payUntilMs, lines }),
    held: () =>
      inventory()
        .app.get(DataSource)
        .query('SELECT sku, quantity, held_until AS untilMs FROM stock_hold WHERE order_id = ? ORDER BY sku', [order]),
  });

  it('are reserved until it is paid, then sold', async () => {
    await inventory().stockUp('tea', 10);
    const order = anOrder('paid', [{ sku: 'tea', quantity: 3 }]);
    expect((await order.hold().call('action')).status).toBe(204);
    expect(await inventory().placesOf('tea')).toEqual({ available: 7, reserved: 3 });
    expect(await order.held()).toEqual([{ sku: 'tea', quantity: 3, untilMs: payUntilMs }]);
    const sale = order.sell();
    expect([(await sale.call('action')).status, (await sale.call('action', 2)).status]).toEqual([204, 204]);
    expect(await inventory().placesOf('tea')).toEqual({ available: 7, sold: 3 });
    expect(await order.held()).toEqual([]);
  });

  it('are held again if the payment is refused', async () => {
    await inventory().stockUp('cup', 5);
    const order = anOrder('declined', [{ sku: 'cup', quantity: 2 }]);
    await order.hold().call('action');
    const sale = order.sell();
    await sale.call('action');
    expect((await sale.call('compensate')).status).toBe(204);
    expect(await inventory().placesOf('cup')).toEqual({ available: 3, reserved: 2 });
    expect(await order.held()).toEqual([{ sku: 'cup', quantity: 2, untilMs: payUntilMs }]);
    expect((await order.sell().call('action')).status).toBe(204);
  });

  it('are available again after its expiry, or if the order cannot be opened', async () => {
    await inventory().stockUp('pot', 5);
    const expired = anOrder('expired', [{ sku: 'pot', quantity: 2 }]);
    await expired.hold().call('action');
    expect((await expired.release().call('deliver')).status).toBe(204);
    const refused = anOrder('not-opened', [{ sku: 'pot', quantity: 5 }]);
    const hold = refused.hold();
    await hold.call('action');
    expect((await hold.call('compensate')).status).toBe(204);
    expect(await inventory().placesOf('pot')).toEqual({ available: 5 });
    expect(await refused.held()).toEqual([]);
  });

  it('are held for the whole order or not at all', async () => {
    await inventory().stockUp('bowl', 10);
    await inventory().stockUp('spoon', 1);
    const lines = [
      { sku: 'bowl', quantity: 1 },
      { sku: 'spoon', quantity: 1 },
      { sku: 'spoon', quantity: 1 },
    ];
    const order = anOrder('too-large', lines);
    expect(await order.hold().call('action')).toMatchObject({
      status: 409,
      body: { code: 'OUT_OF_STOCK', detail: 'spoon has 1 left, requested 2' },
    });
    expect([await inventory().placesOf('bowl'), await order.held()]).toEqual([{ available: 10 }, []]);
  });

  it('cannot be sold once they are released', async () => {
    await inventory().stockUp('lamp', 5);
    const order = anOrder('gone', [{ sku: 'lamp', quantity: 2 }]);
    expect(await order.sell().call('action')).toMatchObject({ status: 409, body: { code: 'HOLD_GONE' } });
    await order.hold().call('action');
    await order.release().call('deliver');
    expect(await order.sell().call('action')).toMatchObject({ status: 409, body: { code: 'HOLD_GONE' } });
    expect(await inventory().placesOf('lamp')).toEqual({ available: 5 });
  });

  it('are released later if a restored backup has lost the hold', async () => {
    await inventory().stockUp('rug', 5);
    const order = anOrder('restored', [{ sku: 'rug', quantity: 2 }]);
    const release = order.release();
    expect((await release.call('deliver')).status).toBe(500);
    await order.hold().call('action');
    expect((await release.call('deliver', 2)).status).toBe(204);
    expect(await inventory().placesOf('rug')).toEqual({ available: 5 });
  });

  it('are held and released for many orders of the same SKUs without a deadlock', async () => {
    await inventory().stockUp('left', 1_000);
    await inventory().stockUp('right', 1_000);
    const there = [
      { sku: 'left', quantity: 1 },
      { sku: 'right', quantity: 2 },
    ];
    const orders = Array.from({ length: 40 }, (_, i) => anOrder(`many-${i}`, i % 2 === 0 ? there : [...there].reverse()));
    const holds = await Promise.all(orders.map((order) => order.hold().call('action')));
    const ends = await Promise.all(orders.map((order, i) => (i % 4 < 2 ? order.release().call('deliver') : order.sell().call('action'))));
    expect(new Set([...holds, ...ends].map(({ status }) => status))).toEqual(new Set([204]));
    expect(await inventory().placesOf('right')).toEqual({ available: 960, sold: 40 });
  });
});
