/** What a handler reads through injected repositories, which join its transaction under SERIALIZABLE only. */
import { outsideHandler } from '@assent/context';
import type { EntityManager } from 'typeorm';
import { allServers, describeOn } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { useProductionMode } from '../../../test/support/production-mode.js';
import { newGid } from '../../../test/support/running-service.js';
import { ignore, Note, reject, type Script, Shelf, useScriptedService } from '../../../test/support/scripted-service.js';

useProductionMode();

const takeOne = (manager: EntityManager) => manager.decrement(Shelf, { sku: 'tea' }, 'units', 1);

describeOn(allServers, 'a read through a repository under SERIALIZABLE', (dbms) => {
  const service = useScriptedService(openOn(dbms), { isolationLevel: 'SERIALIZABLE', lockWaitMs: 60_000 });

  /** Repeats a failed call, as the coordinator does. */
  async function outcomeOf(script: Script, gid = newGid()): Promise<string> {
    const outcome = await service.step(script, { gid });
    return outcome === 'failed' ? outcomeOf(script, gid) : outcome;
  }

  it('lets only one of four orders book a seat', async () => {
    const reads = Array.from({ length: 4 }, () => new Latch());
    const book = (read: Latch) =>
      outcomeOf(async ({ manager, gid }) => {
        const isTaken = await service.notes.exists();
        read.open();
        await Promise.all(reads.map(({ opened }) => opened));
        await (isTaken ? reject() : manager.insert(Note, { name: gid }));
      });
    const outcomes = await Promise.all(reads.map(book));
    expect(outcomes.sort()).toEqual(['SOLD_OUT', 'SOLD_OUT', 'SOLD_OUT', 'succeeded']);
    expect(await service.names()).toHaveLength(1);
  });

  it("sees the handler's writes in parallel lookups, unlike one in outsideHandler", async () => {
    let seen: number[] = [];
    await service.step(async ({ manager }) => {
      await takeOne(manager);
      seen = await Promise.all([service.units(), service.units(), outsideHandler(service.units)]);
    });
    expect(seen).toEqual([9, 9, 10]);
  });

  it.each([
    ['succeeded', async () => undefined],
    ['SOLD_OUT', reject],
  ])('need not be awaited by a handler that ends with %s', async (outcome, end) => {
    const lookups: Promise<unknown>[] = [];
    const script: Script = async ({ manager }) => {
      const statement = manager.query('SELECT 1');
      lookups.push(service.dataSource.query('SELECT sku FROM shelf'), service.units(), service.units().then(service.units));
      await statement;
      await end();
    };
    expect(await service.step(script)).toBe(outcome);
    expect(await Promise.all(lookups)).toEqual([[{ sku: 'tea' }], 10, 10]);
  });

  it('is still answered after a failed statement of the handler', async () => {
    let units: number | undefined;
    const outcome = await service.step(async ({ manager }) => {
      await manager.insert(Shelf, { sku: 'tea', units: 1 }).catch(ignore);
      units = await service.units();
      await reject();
    });
    expect([outcome, units]).toEqual(['SOLD_OUT', 10]);
  });

  it('does not let a repository write, unless the handler repeats that through its manager', async () => {
    const save = () => service.notes.save({ name: 'order' });
    const hidden = 'WITH gone AS (DELETE FROM shelf RETURNING sku) SELECT sku FROM gone';
    expect(await service.step(() => save().catch(ignore))).toBe('handler_invalid');
    expect(await service.step(() => takeOne(service.dataSource.manager))).toBe('handler_invalid');
    if (dbms.type === 'postgres') expect(await service.step(() => service.dataSource.query(hidden))).toBe('handler_invalid');
    expect([await service.names(), await service.units()]).toEqual([[], 10]);
    expect(await service.step(({ manager }) => save().catch(() => manager.save(Note, { name: 'order' })))).toBe('succeeded');
  });

  it('does not excuse a write that the handler has not awaited', async () => {
    expect(await service.step(async ({ manager }) => void manager.query('DELETE FROM shelf').catch(ignore))).toBe('failed');
    expect(await service.units()).toBe(10);
  });

  it('does not join a call that has chosen another level', async () => {
    const work = (manager: EntityManager) => takeOne(manager).then(service.units);
    expect(await service.transactions.run(work, { isolationLevel: 'READ COMMITTED' })).toBe(10);
  });
});

for (const isolationLevel of ['READ COMMITTED', 'REPEATABLE READ'] as const)
  describeOn(allServers, `a read through a repository under ${isolationLevel}`, (dbms) => {
    const service = useScriptedService(openOn(dbms), { isolationLevel });
    const work = (manager: EntityManager) => takeOne(manager).then(service.units);

    it('sees only committed rows', async () => {
      let units: number | undefined;
      await service.step(async ({ manager }) => (units = await work(manager)));
      expect(units).toBe(10);
    });

    it('joins a call that has chosen SERIALIZABLE', async () => {
      expect(await service.transactions.run(work, { isolationLevel: 'SERIALIZABLE' })).toBe(9);
    });
  });
