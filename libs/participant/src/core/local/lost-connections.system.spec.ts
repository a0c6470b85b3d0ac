/** Connections that look open but are unusable: dropped by a firewall, or connected to a server that is no longer the primary. */

import type { Pool } from 'mysql2';
import { DataSource, type DataSourceOptions, type Driver, type EntityManager } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer, type TestDatabase } from '../../../../../test/support/databases.js';
import { startTcpProxy, type TcpProxy } from '../../../../../test/support/tcp-proxy.js';
import { until } from '../../../../../test/support/until.js';
import { aCall, answer, effectsOf, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { TransactionRows } from '../../features/outbox/transaction-relay.js';
import { BusinessRejection, CommitFailedError, LocalTransactions, outboxMigrations } from '../../index.js';

const POOL_SIZE = 4;

describeOn([mariadb, inMatrix(mysqlServer)], 'a local transaction', (server) => {
  let database: TestDatabase;
  let proxy: TcpProxy;
  let options: DataSourceOptions;
  let dataSource: DataSource;
  let transactions: LocalTransactions;
  let gid: string;

  beforeAll(async () => {
    database = await server.reuseDatabase();
    const url = new URL(database.url);
    proxy = await startTcpProxy(Number(url.port));
    url.host = `127.0.0.1:${proxy.port}`;
    options = {
      type: server.type,
      url: url.href,
      migrations: [...migrations, ...outboxMigrations],
      migrationsRun: true,
      poolSize: POOL_SIZE,
    };
    dataSource = await new DataSource(options).initialize();
    // As if the server were configured so: every session begins with it.
    const { pool } = dataSource.driver as Driver & { readonly pool: Pool };
    pool.on('connection', (connection) => void connection.query("SET SESSION sql_mode = 'NO_BACKSLASH_ESCAPES', autocommit = OFF"));
    transactions = LocalTransactions.of(dataSource, { answerMs: 1_000 });
  });
  afterAll(async () => {
    await dataSource.destroy();
    await proxy.close();
    await database.drop();
  });
  beforeEach(() => {
    gid = newGid();
  });

  const sessionOf = async (manager: EntityManager) => (await manager.query<{ id: unknown }[]>('SELECT CONNECTION_ID() AS id'))[0]?.id;
  const fillPool = () =>
    Promise.all(Array.from({ length: POOL_SIZE }, () => likeHandler(transactions, (manager) => manager.query('DO SLEEP(0.05)'))));

  it('opens a new connection if a firewall has dropped all open ones', async () => {
    await fillPool();
    proxy.forget();
    expect((await answer(newBarrier(dataSource), aCall('try', gid))).kind).toBe('succeeded');
    expect(await effectsOf(dataSource, gid)).toEqual(['try']);
  });

  it('lets the relay of an outbox read on a new connection, too', async () => {
    await fillPool();
    proxy.forget();
    expect(await new TransactionRows(transactions, Date.now).waiting(0, 0, 1)).toEqual([]);
  });

  it('lets statements outside of local transactions run on new connections, too', async () => {
    await fillPool();
    proxy.forget();
    const later = jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 5_000);
    const answers = await Promise.all(Array.from({ length: POOL_SIZE }, () => dataSource.query('SELECT 1 AS one')));
    later.mockRestore();
    expect(answers).toHaveLength(POOL_SIZE);
  });

  it('opens a new connection if the server has closed all open ones', async () => {
    await fillPool();
    proxy.goAway();
    proxy.heal();
    expect((await answer(newBarrier(dataSource), aCall('try', gid))).kind).toBe('succeeded');
  });

  it('fails within seconds if the barrier gets no answer, however long the work may take', async () => {
    const lost = transactions.inTransaction(async (transaction) => {
      await transaction.query('SELECT 1');
      proxy.forget();
      await transaction.query('SELECT 1');
      return { end: 'commit', value: null };
    });
    // The work may take a minute.
    await expect(lost).rejects.toThrow('The database did not respond within 3000 ms');
  });

  it('fails if COMMIT or ROLLBACK is not answered, and leaves no connection with locks', async () => {
    const lost = transactions.run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'lost');
      proxy.forget();
    });
    await expect(lost).rejects.toThrow(CommitFailedError);
    const refused = transactions.run(() => {
      proxy.forget();
      return Promise.reject(new Error('refused'));
    });
    await expect(refused).rejects.toThrow('refused');
    await transactions.run((manager) => recordEffect(manager, gid, 'b', 'next'));
    expect(await effectsOf(dataSource, gid)).toEqual(['next']);
  });

  it('reads beside its work on new connections when a firewall has forgotten all that it had', async () => {
    const other = await new DataSource(options).initialize();
    const limited = LocalTransactions.of(other, { workMs: 3_000, answerMs: 1_000 });
    const readAtOnce = (sql: string) => Promise.allSettled([1, 2, 3, 4].map(() => likeHandler(limited, () => other.query(sql))));
    await readAtOnce('SELECT SLEEP(0.2)');
    proxy.forget();
    // Fails, unless the connections were idle for so long that they are tested.
    await readAtOnce('SELECT 1');
    expect((await readAtOnce('SELECT 1')).map(({ status }) => status)).toEqual(Array(4).fill('fulfilled'));
    await other.destroy();
  });

  it.each([1290, 1792, 1836, 1053, 1047, 3796])('is repeated on another connection if a server responds with %i', async (errno) => {
    await fillPool();
    const sessions: unknown[] = [];
    await likeHandler(transactions, async (manager) => {
      sessions.push(await sessionOf(manager));
      await recordEffect(manager, gid, 'b', 'once');
      if (sessions.length === 1) await manager.query(`SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = ${errno}, MESSAGE_TEXT = 'not here'`);
    });
    expect(new Set(sessions).size).toBe(2);
    expect(await effectsOf(dataSource, gid)).toEqual(['once']);
  });

  it('follows a fail-over and survives an outage on a data source with replicas', async () => {
    const { url } = options as { readonly url: string };
    const replication = { master: { url }, slaves: [{ url }] };
    const other = await new DataSource({ type: server.type, replication }).initialize();
    const replicated = LocalTransactions.of(other, { answerMs: 1_000 });
    const sessions: unknown[] = [];
    await likeHandler(replicated, async (manager) => {
      sessions.push(await sessionOf(manager));
      if (sessions.length === 1) await manager.query("SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1290, MESSAGE_TEXT = 'not here'");
    });
    expect(new Set(sessions).size).toBe(2);
    proxy.goAway();
    await expect(replicated.run(sessionOf)).rejects.toThrow();
    proxy.heal();
    await until('the driver uses the server again', async () => (await replicated.run(sessionOf).catch(() => null)) !== null);
    await other.destroy();
  });

  it("has a strict session in which no value can end a statement, whatever the server's settings", async () => {
    const message = `it's "gone" \\', outcome = 'succeeded' -- \\`;
    const barrier = newBarrier(dataSource);
    const refuse = () => Promise.reject(new BusinessRejection('SOLD_OUT', message));
    const refused = { kind: 'rejected', code: 'SOLD_OUT', message };
    expect([await barrier.answer(aCall('try', gid), refuse), await barrier.answer(aCall('try', gid), refuse)]).toEqual([refused, refused]);
    const tooLong = transactions.run((manager) => manager.query('INSERT INTO seat (name) VALUES (?)', ['x'.repeat(81)]));
    await expect(tooLong).rejects.toThrow('too long');
    const [session] = await dataSource.query<{ autocommit: unknown }[]>('SELECT @@autocommit AS autocommit');
    expect(Number(session?.autocommit)).toBe(1);
  });
});
