/** `Movements.make` makes all moves or none, whatever its caller does with the error and with the transaction meanwhile. */
import type { EntityManager } from 'typeorm';
import { describeOn, postgresFirst, sqlites } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { newGid } from '../../../test/support/running-service.js';
import { available, journal, runTeaShop, StockItem, StockMovement, sold, type TeaShop } from '../../../test/support/tea-shop.js';
import { BusinessRejection, move } from '../../index.js';

describeOn([sqlites, postgresFirst], 'moves in a handler', (dbms) => {
  const open = openOn(dbms);
  let shop: TeaShop;
  let gid: string;

  beforeAll(async () => {
    shop = await runTeaShop(open);
  });
  afterAll(() => shop.close());
  beforeEach(async () => {
    gid = newGid();
    shop.log.before = journal;
    const { manager } = shop.dataSource;
    for (const entity of [StockItem, StockMovement]) await manager.clear(entity);
    const stock = { 'a-cup': 5, 'a-tea': 0, 'b-cup': 5, 'b-tea': 5 };
    await manager.insert(
      StockItem,
      Object.entries(stock).map(([sku, units]) => ({ sku, available: units })),
    );
  });

  /** Site a has cups, but no tea. */
  const sell = (manager: EntityManager, site: string, op = 'sell') =>
    shop.movements.make(
      { manager, gid, branch: 'b', op, contract: 'c' },
      [`${site}-cup`, `${site}-tea`].map((sku) => move(2, available(sku), sold(sku))),
    );
  const note = (manager: EntityManager, op: string) =>
    manager.query('INSERT INTO effect (gid, branch, op) VALUES (?, ?, ?)', [gid, 'b', op]);
  const outcome = async () => {
    const { manager } = shop.dataSource;
    const items = await manager.find(StockItem, { order: { sku: 'ASC' } });
    const recorded = await manager.find(StockMovement, { order: { sku: 'ASC' } });
    return {
      changed: items.filter((item) => item.sold !== null || item.version > 1).map(({ sku }) => sku),
      recorded: recorded.map(({ sku }) => sku),
    };
  };
  const atB = { changed: ['b-cup', 'b-tea'], recorded: ['b-cup', 'b-tea'] };
  const nowhere = { changed: [], recorded: [] };

  it('leave nothing behind if the caller catches the refusal and tries another site', async () => {
    await shop.transactions.run((manager) => sell(manager, 'a').catch(() => sell(manager, 'b')));
    expect(await outcome()).toEqual(atB);
  });

  it('do the same in a transaction of TypeORM, and in a nested one', async () => {
    await shop.dataSource.transaction((manager) => sell(manager, 'a').catch(() => manager.transaction((inner) => sell(inner, 'b'))));
    expect(await outcome()).toEqual(atB);
  });

  it('get a transaction of their own if the query runner has none', async () => {
    const runner = shop.dataSource.createQueryRunner();
    await sell(runner.manager, 'a').catch(() => sell(runner.manager, 'b'));
    await runner.release();
    expect(await outcome()).toEqual(atB);
  });

  it('undo neither concurrent moves nor other writes of the handler', async () => {
    const ends = await shop.transactions.run((manager) => {
      const notes = async () => {
        for (const op of ['1', '2', '3', '4', '5', '6']) await note(manager, op);
      };
      return Promise.allSettled([sell(manager, 'a'), notes(), sell(manager, 'b'), sell(manager, 'a')]);
    });
    expect(ends.map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'fulfilled', 'rejected']);
    expect([await outcome(), (await shop.effects(gid)).length]).toEqual([atB, 6]);
  });

  it.each([
    ['refuses', () => Promise.reject(new BusinessRejection('CLOSED', 'the shop is closed'))],
    ['sends a statement that fails', (manager: EntityManager) => manager.query('SELECT * FROM nowhere')],
  ])('are undone with the writes of a recorder that %s', async (_title, fail) => {
    shop.log.before = (movements, manager) => journal(movements, manager).then(() => fail(manager) as Promise<void>);
    await shop.transactions.run((manager) => sell(manager, 'b').catch(() => note(manager, 'caught')));
    expect([await outcome(), await shop.effects(gid)]).toEqual([nowhere, ['caught']]);
  });

  it('refuse what a failed recorder still writes afterwards', async () => {
    const caught = new Latch();
    let late: Promise<unknown> = Promise.resolve();
    shop.log.before = (movements, manager) => {
      late = caught.opened.then(() => journal(movements, manager));
      return Promise.reject(new Error('broken'));
    };
    await shop.transactions.run(async (manager) => {
      await sell(manager, 'b').catch(() => caught.open());
      await expect(late).rejects.toThrow('has already ended');
    });
    expect(await outcome()).toEqual(nowhere);
  });

  it('can be made by a recorder, which may catch their refusal', async () => {
    shop.log.before = (movements, manager) => sell(manager, 'a', 'gift').catch(() => journal(movements, manager));
    await shop.transactions.run((manager) => sell(manager, 'b'));
    expect(await outcome()).toEqual(atB);
  });

  it('are not committed if the handler returns in the middle of them', async () => {
    const [recording, returned] = [new Latch(), new Latch()];
    shop.log.before = async (movements, manager) => {
      recording.open();
      await returned.opened;
      await journal(movements, manager);
    };
    const run = shop.transactions.run(async (manager) => {
      sell(manager, 'b').catch(() => undefined);
      await recording.opened;
      setImmediate(() => returned.open());
    });
    await expect(run).rejects.toThrow();
    expect(await outcome()).toEqual(nowhere);
  });
});
