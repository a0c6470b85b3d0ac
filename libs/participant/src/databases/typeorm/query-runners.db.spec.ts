/** Hooks with which applications prepare their sessions, as for row-level security. */
import type { Pool as MysqlPool } from 'mysql2';
import type { Pool } from 'pg';
import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { BetterSqlite3QueryRunner } from 'typeorm/driver/better-sqlite3/BetterSqlite3QueryRunner.js';
import type { PostgresDriver } from 'typeorm/driver/postgres/PostgresDriver.js';
import { allServers, describeOn, inMatrix, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { captureConsole } from '../../../../../test/support/warnings.js';
import { effectsOf } from '../../../test/support/barriers.js';
import { openDataSource, openOn, openSqlite } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { LocalTransactions, OutsideTransactionError, StatementForbiddenError } from '../../index.js';

captureConsole('error', 'got packets out of order');

type Hook = (runner: QueryRunner) => void;

function addHook(owner: Pick<DataSource['driver'], 'createQueryRunner'>, hook: Hook): void {
  const create = owner.createQueryRunner.bind(owner);
  owner.createQueryRunner = (mode) => {
    const runner = create(mode);
    hook(runner);
    return runner;
  };
}

describeOn([sqlites, inMatrix(allServers)], 'a hook in createQueryRunner', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  beforeEach(async () => {
    ({ dataSource, close } = await openDataSource(open));
  });
  afterEach(() => close());

  it('sees the statements of the application and of local transactions, which keep their restrictions', async () => {
    const seen: string[] = [];
    addHook(dataSource.driver, (runner) => {
      const query = runner.query.bind(runner);
      runner.query = async (sql: string, parameters?: unknown[]) => {
        await Promise.resolve(seen.push(sql));
        return query(sql, parameters);
      };
    });
    const transactions = LocalTransactions.of(dataSource);
    await dataSource.query('SELECT 1');
    await transactions.run(async (manager) => {
      await manager.query('SELECT 2');
      await dataSource.query('SELECT 3');
    });
    const refused = transactions.run(async (manager) => {
      await expect(manager.query('COMMIT')).rejects.toThrow(StatementForbiddenError);
      await expect(manager.queryRunner?.release()).rejects.toThrow(StatementForbiddenError);
      await expect(dataSource.query('DELETE FROM seat')).rejects.toThrow(OutsideTransactionError);
    });
    await expect(refused).rejects.toThrow(StatementForbiddenError);
    expect(seen).toEqual(expect.arrayContaining(['SELECT 1', 'SELECT 2', 'SELECT 3', 'COMMIT']));
  });

  it('does not change the outcome if it fails at the release', async () => {
    const gid = newGid();
    let failures = 1;
    addHook(dataSource.driver, (runner) => {
      const release = runner.release.bind(runner);
      runner.release = () => (failures-- > 0 ? Promise.reject(new Error('cannot reset')) : release());
    });
    await LocalTransactions.of(dataSource).run((manager) => recordEffect(manager, gid, 'b', 'done'));
    expect(await effectsOf(dataSource, gid)).toEqual(['done']);
  });
});

describeOn(mainServers, 'the tenant of a session', (dbms) => {
  const open = openOn(dbms);
  const [choose, reset, read] =
    dbms.type === 'postgres'
      ? ["SET app.tenant = 'acme'", 'RESET app.tenant', "SELECT current_setting('app.tenant', true) AS tenant"]
      : ["SET @tenant = 'acme'", 'SET @tenant = NULL', 'SELECT CAST(@tenant AS CHAR) AS tenant'];
  const everywhere = Array(3).fill([{ tenant: 'acme' }]);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  beforeEach(async () => {
    ({ dataSource, close } = await openDataSource(open));
  });
  afterEach(() => close());

  /** Outside of a local transaction, in it, and beside it. */
  const tenants = async () => {
    const inside = await LocalTransactions.of(dataSource).run(async (manager) => [
      await manager.query<unknown>(read),
      await dataSource.query<unknown>(read),
    ]);
    return [await dataSource.query<unknown>(read), ...inside];
  };

  it.each(['driver', 'data source'])('is chosen and reset by a hook of the %s', async (owner) => {
    let resets = 0;
    addHook(owner === 'driver' ? dataSource.driver : dataSource, (runner) => {
      const [connect, release] = [runner.connect.bind(runner), runner.release.bind(runner)];
      let isChosen = false;
      runner.connect = async () => {
        const connection: unknown = await connect();
        if (isChosen) return connection;
        isChosen = true;
        await runner.query(choose);
        return connection;
      };
      runner.release = async () => {
        if (isChosen) resets += await runner.query(reset).then(() => 1);
        await release();
      };
    });
    expect(await tenants()).toEqual(everywhere);
    expect(resets).toBe(3);
  });

  it.each(['driver', 'data source'])('is chosen before each statement and always reset by a hook of the %s', async (owner) => {
    addHook(owner === 'driver' ? dataSource.driver : dataSource, (runner) => {
      const [query, release] = [runner.query.bind(runner), runner.release.bind(runner)];
      runner.query = (sql: string, parameters?: unknown[]) => query(choose).then(() => query(sql, parameters));
      runner.release = () => query(reset).then(release);
    });
    expect(await tenants()).toEqual(everywhere);
  });

  (dbms.type === 'postgres' ? it : it.skip).each(['driver', 'data source'])(
    'is chosen by a query of a hook of the %s, which leaves the isolation level to the library',
    async (owner) => {
      addHook(owner === 'driver' ? dataSource.driver : dataSource, (runner) => {
        const query = runner.query.bind(runner);
        runner.query = async (sql: string, parameters?: unknown[]) => {
          if (sql !== 'START TRANSACTION') return query(sql, parameters);
          await query("SET default_transaction_isolation = 'serializable'");
          await query(sql);
          return query("SELECT set_config('app.tenant', 'acme', true)");
        };
      });
      const transactions = LocalTransactions.of(dataSource);
      const work = (manager: EntityManager) => manager.query<unknown>(`${read}, current_setting('transaction_isolation') AS level`);
      expect(await transactions.run(work)).toEqual([{ tenant: 'acme', level: 'read committed' }]);
      expect(await transactions.read(60_000, work)).toEqual([{ tenant: 'acme', level: 'repeatable read' }]);
    },
  );

  it('is chosen by a listener of the pool', async () => {
    const { master, pool } = dataSource.driver as PostgresDriver & { readonly pool?: MysqlPool };
    pool?.on('connection', (connection) => void connection.query(choose));
    (master as Pool | undefined)?.on('connect', (client) => void client.query(choose));
    // Those that were opened before the listener.
    await dataSource.query('SELECT 1');
    const { dialect } = LocalTransactions.of(dataSource);
    await dataSource.query('SELECT 1');
    dialect.renew();
    expect(await tenants()).toEqual(everywhere);
  });

  it('does not use up the pool if its hook fails', async () => {
    addHook(dataSource.driver, (runner) => {
      const connect = runner.connect.bind(runner);
      runner.connect = () => connect().then(() => Promise.reject(new Error('no tenant')));
    });
    const poolSize = dataSource.options.poolSize ?? 0;
    for (let run = 0; run <= poolSize; run += 1) await expect(tenants()).rejects.toThrow('no tenant');
  });
});

it('a data source of SQLite whose hook creates runners by itself is refused, because they would share one transaction', async () => {
  const { dataSource, close } = await openDataSource(openSqlite());
  dataSource.driver.createQueryRunner = () => new BetterSqlite3QueryRunner(dataSource.driver as never);
  expect(() => LocalTransactions.of(dataSource)).toThrow('Call the original method');
  await close();
});
