import { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../../test/support/databases.js';
import { inventoryOf, openOn } from '../../test/running-inventory.js';

describeOn([sqlite, inMatrix(mariadb, mysqlServer)], 'a rebuild of the stock', (dbms) => {
  const inventory = inventoryOf(openOn(dbms));
  const rebuild = () => inventory().send('POST', '/stock/rebuild');
  const byHand = (sql: string) => inventory().app.get(DataSource).query(sql);
  const violations = async () => {
    const { body } = await inventory().branch('inventory.reconcile', {}).call('invariants');
    return (body as { violations: unknown }).violations;
  };

  /** Buys one SKU after the other until it is stopped. `sold`: the units of each so far. */
  function buy(skus: readonly string[], callers: number) {
    const sold = Object.fromEntries(skus.map((sku) => [sku, 0]));
    let isStopped = false;
    const caller = async (first: number) => {
      for (let at = first; !isStopped; at += 1) {
        const sku = skus[at % skus.length] as string;
        const answer = await inventory()
          .branch('inventory.deduct', { lines: [{ sku, quantity: 1 }] })
          .call('action');
        if (answer.status === 204) sold[sku] = (sold[sku] ?? 0) + 1;
      }
    };
    const buying = Promise.all(Array.from({ length: callers }, (_, index) => caller(index)));
    const stop = async () => {
      isStopped = true;
      await buying;
    };
    return { sold, stop };
  }

  it('repairs rows that were edited and deleted while orders go on, and loses no order', async () => {
    const skus = ['more', 'less', 'lost', 'right'];
    for (const sku of skus) await inventory().stockUp(sku, 100_000);
    const { sold, stop } = buy(skus, 8);
    while (Object.values(sold).includes(0)) await new Promise((resolve) => setTimeout(resolve, 10));
    await byHand("UPDATE stock SET available = available + 30, sold = sold + 1 WHERE sku = 'more'");
    await byHand("UPDATE stock SET available = available - 20 WHERE sku = 'less'");
    await byHand("DELETE FROM stock WHERE sku = 'lost'");
    const answers = await Promise.all([rebuild(), rebuild()]);
    await stop();
    expect(await violations()).toEqual([]);
    for (const sku of skus)
      expect([sku, await inventory().placesOf(sku)]).toEqual([sku, { available: 100_000 - sold[sku]!, sold: sold[sku] }]);
    const nothing = { changed: [], belowZero: [], isCut: false };
    const found = answers.find(({ body }) => (body as typeof nothing).changed.length > 0);
    expect(answers).toContainEqual({ status: 200, body: nothing });
    expect(found?.body).toEqual({
      ...nothing,
      changed: [
        { sku: 'less', available: 20 },
        { sku: 'lost', available: expect.any(Number), sold: expect.any(Number) },
        { sku: 'more', available: -30, sold: -1 },
      ],
    });
  });

  it('leaves a SKU as it is that would fall below zero, and reports it', async () => {
    await inventory().stockUp('few', 2);
    await byHand("UPDATE stock SET available = 5 WHERE sku = 'few'");
    await inventory()
      .branch('inventory.deduct', { lines: [{ sku: 'few', quantity: 4 }] })
      .call('action');
    expect((await rebuild()).body).toEqual({ changed: [], belowZero: [{ sku: 'few', available: -3 }], isCut: false });
    expect(await inventory().placesOf('few')).toEqual({ available: 1, sold: 4 });
    await byHand("UPDATE stock_movement SET available = 5 WHERE sku = 'few' AND gid = 'opening'");
  });

  it('is what requests for a lost SKU recommend', async () => {
    await inventory().stockUp('gone', 7);
    await byHand("DELETE FROM stock WHERE sku = 'gone'");
    const body = { detail: expect.stringContaining('POST /stock/rebuild') as string };
    expect(await inventory().send('GET', '/stock/gone')).toMatchObject({ status: 404, body });
    expect(await inventory().send('PUT', '/stock/gone', { available: 3 })).toMatchObject({ status: 409, body });
    expect(
      await inventory().send('POST', '/stock/gone/corrections', { change: 1, reason: 'found' }, { 'idempotency-key': 'c1' }),
    ).toMatchObject({
      status: 404,
      body,
    });
    await rebuild();
    expect(await inventory().placesOf('gone')).toEqual({ available: 7 });
  });

  it('creates a lost SKU again that has no units', async () => {
    await inventory().stockUp('empty', 0);
    await byHand("DELETE FROM stock WHERE sku = 'empty'");
    expect((await rebuild()).body).toMatchObject({ changed: [{ sku: 'empty' }] });
    expect(await inventory().placesOf('empty')).toEqual({});
  });
});
