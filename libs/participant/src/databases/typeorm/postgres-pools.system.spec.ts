/** The application's pool of `pg`, and servers that hang, end sessions, or wait for a standby. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import type { Pool, PoolClient } from 'pg';
import { DataSource } from 'typeorm';
import type { PostgresDriver } from 'typeorm/driver/postgres/PostgresDriver.js';
import { describeOn, postgres, type TestDatabase } from '../../../../../test/support/databases.js';
import { freePort } from '../../../../../test/support/ports.js';
import { startPostgres } from '../../../../../test/support/postgres.js';
import { startTcpProxy } from '../../../../../test/support/tcp-proxy.js';
import { until } from '../../../../../test/support/until.js';
import { aCall, effectOf, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { CommitFailedError, LocalTransactions } from '../../index.js';
import { PostgresPools } from '../servers/index.js';
import { openSecondPool } from './pools.js';
import { postgresPoolsOf } from './postgres-pools.js';

describeOn(postgres, 'the pool of a service', (server) => {
  let database: TestDatabase;
  const opened: DataSource[] = [];

  beforeAll(async () => {
    database = await server.createDatabase('assent_participant');
  });
  afterEach(() => Promise.all(opened.splice(0).map(async (one) => one.isInitialized && one.destroy())));
  afterAll(() => database.drop());

  const open = async (url = database.url) => {
    const dataSource = await new DataSource({ type: 'postgres', url, poolSize: 2, migrations, migrationsRun: true }).initialize();
    opened.push(dataSource);
    return { dataSource, pool: (dataSource.driver as PostgresDriver).master as Pool };
  };

  it('still returns a promise of a connection', async () => {
    const { dataSource, pool } = await open();
    LocalTransactions.of(dataSource).dialect.renew();
    const client = await pool.connect();
    expect((await client.query('SELECT 1 AS one')).rows).toEqual([{ one: 1 }]);
    client.release();
    expect((await pool.query('SELECT 2 AS two')).rows).toEqual([{ two: 2 }]);
  });

  it('keeps the advisory lock of a query runner that sends nothing', async () => {
    const { dataSource } = await open();
    LocalTransactions.of(dataSource).dialect.renew();
    const runner = dataSource.createQueryRunner();
    const { stream } = ((await runner.connect()) as { readonly connection: { readonly stream: Socket } }).connection;
    await runner.query('SELECT pg_advisory_lock(2)');
    // The library's limit for silence is more than a minute.
    await once(stream.setTimeout(1), 'timeout');
    stream.setTimeout(0);
    expect(await runner.query('SELECT pg_advisory_unlock(2) AS held')).toEqual([{ held: true }]);
    await runner.release();
  });

  it('keeps a quiet connection that listens, but closes one whose statement is silent and cancels that', async () => {
    const { dataSource, pool } = await open();
    new PostgresPools(postgresPoolsOf(dataSource.driver), { silenceMs: 500, answerMs: 30_000 });
    const client = (await pool.connect()) as PoolClient & { readonly connection: { readonly stream: Socket } };
    await client.query('LISTEN news');
    await once(client.connection.stream, 'timeout');
    await Promise.all([once(client, 'notification'), (await open()).dataSource.query('NOTIFY news')]);
    await expect(client.query('SELECT pg_sleep(601)')).rejects.toThrow('no response within 500 ms; the statement may still take effect');
    client.release();
    const running = "SELECT pid FROM pg_stat_activity WHERE state = 'active' AND query = 'SELECT pg_sleep(601)'";
    await until('the statement has ended', async () => (await dataSource.query<unknown[]>(running)).length === 0);
  });

  it('gives up handshakes with a server that hangs, also for a second pool', async () => {
    const url = new URL(database.url);
    const proxy = await startTcpProxy(Number(url.port));
    url.host = `127.0.0.1:${proxy.port}`;
    const { dataSource } = await open(url.href);
    const transactions = LocalTransactions.of(dataSource);
    const read = () => transactions.run((manager) => manager.query('SELECT 1 AS one'));
    transactions.dialect.renew();
    const [runner, other] = [dataSource.createQueryRunner(), dataSource.createQueryRunner()];
    await runner.connect();
    proxy.partition();
    const attempts = await Promise.allSettled([other.connect(), openSecondPool(dataSource, 1)]);
    expect(attempts).toMatchObject(Array(2).fill({ reason: { message: 'timeout expired' } }));
    proxy.heal();
    expect(await read()).toEqual([{ one: 1 }]);
    await dataSource.destroy();
    await proxy.close();
  });

  it.each(['another statement', 'the end'])(
    "fails once with the server's reason if a time limit ends the session before %s",
    async (next) => {
      const { dataSource } = await open();
      const call = aCall('try', newGid());
      let runs = 0;
      const work = effectOf(call, async (manager) => {
        runs += 1;
        await manager.query("SELECT set_config('idle_in_transaction_session_timeout', '1', true)");
        await until('the session has ended', () => manager.queryRunner?.isReleased === true);
        if (next === 'another statement') await manager.query('SELECT 1');
      });
      await expect(newBarrier(dataSource).answer(call, work)).rejects.toThrow('idle-in-transaction timeout');
      expect(runs).toBe(1);
    },
  );

  it('opens no further connections while commits wait for a synchronous standby', async () => {
    const port = await freePort();
    const own = await startPostgres({ port });
    try {
      const url = `postgresql://postgres@127.0.0.1:${port}/postgres`;
      const [{ dataSource: admin }, { dataSource, pool }] = [await open(url), await open(url)];
      const requireStandby = async (name: string) => {
        await admin.query(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`);
        await admin.query('SELECT pg_reload_conf()');
      };
      const transactions = LocalTransactions.of(dataSource, { answerMs: 2_000 });
      const write = () =>
        transactions.run(async (manager) => {
          await manager.query('SET LOCAL synchronous_commit = on');
          await manager.query('INSERT INTO seat VALUES ($1)', [newGid()]);
        });
      await requireStandby('absent');
      await until('a commit waits', () =>
        write().then(
          () => false,
          (error: unknown) => error instanceof CommitFailedError,
        ),
      );
      await expect(write()).rejects.toThrow(CommitFailedError);
      const later = write();
      await until('the next transaction has no connection', () => pool.waitingCount === 1);
      const probing = "SELECT 1 FROM pg_stat_activity WHERE query LIKE '%SyncRep%' AND pid <> pg_backend_pid()";
      await until('the service asks again', async () => (await admin.query<unknown[]>(probing)).length > 0);
      expect([pool.totalCount, pool.waitingCount]).toEqual([2, 1]);
      await requireStandby('');
      await later;
      await Promise.all([admin.destroy(), dataSource.destroy()]);
    } finally {
      await own.stop();
    }
  });
});
