/** Statements that end the local transaction in which they run, or change its session: most are not sent, and the others are detected. */
import type { DataSource } from 'typeorm';
import { allServers, describeOn, sqlites } from '../../../../../test/support/databases.js';
import { aCall, answer, effectOf, effectsOf, heldRows, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { BusinessRejection, LocalTransactions, StatementForbiddenError, TransactionLostError } from '../../index.js';
import { effectOfStatement } from '../sql/index.js';

const forbidden = [
  'CREATE TABLE IF NOT EXISTS log_09 (id INT PRIMARY KEY)',
  'DROP TABLE IF EXISTS log_09',
  'ALTER TABLE seat ADD COLUMN row_no INT',
  'TRUNCATE TABLE seat',
  'LOCK TABLES seat WRITE',
  'UNLOCK TABLES',
  'ANALYZE TABLE seat',
  'GRANT SELECT ON seat TO ada',
  'BEGIN',
  'START TRANSACTION',
  '  /* at last */ commit',
  '-- at last\nCOMMIT AND CHAIN',
  'ROLLBACK',
  'SET @@SESSION.autocommit = 0',
  "XA START 'x'",
  'USE mysql',
  "SET SESSION sql_mode = ''",
  'SET NAMES gbk',
  "SELECT GET_LOCK('seat', 1)",
  'PRAGMA query_only = ON',
  'PRAGMA main.cache_size(-1)',
  "ATTACH DATABASE ':memory:' AS other",
];

describe('the text of a statement', () => {
  it.each(forbidden)('shows that %s is not allowed in a local transaction', (sql) => {
    expect(effectOfStatement(sql)).toBe('forbidden');
  });

  it.each([
    ...['SELECT 1', '(SELECT 1) UNION (SELECT 2)', '/* by TypeORM */ INSERT INTO seat VALUES (?)', 'ROLLBACK TO SAVEPOINT typeorm_1'],
    'WITH a AS (SELECT 1) SELECT * FROM a;',
  ])('shows that %s is harmless', (sql) => {
    expect(effectOfStatement(sql)).toBe('none');
  });

  it.each([
    ...['CALL close_day()', 'EXECUTE prepared', '/*!50000 COMMIT */', 'SELECT 1; COMMIT', 'BEGIN NOT ATOMIC COMMIT; END'],
    ...['CREATE TEMPORARY TABLE t (id INT)', 'SET @a = 1'],
    ...['PRAGMA table_info(seat)', 'PRAGMA user_version'],
  ])('does not decide what %s does', (sql) => {
    expect(effectOfStatement(sql)).toBe('unseen');
  });
});

describeOn([sqlites, allServers], 'a statement that would end its local transaction or affect later ones', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let gid: string;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(open));
  });
  afterAll(() => close());
  beforeEach(() => {
    gid = newGid();
  });

  it.each(forbidden)('is not sent: %s', async (sql) => {
    const run = LocalTransactions.of(dataSource).run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'first half');
      await manager.query(sql);
    });
    await expect(run).rejects.toThrow(StatementForbiddenError);
    const call = aCall('action', gid);
    const refused = newBarrier(dataSource).answer(
      call,
      effectOf(call, async (manager) => {
        await manager.query(sql).catch(() => undefined);
        throw new BusinessRejection('SOLD_OUT', 'none');
      }),
    );
    expect(await refused).toMatchObject({ code: 'SOLD_OUT' });
    expect(await answer(newBarrier(dataSource), call)).toMatchObject({ code: 'SOLD_OUT' });
    expect(await effectsOf(dataSource, gid)).toEqual([]);
  });

  it('fails after an error with which the database has rolled everything back', async () => {
    await dataSource.query('INSERT INTO seat (name) VALUES (?)', [gid]);
    const failing =
      dbms.type === 'sqlite'
        ? `INSERT OR ROLLBACK INTO seat (name) VALUES ('${gid}')`
        : dbms.type === 'postgres'
          ? `INSERT INTO seat (name) VALUES ('${gid}')`
          : "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1206, MESSAGE_TEXT = 'no memory for locks'";
    const run = LocalTransactions.of(dataSource).run(async (manager) => {
      await manager.query(failing).catch(() => undefined);
      await recordEffect(manager, gid, 'b', 'second half').catch(() => undefined);
    });
    await expect(run).rejects.toThrow(/UNIQUE constraint|no memory for locks|duplicate key/);
    expect(await effectsOf(dataSource, gid)).toEqual([]);
  });

  if (dbms.type === 'sqlite') return;

  if (dbms.type === 'postgres') {
    it('cannot be a commit inside a procedure', async () => {
      await dataSource.query("CREATE PROCEDURE keep_day() LANGUAGE sql AS $$ INSERT INTO effect VALUES ('day', 'b', 'kept') $$");
      await dataSource.query('CREATE PROCEDURE close_day() LANGUAGE plpgsql AS $$ BEGIN COMMIT; END $$');
      const call = aCall('action', gid);
      const close = effectOf(call, (manager) => manager.query('CALL close_day()'));
      await expect(newBarrier(dataSource).answer(call, close)).rejects.toThrow('invalid transaction termination');
      const keep = effectOf(call, (manager) => Promise.all([manager.query('CALL keep_day()'), manager.query('CALL keep_day()')]));
      expect((await newBarrier(dataSource).answer(call, keep)).kind).toBe('succeeded');
      expect(await heldRows(dataSource, gid)).toMatchObject([{ outcome: 'succeeded' }]);
      expect(await effectsOf(dataSource, 'day')).toEqual(['kept', 'kept']);
    });
    return;
  }

  describe('a commit inside a procedure', () => {
    beforeAll(async () => {
      await dataSource.query("CREATE PROCEDURE keep_day() INSERT INTO effect VALUES ('day', 'b', 'kept')");
      await dataSource.query('CREATE PROCEDURE close_day() BEGIN COMMIT; START TRANSACTION; END');
    });

    it('is detected, and leaves an unfinished branch that does not run again and can be undone', async () => {
      const call = aCall('action', gid);
      const work = effectOf(call, async (manager) => {
        await manager.query('CALL close_day()').catch(() => undefined);
        await recordEffect(manager, gid, 'b', 'second half').catch(() => undefined);
      });
      await expect(newBarrier(dataSource).answer(call, work)).rejects.toThrow(TransactionLostError);
      expect(await newBarrier(dataSource).answer(call, work)).toEqual({ kind: 'pending' });
      expect(await effectsOf(dataSource, gid)).toEqual(['action']);
      expect((await answer(newBarrier(dataSource), aCall('compensate', gid))).kind).toBe('succeeded');
      expect(await effectsOf(dataSource, gid)).toEqual(['action', 'compensate']);
    });

    it('is detected in other local transactions too', async () => {
      const run = LocalTransactions.of(dataSource).run((manager) => manager.query('CALL close_day()'));
      await expect(run).rejects.toThrow(/^CALL close_day ended the local transaction/);
    });

    it('is not suspected if the procedure only writes', async () => {
      const call = aCall('action', gid);
      const work = effectOf(call, (manager) => Promise.all([manager.query('CALL keep_day()'), manager.query('CALL keep_day()')]));
      expect((await newBarrier(dataSource).answer(call, work)).kind).toBe('succeeded');
      expect(await heldRows(dataSource, gid)).toMatchObject([{ outcome: 'succeeded' }]);
      expect(await effectsOf(dataSource, 'day')).toEqual(['kept', 'kept']);
    });
  });
});
