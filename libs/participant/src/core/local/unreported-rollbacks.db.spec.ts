/** Transactions that the server ends without saying so, with TypeORM. The other clients are in test/clients. */

import { DataSource, type EntityManager } from 'typeorm';
import { createClusterDatabase, galera } from '../../../../../test/support/clusters.js';
import { describeOn, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { startMariadb } from '../../../../../test/support/mariadb.js';
import { administer } from '../../../../../test/support/mysql-client.js';
import { captureWarnings } from '../../../../../test/support/warnings.js';
import { aCall, effectOf, effectsOf, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { Meddler } from '../../../test/support/meddler.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { openXa, rollBackAll } from '../../../test/support/xa.js';
import { BusinessRejection, CommitFailedError, LocalTransactions, TransactionLostError } from '../../index.js';
import { isProgram } from '../sql/index.js';
import { Oversight, oversee } from './index.js';

captureWarnings('lost a deadlock');

const NOTE = "INSERT INTO effect VALUES (id, 'b', 'called')";
const CARELESS = 'DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; UPDATE hot SET n = n + 1 WHERE hot.id = 2';
const SCHEMA = [
  'CREATE TABLE hot (id INT PRIMARY KEY, n INT NOT NULL)',
  'CREATE TABLE ballast (id INT AUTO_INCREMENT PRIMARY KEY)',
  'INSERT INTO hot VALUES (1, 0), (2, 0)',
  `CREATE PROCEDURE note(id TEXT) ${NOTE}`,
  `CREATE PROCEDURE note_and_commit(id TEXT) BEGIN ${NOTE}; COMMIT; END`,
  `CREATE PROCEDURE note_and_create(id TEXT) BEGIN ${NOTE}; CREATE TABLE log (id INT PRIMARY KEY); END`,
  `CREATE PROCEDURE note_and_autocommit(id TEXT) BEGIN ${NOTE}; SET autocommit = 1; END`,
  `CREATE PROCEDURE careless(id TEXT) BEGIN ${CARELESS}; ${NOTE}; END`,
  `CREATE FUNCTION careless(id TEXT) RETURNS INT DETERMINISTIC BEGIN ${CARELESS}; ${NOTE}; RETURN 1; END`,
];

let meddler: Meddler;
/** It has a single connection, which leads through the meddler. */
let dataSource: DataSource;
let observer: DataSource;
let gid: string;
let runs: number;

function useDatabase(create: () => Promise<{ readonly url: string; drop(): Promise<void> }>): void {
  let database: Awaited<ReturnType<typeof create>>;
  beforeAll(async () => {
    database = await create();
    observer = await new DataSource({ type: 'mysql', url: database.url, migrations, migrationsRun: true }).initialize();
    for (const sql of SCHEMA) await observer.query(sql);
    meddler = new Meddler(database.url);
    dataSource = await new DataSource({ type: 'mysql', url: await meddler.listen(), poolSize: 1, multipleStatements: true }).initialize();
    LocalTransactions.of(dataSource, { lockWaitMs: 1_000, answerMs: 60_000 });
  });
  beforeEach(() => {
    gid = newGid();
    runs = 0;
  });
  afterAll(async () => {
    await Promise.all([dataSource.destroy(), observer.destroy()]);
    await meddler.close();
    await database.drop();
  });
}

function run(work: (manager: EntityManager) => Promise<unknown>): Promise<unknown> {
  return likeHandler(LocalTransactions.of(dataSource), (manager) => {
    runs += 1;
    return work(manager);
  });
}

const write = (manager: EntityManager, op: string) => recordEffect(manager, gid, 'b', op);
const effects = () => effectsOf(observer, gid);
const readSession = () => dataSource.query<unknown[]>('SELECT CONNECTION_ID(), @@autocommit');

/** Runs `sql` while a larger transaction holds the row that it needs. In a `deadlock`, that one waits for the caller's, too. */
async function losing(manager: EntityManager, sql: string, how: 'deadlock' | 'timeout'): Promise<void> {
  const rival = observer.createQueryRunner();
  await manager.query('UPDATE hot SET n = n + 1 WHERE id = 1');
  await rival.startTransaction();
  await rival.query(`INSERT INTO ballast VALUES ()${', ()'.repeat(100)}`);
  await rival.query('UPDATE hot SET n = n + 1 WHERE id = 2');
  const waiting = how === 'deadlock' ? rival.query('UPDATE hot SET n = n + 1 WHERE id = 1') : Promise.resolve();
  await Promise.allSettled([waiting, manager.query(sql, [gid])]);
  await rival.rollbackTransaction();
  await rival.release();
}

function losingOnce(sql: string, how: 'deadlock' | 'timeout'): (manager: EntityManager) => Promise<unknown> {
  let tries = 0;
  return (manager) => (tries++ === 0 ? losing(manager, sql, how) : manager.query(sql, [gid]));
}

describe('a string of statements', () => {
  it.each(['COMMIT', 'CALL pay()', '/*! COMMIT */', 'DROP TABLE log', 'SET @@autocommit = 1'])('may commit if it ends with %s', (sql) => {
    expect(isProgram(`UPDATE hot SET n = 1; ${sql}`, 'mysql')).toBe(true);
  });

  it('cannot commit if it only reads and writes', () => {
    expect(isProgram("SET @n = 1; UPDATE hot SET n = @n; SELECT '; COMMIT'; -- done", 'mysql')).toBe(false);
  });
});

describeOn([mariadb, mysqlServer], 'a local transaction on a single server', (server) => {
  useDatabase(() => server.createDatabase());

  it('sends nothing but its own statements', async () => {
    await run((manager) => manager.query('SELECT 1'));
    await run((manager) => manager.query('SELECT 2'));
    expect(meddler.requests.slice(-3)).toEqual(['START TRANSACTION', 'SELECT 2', 'COMMIT']);
  });

  it.each([3100, 3101, 1180, 1205])('is not repeated if its COMMIT fails with %i, which does not prove a rollback', async (errno) => {
    meddler.next = { before: /^COMMIT/, run: 'COMMIT', errno };
    await expect(run((manager) => write(manager, 'once'))).rejects.toThrow(CommitFailedError);
    expect(await effects()).toEqual(['once']);
  });

  it('is repeated if its COMMIT fails with a deadlock', async () => {
    meddler.next = { before: /^COMMIT/, run: 'ROLLBACK', errno: 1213 };
    await run((manager) => write(manager, 'once'));
    expect(await effects()).toEqual(['once']);
  });

  it.each([
    ['is repeated after a caught error that has rolled it back', 'ROLLBACK', 2],
    ['continues after a caught error that has not', 'DO 0', 1],
  ])('%s', async (_title, sql, expectedRuns) => {
    meddler.next = { before: /^SELECT 7/, run: sql, errno: 1105 };
    await run(async (manager) => {
      await write(manager, 'first');
      await manager.query('SELECT 7').catch(() => undefined);
      await write(manager, 'second');
    });
    expect(await effects()).toEqual(['first', 'second']);
    expect(runs).toBe(expectedRuns);
  });

  it('keeps nothing of a procedure that continues after a deadlock', async () => {
    await expect(run(losingOnce('CALL careless(?)', 'deadlock'))).rejects.toThrow(TransactionLostError);
    expect(await effects()).toEqual([]);
  });

  it('is repeated if a function tries to continue after a deadlock', async () => {
    await run(losingOnce('SELECT careless(?)', 'deadlock'));
    expect(await effects()).toEqual(['called']);
    expect(runs).toBe(2);
  });

  it('writes once after a DO in the same string, whose deadlock is only a warning on MariaDB', async () => {
    await run(losingOnce("DO careless('other'); INSERT INTO effect VALUES (?, 'b', 'after')", 'deadlock'));
    expect(await effects()).toEqual(['after']);
  });

  it('gives its connection back unchanged after a procedure in a nested transaction', async () => {
    const before = await readSession();
    await run((manager) => manager.transaction((nested) => nested.query('CALL note(?)', [gid])));
    expect(await readSession()).toEqual(before);
    expect(await effects()).toEqual(['called']);
  });

  if (server.type !== 'mysql') return;

  it('has one effect as an XA branch whose procedure first continues after a deadlock', async () => {
    const xa = await openXa(dataSource);
    try {
      const call = aCall('prepare', gid);
      const work = effectOf(call, losingOnce('CALL careless(?)', 'deadlock'));
      await expect(xa.barrier.answer(call, work)).rejects.toThrow(TransactionLostError);
      const before = await readSession();
      await xa.barrier.answer(call, work);
      expect(await effects()).toEqual([]);
      expect(await readSession()).toEqual(before);
      await xa.barrier.answer(aCall('commit', gid));
      expect(await effects()).toEqual(['prepare', 'called']);
    } finally {
      await rollBackAll(xa);
      await xa.close();
    }
  });
});

describeOn(mariadb, 'a branch on a server with innodb_rollback_on_timeout', () => {
  useDatabase(async () => {
    const server = await startMariadb({ args: ['--innodb-rollback-on-timeout'] });
    await administer(server.url, 'CREATE DATABASE shop');
    return { url: `${server.url}/shop`, drop: () => server.stop() };
  });

  it.each(['CALL careless(?)', 'SELECT careless(?)'])('takes effect once if %s ignores a lock timeout', async (sql) => {
    const call = aCall('action', gid);
    const answer = await newBarrier(dataSource).answer(call, effectOf(call, losingOnce(sql, 'timeout')));
    expect(answer.kind).toBe('succeeded');
    expect(await effects()).toEqual(['action', 'called']);
  });
});

describeOn(galera, 'a local transaction', () => {
  useDatabase(async () => {
    const { urls, drop } = await createClusterDatabase();
    return { url: urls[0], drop };
  });

  it.each([/'second'/, /^RELEASE/])('is repeated on the same connection after a rollback before %s', async (before) => {
    const session = await readSession();
    meddler.next = { before, run: 'ROLLBACK' };
    await run((manager) => write(manager, 'first').then(() => write(manager, 'second')));
    expect(await effects()).toEqual(['first', 'second']);
    expect(runs).toBe(2);
    expect(await readSession()).toEqual(session);
  });

  it.each(['action', 'compensate'])('does not reject the op %s because of a rollback', async (op) => {
    const barrier = newBarrier(dataSource);
    if (op === 'compensate') await barrier.answer(aCall('action', gid), effectOf(aCall('action', gid)));
    meddler.next = { before: /^SELECT op FROM effect/, run: 'ROLLBACK' };
    const work = effectOf(aCall(op, gid), async (manager) => {
      const rows = await manager.query<unknown[]>('SELECT op FROM effect WHERE gid = ? AND op = ?', [gid, op]);
      if (rows.length === 0) throw new BusinessRejection('MISSING', 'no such row');
    });
    expect(await barrier.answer(aCall(op, gid), work)).toMatchObject({ kind: 'succeeded' });
    expect(meddler.next).toBeUndefined();
  });

  it('keeps a true rejection and its connection, even if a conflict hits the ROLLBACK', async () => {
    const session = await readSession();
    meddler.next = { before: /^ROLLBACK/, run: 'ROLLBACK', errno: 1213 };
    await expect(run(() => Promise.reject(new BusinessRejection('SOLD_OUT', 'none')))).rejects.toThrow(BusinessRejection);
    expect(runs).toBe(1);
    expect(await readSession()).toEqual(session);
  });

  it('does not report a conflict between members as a deadlock', async () => {
    const [warn, countDeadlock] = [jest.fn(), jest.fn()];
    oversee(LocalTransactions.of(dataSource).dialect, new Oversight({ warn, countDeadlock }));
    meddler.next = { before: /'once'/, run: 'ROLLBACK', errno: 1213 };
    await run((manager) => write(manager, 'once'));
    expect([runs, warn.mock.calls, countDeadlock.mock.calls]).toEqual([2, [], []]);
  });

  it('is repeated if a conflict hits the check after a procedure', async () => {
    meddler.next = { before: /^RELEASE/, run: 'ROLLBACK', errno: 1213 };
    await run((manager) => manager.query('CALL note(?)', [gid]));
    expect(await effects()).toEqual(['called']);
    expect(runs).toBe(2);
  });

  it('is not repeated after such a conflict if the procedure has committed', async () => {
    meddler.next = { before: /^RELEASE/, run: 'ROLLBACK', errno: 1213 };
    await expect(run((manager) => manager.query('CALL note_and_commit(?)', [gid]))).rejects.toThrow(TransactionLostError);
    expect(await effects()).toEqual(['called']);
  });

  it('is repeated if a procedure continues after a deadlock', async () => {
    await run(losingOnce('CALL careless(?)', 'deadlock'));
    expect(await effects()).toEqual(['called']);
  });

  it.each(['note_and_commit', 'note_and_create', 'note_and_autocommit'])('does not take the commit in %s for a rollback', async (name) => {
    await expect(run((manager) => manager.query(`CALL ${name}(?)`, [gid]))).rejects.toThrow(TransactionLostError);
    expect(await effects()).toEqual(['called']);
  });
});
