/** What is special about local transactions on PostgreSQL. The suites for all databases run on it, too. */

import type { EventEmitter } from 'node:events';
import type { Pool, PoolClient } from 'pg';
import { DataSource, type DataSourceOptions, type EntityManager } from 'typeorm';
import type { PostgresDriver } from 'typeorm/driver/postgres/PostgresDriver.js';
import { describeOn, postgres, type TestDatabase } from '../../../../../test/support/databases.js';
import { startTcpProxy, type TcpProxy } from '../../../../../test/support/tcp-proxy.js';
import { until } from '../../../../../test/support/until.js';
import { captureWarnings } from '../../../../../test/support/warnings.js';
import { aCall, answer, effectOf, effectsOf, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import {
  BusinessRejection,
  CommitFailedError,
  LocalTransactions,
  OutsideTransactionError,
  outboxMigrations,
  StatementForbiddenError,
} from '../../index.js';
import { openSecondPool } from './pools.js';

captureWarnings('lost a deadlock');

const POOL_SIZE = 4;

describeOn(postgres, 'a local transaction', (server) => {
  let database: TestDatabase;
  let proxy: TcpProxy;
  let options: DataSourceOptions;
  let dataSource: DataSource;
  let transactions: LocalTransactions;
  let gid: string;

  beforeAll(async () => {
    database = await server.createDatabase('assent_participant');
    const url = new URL(database.url);
    proxy = await startTcpProxy(Number(url.port));
    url.host = `127.0.0.1:${proxy.port}`;
    options = {
      type: 'postgres',
      url: url.href,
      migrations: [...migrations, ...outboxMigrations],
      migrationsRun: true,
      poolSize: POOL_SIZE,
    };
    dataSource = await new DataSource(options).initialize();
    transactions = LocalTransactions.of(dataSource, { answerMs: 1_000 });
    await dataSource.query("INSERT INTO seat (name) VALUES ('left'), ('right')");
  });
  afterAll(async () => {
    await dataSource.destroy();
    await proxy.close();
    await database.drop();
  });
  beforeEach(() => {
    gid = newGid();
  });

  const sessionOf = async (manager: EntityManager) => (await manager.query<{ id: number }[]>('SELECT pg_backend_pid() AS id'))[0]?.id;
  const fillPool = () =>
    Promise.all(Array.from({ length: POOL_SIZE }, () => likeHandler(transactions, (manager) => manager.query('SELECT pg_sleep(0.05)'))));
  const raise = (code: string) => `DO $$ BEGIN RAISE EXCEPTION 'raised' USING ERRCODE = '${code}'; END $$`;
  const takeSeat = (manager: EntityManager, name: string) => manager.query('INSERT INTO seat (name) VALUES ($1)', [name]);

  describe('after a failed statement', () => {
    it('is rolled back and fails with the error of that statement, even if the work ignores it', async () => {
      const call = aCall('try', gid);
      const work = effectOf(call, (manager) => takeSeat(manager, 'left').catch(() => undefined));
      await expect(newBarrier(dataSource).answer(call, work)).rejects.toThrow('duplicate key');
      expect(await effectsOf(dataSource, gid)).toEqual([]);
      expect((await answer(newBarrier(dataSource), call)).kind).toBe('succeeded');
    });

    it('continues if the statement was in a nested transaction', async () => {
      const call = aCall('try', gid);
      const work = effectOf(call, async (manager) => {
        const nested = manager.transaction((inner) => takeSeat(inner, 'left'));
        await expect(nested).rejects.toThrow('duplicate key');
        await recordEffect(manager, gid, 'b', 'after');
      });
      expect((await newBarrier(dataSource).answer(call, work)).kind).toBe('succeeded');
      expect(await effectsOf(dataSource, gid)).toEqual(['try', 'after']);
    });

    it('keeps a refusal', async () => {
      const call = aCall('try', gid);
      const work = effectOf(call, async (manager) => {
        await takeSeat(manager, 'left').catch(() => undefined);
        throw new BusinessRejection('TAKEN', 'the seat is taken');
      });
      const refused = { kind: 'rejected', code: 'TAKEN', message: 'the seat is taken' };
      expect([await newBarrier(dataSource).answer(call, work), await answer(newBarrier(dataSource), call)]).toEqual([refused, refused]);
    });
  });

  it.each(['throw', 'swallow'])('is repeated after a deadlock with one effect, even if its handler would %s the error', async (how) => {
    const gids = [newGid(), newGid()] as const;
    const meet = new Latch();
    let runs = 0;
    const lockBoth = (names: readonly string[]) => async (manager: EntityManager) => {
      const lock = (name: string | undefined) => manager.query('SELECT name FROM seat WHERE name = $1 FOR UPDATE', [name]);
      await lock(names[0]);
      runs += 1;
      if (runs === 2) meet.open();
      await meet.opened;
      if (how === 'swallow') await lock(names[1]).catch(() => undefined);
      else await lock(names[1]);
    };
    const orders = [
      ['left', 'right'],
      ['right', 'left'],
    ];
    const answers = await Promise.all(
      gids.map((id, n) => newBarrier(dataSource).answer(aCall('try', id), effectOf(aCall('try', id), lockBoth(orders[n] ?? [])))),
    );
    expect(answers.map(({ kind }) => kind)).toEqual(['succeeded', 'succeeded']);
    expect(runs).toBe(3);
    expect(await Promise.all(gids.map((id) => effectsOf(dataSource, id)))).toEqual([['try'], ['try']]);
  });

  it('is repeated if COMMIT reports a conflict, at the level SERIALIZABLE', async () => {
    const other = await new DataSource({ ...options, isolationLevel: 'SERIALIZABLE' }).initialize();
    const meet = new Latch();
    let runs = 0;
    const countAndAdd = () =>
      likeHandler(LocalTransactions.of(other), async (manager) => {
        await manager.query("SELECT COUNT(*) FROM effect WHERE branch = 'skew'");
        runs += 1;
        if (runs === 2) meet.open();
        await meet.opened;
        await recordEffect(manager, gid, 'skew', `run`);
      });
    await Promise.all([countAndAdd(), countAndAdd()]);
    expect(runs).toBe(3);
    expect(await effectsOf(dataSource, gid)).toHaveLength(2);
    await other.destroy();
  });

  it('pauses for a random time before it runs again, longer each time', async () => {
    jest.spyOn(Math, 'random').mockReturnValue(1);
    const runsAtMs: number[] = [];
    const run = likeHandler(transactions, (manager) => {
      runsAtMs.push(performance.now());
      return manager.query(raise('40001'));
    });
    await expect(run).rejects.toThrow('raised');
    jest.restoreAllMocks();
    const pausesMs = runsAtMs.slice(1).map((atMs, n) => atMs - (runsAtMs[n] ?? 0));
    // Timers can end a millisecond early.
    expect(pausesMs.map((pauseMs, n) => pauseMs > 20 * 3 ** (n + 1) - 2)).toEqual([true, true, true]);
  });

  it.each(['25006', '57P01'])('is repeated on another connection if the server responds with %s', async (code) => {
    await fillPool();
    const sessions: unknown[] = [];
    await likeHandler(transactions, async (manager) => {
      sessions.push(await sessionOf(manager));
      await recordEffect(manager, gid, 'b', 'once');
      if (sessions.length === 1) await manager.query(raise(code));
    });
    expect(new Set(sessions).size).toBe(2);
    expect(await effectsOf(dataSource, gid)).toEqual(['once']);
  });

  it('is repeated if the server ends its session, during a statement or between two', async () => {
    for (const end of ['during', 'between']) {
      const sessions: unknown[] = [];
      await likeHandler(transactions, async (manager) => {
        const session = await sessionOf(manager);
        sessions.push(session);
        await recordEffect(manager, gid, 'b', end);
        if (sessions.length === 2) return;
        if (end === 'during') await manager.query('SELECT pg_terminate_backend(pg_backend_pid())');
        else {
          await new DataSource(options).initialize().then(async (admin) => {
            await admin.query('SELECT pg_terminate_backend($1)', [session]);
            await admin.destroy();
          });
          await new Promise((resolve) => setTimeout(resolve, 100));
        }
      });
    }
    expect(await effectsOf(dataSource, gid)).toEqual(['during', 'between']);
  });

  it('opens a new connection if a firewall has dropped all open ones', async () => {
    await fillPool();
    proxy.forget();
    expect((await answer(newBarrier(dataSource), aCall('try', gid))).kind).toBe('succeeded');
    expect(await effectsOf(dataSource, gid)).toEqual(['try']);
  });

  it('opens a new connection if the server has closed all open ones', async () => {
    await fillPool();
    proxy.goAway();
    proxy.heal();
    expect((await answer(newBarrier(dataSource), aCall('try', gid))).kind).toBe('succeeded');
  });

  describe('if the server ends a connection as soon as it is open', () => {
    /** Before TypeORM listens for errors of the connection. */
    const endNext = ({ driver }: DataSource) =>
      ((driver as PostgresDriver).master as Pool).once('connect', (client) => {
        const { connection } = client as PoolClient & { readonly connection: EventEmitter };
        process.nextTick(() => connection.emit('errorMessage', Object.assign(new Error('the server is ended'), { code: '57P01' })));
      });

    it('runs on another', async () => {
      await fillPool();
      proxy.goAway();
      proxy.heal();
      endNext(dataSource);
      expect((await answer(newBarrier(dataSource), aCall('try', gid))).kind).toBe('succeeded');
    });

    it('the second pool continues, too', async () => {
      const second = await openSecondPool(dataSource, 2);
      endNext(second);
      const reads = await Promise.allSettled([1, 2].map(() => second.query('SELECT 1')));
      expect(reads.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
      await second.destroy();
    });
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

  it('waits two seconds for a row, and sets its limits only for itself', async () => {
    const show = "SELECT current_setting('lock_timeout') AS lock, current_setting('statement_timeout') AS statement";
    expect(await likeHandler(transactions, (manager) => manager.query(show))).toEqual([{ lock: '2s', statement: '1min' }]);
    expect(await dataSource.query(show)).toEqual([{ lock: '0', statement: '0' }]);
  });

  it('answers busy if another session holds the barrier row', async () => {
    const latch = new Latch();
    const call = aCall('try', gid);
    const running = newBarrier(dataSource).answer(
      call,
      effectOf(call, () => latch.opened),
    );
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect((await answer(newBarrier(dataSource), aCall('cancel', gid))).kind).toBe('busy');
    latch.open();
    expect((await running).kind).toBe('succeeded');
  });

  it.each([
    "SET search_path = 'other'",
    'CREATE TEMPORARY TABLE seat (name INT)',
    'SELECT pg_advisory_lock(1)',
    'LISTEN seats',
    "PREPARE TRANSACTION 'x'",
    'ABORT',
  ])('does not send %s, which would remain or end it', async (sql) => {
    await expect(transactions.run((manager) => manager.query(sql))).rejects.toThrow(StatementForbiddenError);
  });

  it('allows what ends with it', async () => {
    await transactions.run(async (manager) => {
      await manager.query("SET LOCAL work_mem = '8MB'");
      await manager.query('CREATE TEMPORARY TABLE own (name INT) ON COMMIT DROP');
      await manager.query('SELECT pg_advisory_xact_lock(1)');
      await recordEffect(manager, gid, 'b', 'done');
    });
    expect(await effectsOf(dataSource, gid)).toEqual(['done']);
  });

  it('detects the end of the transaction in a text with several statements', async () => {
    const run = transactions.run((manager) => manager.query('SELECT 1; COMMIT; BEGIN'));
    await expect(run).rejects.toThrow('ended the local transaction');
  });

  it('refuses plain reads that write through a function', async () => {
    await dataSource.query(
      "CREATE FUNCTION seat_for(guest TEXT) RETURNS INT LANGUAGE sql AS 'INSERT INTO seat (name) VALUES (guest); SELECT 1'",
    );
    await expect(transactions.run(() => dataSource.query("SELECT seat_for('ada')"))).rejects.toThrow(OutsideTransactionError);
    expect(await dataSource.query("SELECT name FROM seat WHERE name = 'ada'")).toEqual([]);
  });

  it('accepts the placeholders of the other databases, and leaves the operators of jsonb alone', async () => {
    const has = `SELECT '{"a": 1}'::jsonb ? $1 AS has`;
    const read = (manager: EntityManager) =>
      Promise.all([manager.query("SELECT name FROM seat WHERE 'why?' LIKE '%?' AND name = ?", ['left']), manager.query(has, ['a'])]);
    expect(await transactions.run(read)).toEqual([[{ name: 'left' }], [{ has: true }]]);
  });

  it('reads one snapshot, and ends at its time limit on the server, too', async () => {
    const count = 'SELECT COUNT(*) AS seats FROM effect';
    const reads = await transactions.read(5_000, async (manager) => {
      const before = await manager.query<unknown>(count);
      await new DataSource(options).initialize().then(async (other) => {
        await other.query("INSERT INTO effect (gid, branch, op) VALUES ('snap', 'b', 'x')");
        await other.destroy();
      });
      return [before, await manager.query<unknown>(count)];
    });
    expect(reads[1]).toEqual(reads[0]);
    const slow = transactions.read(300, (manager) => manager.query('SELECT pg_sleep(600) AS marker'));
    await expect(slow).rejects.toThrow(/statement timeout|exceeded 300 ms/);
    const running = "SELECT pid FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'SELECT pg_sleep(600)%'";
    await until('the statement has ended', async () => (await dataSource.query<unknown[]>(running)).length === 0);
  });
});
