/** Rows that another program keeps locked, and popular ones, which other instances of the service lock again and again. */

import { describeOn, mainServers } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { available, callers, runSecondTeaShop, runTeaShop, StockItem, type TeaShop, whileWritten } from '../../../test/support/tea-shop.js';
import { move } from '../../index.js';

describeOn(mainServers, 'a locked row', (dbms) => {
  const open = openOn(dbms);
  let shop: TeaShop;
  let second: TeaShop;

  beforeAll(async () => {
    shop = await runTeaShop(open);
    second = await runSecondTeaShop(shop);
  });
  afterAll(async () => {
    await second.close();
    await shop.close();
  });
  beforeEach(async () => {
    await until('no row is tracked', () => shop.movements.locked.size + second.movements.locked.size === 0);
    await shop.dataSource.manager.clear(StockItem);
    const skus = ['tea', 'cup', 'pot', 'mug'];
    await shop.dataSource.manager.insert(
      StockItem,
      skus.map((sku) => ({ sku, available: 1_000_000 })),
    );
  });

  const whileLocked = (sku: string, work: () => Promise<void>) =>
    whileWritten(shop, `UPDATE tea_stock SET available = available + 1 WHERE sku = '${sku}'`, work);

  it('delays only the calls for it', async () => {
    let isOver = false;
    const instances = [shop, second];
    // If the database stalls for as long as the lock wait timeout, any call may get 425. So count the successes since the last such call.
    const successes = [0, 0];
    const order = async (caller: number) => {
      const response = await (instances[caller % 2] as TeaShop).order('action', newGid(), ['pot', 1], ['tea', 1]);
      successes[caller % 2] = response.status === 204 ? (successes[caller % 2] ?? 0) + 1 : 0;
      return response;
    };
    const others = callers(8, () => isOver, order);
    await whileLocked('cup', async () => {
      const locked = () => shop.order('try', newGid(), ['cup', 1], ['mug', 1]);
      expect((await Promise.all([locked(), locked(), locked()])).map(({ status }) => status)).toEqual([425, 425, 425]);
      expect(shop.movements.locked.size).toBeGreaterThan(0);
      // A row that does not exist is not locked.
      const cause = { gid: newGid(), branch: 'b', op: 'try', contract: 'shop.reserve' };
      expect(await shop.movements.locked.find([shop.movements.callOf(cause, move(1, available('milk'), null))])).toBe(false);
      expect((await shop.order('try', newGid(), ['milk', 1])).status).toBe(409);
      const hold = () =>
        shop.call({ gid: newGid(), contract: 'shop.hold', op: 'action', payload: { lines: [{ sku: 'cup', quantity: 1 }] } });
      await until('handlers need not wait for the lock', async () => (await hold()).status === 425);
      successes.fill(0);
      await until('both instances serve the other rows', () => Math.min(...successes) >= 100);
    }).finally(() => {
      isOver = true;
    });
    const { 204: sold, 425: _busy, ...failed } = await others;
    expect(failed).toEqual({});
    expect((await shop.stock('tea'))[2]).toBe(sold);
    await until('the row is free', async () => (await shop.order('try', newGid(), ['cup', 1])).status === 204);
    await until('no row is tracked', () => shop.movements.locked.size === 0);
  });

  it('does not keep branches from ending that have moved nothing', async () => {
    const tried = newGid();
    expect((await shop.order('try', tried, ['cup', 1])).status).toBe(204);
    await whileLocked('cup', async () => {
      const gid = newGid();
      expect((await shop.order('try', gid, ['cup', 1])).status).toBe(425);
      expect((await shop.order('cancel', gid, ['cup', 1])).status).toBe(204);
      expect((await shop.order('cancel', tried, ['cup', 1])).status).toBe(425);
    });
    await until('the row is free', async () => (await shop.order('cancel', tried, ['cup', 1])).status === 204);
  });

  it("is outwaited by the application's work that runs once", async () => {
    let hasBegun = false;
    const take = (options: { readonly retry?: true }) =>
      shop.transactions.run(async (manager) => {
        const made = shop.movements.make(
          { manager, gid: newGid(), branch: 'b', op: 'action', contract: 'shop.deduct' },
          move(1, available('cup'), null),
        );
        hasBegun = options.retry === undefined;
        await made;
      }, options);
    let taken: Promise<void> | undefined;
    await whileLocked('cup', async () => {
      const { changes } = shop.movements.callOf(
        { gid: newGid(), branch: 'b', op: 'try', contract: 'shop.reserve' },
        move(1, available('cup'), null),
      );
      await shop.order('try', newGid(), ['cup', 1]);
      await until('the lock is known to last', () => shop.movements.locked.blocks(changes));
      await expect(take({ retry: true })).rejects.toThrow('another program keeps a row locked');
      taken = take({});
      await until('the work has begun', () => hasBegun);
    });
    await expect(taken).resolves.toBeUndefined();
  });

  it('is no popular row of two instances', async () => {
    let calls = 0;
    const order = (caller: number) => {
      calls += 1;
      return ([shop, second][caller % 2] as TeaShop).order('action', newGid(), ['tea', 1], [['cup', 'pot', 'mug'][calls % 3] as string, 1]);
    };
    expect(Object.keys(await callers(24, () => calls > 300, order))).toEqual(['204']);
    expect((await shop.stock('tea'))[2]).toBe(calls);
  });
});
