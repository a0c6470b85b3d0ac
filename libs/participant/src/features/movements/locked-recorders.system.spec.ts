/** A recorder that waits for a row of its own, which another program keeps locked. */
import { setTimeout as pause } from 'node:timers/promises';
import { Registry } from 'prom-client';
import { describeOn, postgresFirst } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { callers, type OrderLines, runTeaShop, StockItem, TeaAccount, type TeaShop, whileWritten } from '../../../test/support/tea-shop.js';
import { type Movement, MovementMetrics } from '../../index.js';

type Recorded = Movement<StockItem, OrderLines>;

/** Whose points the recorder counts. */
const totals: [string, (movement: Recorded) => readonly string[]][] = [
  ['the rows that move', ({ changes }) => changes.map(({ sku }) => sku as string)],
  ['the payload', ({ payload }) => payload.lines.map(({ quantity }) => (quantity === 2 ? 'cup' : 'tea'))],
];

describeOn(postgresFirst, 'a locked row that a recorder writes', (dbms) => {
  const open = openOn(dbms);
  let shop: TeaShop;

  beforeAll(async () => {
    shop = await runTeaShop(open);
    await shop.dataSource.manager.clear(StockItem);
    await shop.dataSource.manager.clear(TeaAccount);
    const skus = ['tea', 'cup', 'pot'];
    await shop.dataSource.manager.insert(
      StockItem,
      skus.map((sku) => ({ sku, available: 1_000_000 })),
    );
    await shop.dataSource.manager.insert(
      TeaAccount,
      skus.map((name) => ({ name, balance: '0' })),
    );
  });
  afterAll(() => shop.close());

  it.each(totals)('delays only the calls that need it, found by %s', async (_title, ownersOf) => {
    shop.log.before = async (movements, manager) => {
      for (const name of [...new Set(movements.flatMap(ownersOf))].sort())
        await manager.query('UPDATE tea_account SET points = points + 1 WHERE name = ?', [name]);
    };
    const registry = new Registry();
    shop.app.get(MovementMetrics).registerIn(registry);
    const waiting = () => shop.order('action', newGid(), ['pot', 1], ['cup', 2]);
    await whileWritten(shop, "UPDATE tea_account SET points = points + 1 WHERE name = 'cup'", async () => {
      let calls = 0;
      const isOver = () => calls > 150;
      const others = callers(8, isOver, async () => {
        calls += 1;
        const gid = newGid();
        const call = () => shop.order('action', gid, ['tea', 1], ['pot', 1]);
        const first = await call();
        // A trial cannot tell a stalled machine from a lock. Such a call must succeed when it is retried, while the row is still locked.
        if (first.status === 425) await until('a call that does not need the row succeeds', async () => (await call()).status === 204);
        return first;
      });
      expect(Object.keys(await callers(5, isOver, waiting))).toEqual(['425']);
      const { 204: atOnce, 425: retried = 0, ...failed } = await others;
      expect(failed).toEqual({});
      expect(atOnce).toBeGreaterThan(3 * retried);
      // Otherwise all of them would have waited until the database ends a wait, again and again.
      expect(await registry.metrics()).toContain('assent_service_group_reruns_total{service="shop",reason="alone"} 0');
      expect((await shop.order('cancel', newGid(), ['cup', 2])).status).toBe(204);
    });
    await until('the row is free', async () => (await waiting()).status === 204);
  });

  it('is not suspected for ever if the recorder is only slow', async () => {
    shop.log.before = () => pause(400);
    const gid = newGid();
    await until('it succeeds', async () => (await shop.order('action', gid, ['tea', 1])).status === 204);
  });

  it('lets a call take effect once that comes again after it was locked', async () => {
    shop.log.before = async (_movements, manager) => {
      await manager.query("UPDATE tea_account SET points = points + 1 WHERE name = 'cup'");
    };
    const gid = newGid();
    const call = () => shop.order('action', gid, ['cup', 2]);
    const before = await shop.stock('cup');
    await whileWritten(shop, "UPDATE tea_account SET points = points + 1 WHERE name = 'cup'", async () => {
      expect([(await call()).status, (await call()).status]).toEqual([425, 425]);
    });
    await until('it succeeds', async () => (await call()).status === 204);
    expect((await call()).status).toBe(204);
    expect((await shop.stock('cup'))[2]).toBe((before[2] ?? 0) + 2);
  });
});
