/** The transactions that existing services open inside a handler under `repositories: 'transactional'`. */
import type { EntityManager } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../../test/support/databases.js';
import { openOn } from '../../../../test/support/data-sources.js';
import { type Block, inRunner } from '../../../../test/support/generated-services.js';
import { Latch } from '../../../../test/support/latch.js';
import { fail, ignore, Note, reject, Shelf, TRANSACTIONAL, useScriptedService } from '../../../../test/support/scripted-service.js';

describeOn([sqlites, mainServers], 'inner transactions', (dbms) => {
  const service = useScriptedService(openOn(dbms), { ...TRANSACTIONAL, lockWaitMs: 30_000 });
  const lock = dbms.type === 'sqlite' ? undefined : ({ mode: 'pessimistic_write' } as const);
  const lockShelf = (manager: EntityManager, sku = 'tea') => manager.findOneOrFail(Shelf, { where: { sku }, lock });
  const takeOne = async (manager: EntityManager) => {
    const { sku, units } = await lockShelf(manager);
    await manager.save(Shelf, { sku, units: units - 1 });
  };
  const forms: [string, (work: Block, manager: EntityManager) => Promise<unknown>][] = [
    ['dataSource.transaction', (work) => service.dataSource.transaction(work)],
    ['transactions.run', (work) => service.transactions.run(work)],
    ["the handler's manager", (work, manager) => manager.transaction(work)],
    ["a custom repository's manager", (work) => service.dataSource.createEntityManager().transaction(work)],
    ['a query runner', (work) => inRunner(service.dataSource, work)],
  ];

  describe.each(forms)('of %s', (_, transaction) => {
    it('take turns', async () => {
      const outcome = await service.step(({ manager }) => Promise.all([1, 2, 3].map(() => transaction(takeOne, manager))));
      expect(outcome).toBe('succeeded');
      expect(await service.units()).toBe(7);
    });

    it('do not keep a repository inside them waiting', async () => {
      await service.step(({ manager }) => transaction(() => service.notes.save({ name: 'inside' }), manager));
      expect(await service.names()).toEqual(['inside']);
    });

    it("fail the attempt if they undo a repository's write, unless the handler rejects", async () => {
      const undo = (manager: EntityManager) => transaction(() => service.notes.insert({ name: 'lost' }).then(fail), manager);
      expect(await service.step(({ manager }) => undo(manager).catch(() => takeOne(manager)))).toBe('failed');
      expect(service.logged()).toContain('has also undone a write');
      expect(await service.step(({ manager }) => undo(manager).catch(reject))).toBe('SOLD_OUT');
      expect(await service.units()).toBe(10);
    });
  });

  it('leave no parent after a cascade has failed', async () => {
    const notes = ['first', 'second'].map((name) => ({ name, place: 1 }));
    const outcome = await service.step(() => service.shelves.save({ sku: 'mug', units: 1, notes }).catch(ignore));
    expect(outcome).toBe('succeeded');
    expect(await service.shelves.existsBy({ sku: 'mug' })).toBe(false);
  });

  it('may be nested in each other at several depths', async () => {
    const twice = (work: Block) => service.dataSource.transaction((manager) => manager.transaction(work));
    expect(await service.step(() => twice(() => twice(takeOne)))).toBe('succeeded');
    expect(await service.units()).toBe(9);
  });

  it.each<[string, () => Promise<unknown>]>([
    ['an update', () => service.shelves.decrement({ sku: 'tea' }, 'units', 1)],
    ['an upsert', () => service.shelves.upsert({ sku: 'tea', units: 3 }, ['sku'])],
    ['plain SQL', () => service.dataSource.query('/* sale */ update shelf set units = units - 1')],
  ])('fail the attempt if they may overwrite %s of another manager', async (_, update) => {
    const overwrite = async (manager: EntityManager) => {
      const { sku, units } = await lockShelf(manager);
      await update();
      await manager.save(Shelf, { sku, units: units - 2 });
    };
    expect(await service.step(() => service.dataSource.transaction(overwrite))).toBe('failed');
    expect(service.logged()).toMatch(/may have overwritten.*The table is shelf/);
  });

  it('fail the attempt if they are abandoned with writes, but not with reads', async () => {
    const abandon = async (work: Block) => {
      const runner = service.dataSource.createQueryRunner();
      await runner.startTransaction();
      await work(runner.manager);
      await runner.release();
    };
    expect(await service.step(() => abandon(lockShelf))).toBe('succeeded');
    expect(await service.step(() => abandon(takeOne))).toBe('failed');
    expect(service.logged()).toContain('neither committed nor rolled back');
  });

  it('roll back even if their start and end are not awaited', async () => {
    const outcome = await service.step(async () => {
      const runner = service.dataSource.createQueryRunner();
      void runner.startTransaction();
      await runner.query('UPDATE shelf SET units = 0');
      void runner.rollbackTransaction();
      await runner.release();
    });
    expect(outcome).toBe('succeeded');
    expect(await service.units()).toBe(10);
  });

  it('refuse their parallel parts after a rollback', async () => {
    const keepWriting = async (manager: EntityManager) => {
      for (const name of 'abcdef') await manager.insert(Note, { name });
    };
    const failEarly = (manager: EntityManager) => Promise.all([keepWriting(manager), lockShelf(manager).then(fail)]);
    expect(await service.step(() => service.dataSource.transaction(failEarly).catch(ignore))).toBe('succeeded');
    expect(await service.names()).toEqual([]);
  });

  (dbms.type === 'sqlite' ? it.skip : it)('repeat the whole handler after a deadlock that the service has caught', async () => {
    await service.shelves.insert({ sku: 'mug', units: 1 });
    const locked = { tea: new Latch(), mug: new Latch() };
    const lockBoth = (first: 'tea' | 'mug', second: 'tea' | 'mug') => async (manager: EntityManager) => {
      await lockShelf(manager, first);
      locked[first].open();
      await locked[second].opened;
      await lockShelf(manager, second);
      await takeOne(manager);
    };
    const step = (work: Block) => service.step(() => service.dataSource.transaction(work).catch(ignore));
    const outcomes = await Promise.all([step(lockBoth('tea', 'mug')), step(lockBoth('mug', 'tea'))]);
    expect(outcomes).toEqual(['succeeded', 'succeeded']);
    expect(await service.units()).toBe(8);
  });
});

describeOn([sqlites, mainServers], 'an idle inner transaction', (dbms) => {
  const service = useScriptedService(openOn(dbms), { ...TRANSACTIONAL, lockWaitMs: 100 });

  it.each<[string, () => Promise<unknown>]>([
    ['the commit', () => service.dataSource.createQueryRunner().startTransaction()],
    ['another query runner', () => inRunner(service.dataSource, () => inRunner(service.dataSource, service.units)).catch(reject)],
  ])('fails the attempt if %s waits for it', async (_, stall) => {
    expect(await service.step(() => service.notes.insert({ name: 'lost' }).then(stall))).toBe('failed');
    expect(service.logged()).toContain('open and idle for lockWaitMs');
    expect(await service.names()).toEqual([]);
  });
});
