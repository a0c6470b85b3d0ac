/** The deadlocks of handlers are logged and counted, and other conflicts are not. */
import { Registry } from 'prom-client';
import { allServers, describeOn, postgres } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { useProductionMode } from '../../../test/support/production-mode.js';
import { type ScriptedService, Shelf, useScriptedService } from '../../../test/support/scripted-service.js';
import { MovementMetrics } from '../../features/movements/index.js';

useProductionMode();

function useDeadlockCount(service: ScriptedService): () => Promise<number | undefined> {
  const registry = new Registry();
  beforeAll(() => service.app.get(MovementMetrics).registerIn(registry));
  return async () => (await registry.getSingleMetric('assent_service_deadlocks_total')?.get())?.values[0]?.value;
}

describeOn(allServers, 'a deadlock', (dbms) => {
  const service = useScriptedService(openOn(dbms), { isolationLevel: 'READ COMMITTED', lockWaitMs: 60_000 });
  const deadlocks = useDeadlockCount(service);

  /** Each order holds its first row until the other has its own. */
  function orderUnsortedCarts(): Promise<string[]> {
    const locks = { tea: new Latch(), milk: new Latch() };
    const order = (first: keyof typeof locks, second: keyof typeof locks) =>
      service.step(async ({ manager }) => {
        await manager.decrement(Shelf, { sku: first }, 'units', 1);
        locks[first].open();
        await locks[second].opened;
        await manager.decrement(Shelf, { sku: second }, 'units', 1);
      });
    return Promise.all([order('tea', 'milk'), order('milk', 'tea')]);
  }

  it('lets both orders succeed, is counted each time, and is logged once with its handler and remedy', async () => {
    await service.shelves.insert({ sku: 'milk', units: 10 });
    expect(await orderUnsortedCarts()).toEqual(['succeeded', 'succeeded']);
    expect(await orderUnsortedCarts()).toEqual(['succeeded', 'succeeded']);
    expect(await service.units()).toBe(6);
    expect(await deadlocks()).toBeGreaterThanOrEqual(2);
    expect(service.logged().split('\n')).toEqual([expect.stringMatching(/theatre.script action: it has lost a deadlock.*same order/)]);
  });

  it("is not reported for the library's own statements", async () => {
    const before = await deadlocks();
    const locks = [new Latch(), new Latch()];
    const body = jest.fn(async (transaction: { query(sql: string): Promise<unknown> }, at: number) => {
      const skus = at === 0 ? ['tea', 'milk'] : ['milk', 'tea'];
      for (const sku of skus) {
        await transaction.query(`UPDATE shelf SET units = units - 1 WHERE sku = '${sku}'`);
        locks[at]?.open();
        await Promise.all(locks.map(({ opened }) => opened));
      }
      return { end: 'commit', value: undefined } as const;
    });
    await service.shelves.insert({ sku: 'milk', units: 10 });
    await Promise.all([0, 1].map((at) => service.transactions.inTransaction((transaction) => body(transaction, at))));
    expect(body.mock.calls.length).toBeGreaterThan(2);
    expect([await deadlocks(), service.logged()]).toEqual([before, '']);
  });
});

describeOn(postgres, 'a serialization failure', (server) => {
  const service = useScriptedService(openOn(server), { isolationLevel: 'SERIALIZABLE' });
  const deadlocks = useDeadlockCount(service);

  it('is retried silently', async () => {
    const reads = [new Latch(), new Latch()];
    let runs = 0;
    const order = (read: Latch) =>
      service.step(async ({ manager }) => {
        runs += 1;
        const shelf = await manager.findOneByOrFail(Shelf, { sku: 'tea' });
        read.open();
        await Promise.all(reads.map(({ opened }) => opened));
        await manager.update(Shelf, { sku: 'tea' }, { units: shelf.units - 1 });
      });
    expect(await Promise.all(reads.map(order))).toEqual(['succeeded', 'succeeded']);
    expect(runs).toBeGreaterThan(2);
    expect([await deadlocks(), service.logged()]).toEqual([0, '']);
  });
});
