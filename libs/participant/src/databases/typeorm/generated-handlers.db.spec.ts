import { DataSource, type DataSourceOptions, type EntityManager } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { aCall, DAY_MS, NOW_MS } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import {
  checkGeneratedHandlers,
  createHandlerTables,
  type HandlerTarget,
  openHandlerServer,
} from '../../../test/support/generated-handlers/index.js';
import { Latch } from '../../../test/support/latch.js';
import { Barrier } from '../../core/barrier/index.js';
import { Oversight, oversee } from '../../core/local/index.js';
import { SqlBarrierStore } from '../../core/sql/index.js';
import { LocalTransactions } from './local-transactions.js';

function targetOn(dataSource: DataSource, lockWaitMs: number): Omit<HandlerTarget<EntityManager>, 'database'> {
  const long = LocalTransactions.of(dataSource, { lockWaitMs });
  oversee(long.dialect, new Oversight({ warn: () => undefined }));
  const transactions = { long, short: long.within(long.dialect.limited(200)) };
  return {
    async call(gid, handler, limit) {
      const barrier = new Barrier(new SqlBarrierStore(transactions[limit]), { retentionMs: DAY_MS, now: () => NOW_MS });
      const answer = await barrier
        .answer(aCall('action', gid), async (manager) => {
          await handler(manager);
          return { kind: 'done', result: null };
        })
        .catch(() => null);
      return answer?.kind === 'succeeded' || answer?.kind === 'rejected' ? answer.kind : 'failed';
    },
    transaction: (work) => long.run(work),
    inside: (manager, sql) => manager.query(sql),
    outside: (sql) => dataSource.query(sql),
    nest: (manager, work) => manager.transaction(work),
    query: (sql) => dataSource.query(sql),
  };
}

describeOn([sqlites, mainServers], 'generated handlers with TypeORM', (dbms) => {
  const open = openOn(dbms);

  it('write exactly once if they succeed, otherwise not at all, and never reject because the database fails', async () => {
    const { options, drop } = await open({ migrationsRun: false });
    const server = 'url' in options && options.url !== undefined ? await openHandlerServer(options.url) : null;
    const dataSource = await new DataSource({ ...options, url: server?.url, migrationsRun: true } as DataSourceOptions).initialize();
    try {
      if (server === null) await createHandlerTables('sqlite', (sql) => dataSource.query(sql));
      // SQLite has no row locks, and its transactions wait for each other.
      const target = targetOn(dataSource, dbms.type === 'sqlite' ? 60_000 : 200);
      await checkGeneratedHandlers({ ...target, database: 'sqlite', ...server?.parts });
    } finally {
      await dataSource.destroy();
      await server?.close();
      await drop();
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
