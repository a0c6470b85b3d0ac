/** A pool whose connections are all in use for longer than the library waits for one. */

import type { DataSource, DataSourceOptions, QueryRunner } from 'typeorm';
import { describeOn, mainServers } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { captureConsole } from '../../../../../test/support/warnings.js';
import { openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { runTeaShop, StockItem } from '../../../test/support/tea-shop.js';
import type { RunnerDialect } from '../../databases/typeorm/runner-session.js';
import { LocalTransactions } from '../../index.js';

captureConsole('error', 'got packets out of order');

const POOL_SIZE = 10;

/** Takes every connection of the pool. */
async function occupy(dataSource: DataSource): Promise<QueryRunner[]> {
  const runners = Array.from({ length: POOL_SIZE }, () => dataSource.createQueryRunner());
  await Promise.all(runners.map((runner) => runner.query('SELECT 1')));
  return runners;
}

const release = (runners: readonly QueryRunner[]) => Promise.all(runners.map((runner) => runner.release()));

describeOn(mainServers, 'a busy pool', (dbms) => {
  const open = openOn(dbms);

  it('has all its connections after declared confirms have waited for it in vain', async () => {
    const shop = await runTeaShop((more) => open({ ...more, poolSize: POOL_SIZE } as Partial<DataSourceOptions>), {
      ownConnections: false,
    });
    const { dataSource } = shop;
    await dataSource.manager.insert(StockItem, { sku: 'leaf', available: 10 });
    const gid = newGid();
    await shop.order('try', gid, ['leaf', 1]);
    const discard = jest.spyOn(LocalTransactions.of(dataSource).dialect as unknown as RunnerDialect, 'discard');
    const runners = await occupy(dataSource);
    const confirmed = shop.order('confirm', gid, ['leaf', 1]);
    await until('the read of the barrier has timed out', () => discard.mock.calls.length > 0);
    await release(runners);
    expect((await confirmed).status).toBe(204);
    await release(await occupy(dataSource));
    expect(await shop.stock('leaf')).toEqual([9, 0, 1]);
    await shop.close();
  });
});
