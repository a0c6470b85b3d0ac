import type { EntityManager } from 'typeorm';
import { describeOnEachDatabase, openDataSource } from '../../../test/support/data-sources.js';
import { checkGeneratedHandlers, HANDLER_TABLES, LOCK_ROW } from '../../../test/support/generated-handlers.js';
import { Latch } from '../../../test/support/latch.js';
import { LocalTransactions } from './local-transactions.js';

describeOnEachDatabase('generated handlers with TypeORM', (open, database) => {
  it('write exactly once if they succeed, and otherwise not at all', async () => {
    const { dataSource, close } = await openDataSource(open, { migrationsRun: false });
    for (const sql of HANDLER_TABLES) await dataSource.query(sql);
    // SQLite has no row locks, and its transactions wait for each other.
    const long = LocalTransactions.of(dataSource, { lockWaitMs: database === 'sqlite' ? 60_000 : 200 });
    const transactions = { long, short: long.within(long.dialect.limited(200)) };
    const locker = database === 'sqlite' ? undefined : dataSource.createQueryRunner();
    for (const sql of ['BEGIN', LOCK_ROW]) await locker?.query(sql);
    try {
      await checkGeneratedHandlers<EntityManager>({
        call: (handler, limit) =>
          transactions[limit].run(handler).then(
            () => true,
            () => false,
          ),
        inside: (manager, sql) => manager.query(sql),
        outside: (sql) => dataSource.query(sql),
        nest: (manager, work) => manager.transaction(work),
        query: (sql) => dataSource.query(sql),
      });
    } finally {
      await locker?.query('ROLLBACK');
      await close();
    }
  });

  it('are told which parallel write the rollback of a nested transaction has undone', async () => {
    const { dataSource, close } = await openDataSource(open, { migrationsRun: false });
    await dataSource.query('CREATE TABLE note (n INT)');
    const [begun, written] = [new Latch(), new Latch()];
    const failLater = async () => {
      begun.open();
      await written.opened;
      throw new Error('no coupon');
    };
    const run = LocalTransactions.of(dataSource).run(async (manager) => {
      const nested = manager.transaction(failLater).catch(() => undefined);
      await begun.opened;
      await manager.query('INSERT INTO note VALUES (1)');
      written.open();
      await nested;
    });
    await expect(run.finally(close)).rejects.toThrow('a nested transaction also undid a write that ran in parallel with it (INSERT INTO');
  });
});
