/** In production, an order with TypeORM commits only if `commitWith` stores it, and writes nowhere else while it is open. */
import { AssentClient } from '@assent/client';
import type { EntityManager } from 'typeorm';
import { allServers, describeOn, sqlites } from '../../../../test/support/databases.js';
import { COMMITTED, store, UNDONE, useCheckout } from '../../test/support/checkout.js';
import { openOn } from '../../test/support/data-sources.js';
import { useProductionMode } from '../../test/support/production-mode.js';
import { ignore, Note } from '../../test/support/scripted-service.js';

useProductionMode();

describeOn([sqlites, allServers], 'an order in production', (dbms) => {
  const isFailure = (result: unknown) => result === 'declined';
  const { order, ends, service } = useCheckout(openOn(dbms), { repositories: 'read-only', isFailure });
  const forget = async (manager: EntityManager) => manager.createQueryBuilder().insert().into(Note).values({ name: 'order' });

  function checkout(rest: () => Promise<unknown>): Promise<unknown> {
    const assent = service.app.get(AssentClient);
    return assent.globalTransaction('checkout', async () => void (await assent.try('stock.reserve', {}).then(rest)));
  }

  const NO_STATEMENT = /commitWith in .* has sent no statement.*return true/;
  const NEVER_RUN = /commitWith in .* returned a query builder, which is neither run nor awaited/;

  it.each<[string, Parameters<typeof order>[0], RegExp]>([
    ['forgets to execute its query', async (manager) => void (await forget(manager)), NO_STATEMENT],
    ['forgets that in a nested transaction', async (manager) => void (await manager.transaction(forget)), NO_STATEMENT],
    ['returns the query that it has not executed', forget, NEVER_RUN],
    ['returns nothing', async () => undefined, NO_STATEMENT],
  ])('aborts if the work of commitWith %s', async (_, work, message) => {
    await expect(order(work)).rejects.toThrow(message);
    expect(await ends()).toEqual(UNDONE);
  });

  it('commits without a statement if the work returns true', async () => {
    expect(await order(async () => true)).toBe(true);
    expect(await ends()).toEqual({ rows: [], branches: ['confirm'] });
  });

  it('reports the failure that the work returns before its first statement', async () => {
    const error = await order(async () => 'declined').catch((thrown: unknown) => thrown);
    expect(String(error)).not.toContain('no statement');
    expect(await ends()).toEqual(UNDONE);
  });

  it('lets a step succeed without a statement', async () => {
    expect(await service.step(async () => undefined)).toBe('succeeded');
  });

  it.each<[string, () => Promise<unknown>]>([
    ['a repository', () => service.notes.save({ name: 'coupon' })],
    ['its own transaction', () => service.dataSource.transaction(store)],
    ['a local transaction', () => service.transactions.run(store)],
  ])('refuses a write through %s, even if the method catches the error', async (_, write) => {
    const rest = () =>
      write()
        .then(ignore, ignore)
        .then(() => service.transactions.commitWith(async () => true));
    await expect(checkout(rest)).rejects.toThrow('checkout writes to the table "note" in a global transaction');
    expect(await ends()).toEqual(UNDONE);
  });

  // SQLite has one writer, so `commitWith` cannot even begin there.
  (dbms.type === 'sqlite' ? it.skip : it)('refuses a write through an outer transaction in commitWith', async () => {
    const rest = () => service.dataSource.transaction((outer) => service.transactions.commitWith(() => store(outer).catch(() => true)));
    await expect(checkout(rest)).rejects.toMatchObject({ name: 'OutsideTransactionError' });
    expect(await ends()).toEqual(UNDONE);
  });

  it('lets the method write after commitWith, without a warning', async () => {
    await checkout(() => service.transactions.commitWith(async () => true).then(() => service.notes.save({ name: 'order' })));
    expect(await ends()).toEqual(COMMITTED);
    expect(service.logged()).toBe('');
  });
});
