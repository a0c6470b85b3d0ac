/** What statements read and write in a local transaction on MySQL and MariaDB, where the library shares their session. */
import { createPool } from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { describeOn, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { administer } from '../../../../../test/support/mysql-client.js';
import { defaultLimits } from '../../core/local/index.js';
import { Transactions } from '../../core/sql/index.js';
import { LocalTransactions } from '../../index.js';
import { guardPool, openPool, poolDatabase } from '../pool/index.js';

const REFILL = 'UPDATE stock SET n = n + 1';
const limits = { ...defaultLimits, answerMs: 60_000 };

describeOn([mariadb, mysqlServer], 'a local transaction', (server) => {
  let database: Awaited<ReturnType<typeof server.createDatabase>>;
  let close: () => Promise<void>;
  beforeAll(async () => {
    database = await server.createDatabase();
    await administer(database.url, 'CREATE TABLE stock (id INT PRIMARY KEY, n INT)');
    await administer(database.url, 'INSERT INTO stock VALUES (1, 0), (2, 0)');
    await administer(database.url, `CREATE PROCEDURE refill() ${REFILL}`);
  });
  afterEach(() => close());
  afterAll(() => database.drop());

  function onPool(level = 'REPEATABLE READ') {
    const pool = guardPool(createPool({ uri: database.url, multipleStatements: true }));
    pool.pool.on('connection', (connection) => void connection.query(`SET SESSION TRANSACTION ISOLATION LEVEL ${level}`));
    close = () => pool.end();
    return new Transactions(openPool(poolDatabase(pool), limits), limits);
  }

  it.each([
    ['READ UNCOMMITTED', 'READ-COMMITTED'],
    ['REPEATABLE READ', 'REPEATABLE-READ'],
    ['SERIALIZABLE', 'SERIALIZABLE'],
  ])('whose session defaults to %s runs at %s', async (given, level) => {
    const [rows] = await onPool(given).run((tx) => tx.query('SELECT /*M! @@tx_isolation */ /*!80000 @@transaction_isolation */ AS level'));
    expect(rows).toEqual([{ level }]);
  });

  it("sees no uncommitted row despite TypeORM's isolationLevel, unlike a transaction of the application", async () => {
    const dataSource = await new DataSource({ type: 'mysql', url: database.url, isolationLevel: 'READ UNCOMMITTED' }).initialize();
    close = () => dataSource.destroy();
    const transactions = LocalTransactions.of(dataSource, limits);
    const read = 'SELECT id FROM stock WHERE id = 3';
    await dataSource.transaction(async (writer) => {
      await writer.query('INSERT INTO stock VALUES (3, 0)');
      expect(await transactions.execute((statements) => statements.query(read))).toEqual([]);
      expect(await dataSource.transaction((manager) => manager.query<unknown[]>(read))).toEqual([{ id: 3 }]);
      await writer.query('DELETE FROM stock WHERE id = 3');
    });
  });

  it('sends parameters as they were at the call', async () => {
    const results = await onPool().run((tx) => {
      const night = new Date(2027, 0, 2);
      const room = { number: 0 };
      const reads = [1, 2].map((number) => {
        room.number = number;
        return tx.query({ sql: 'SELECT :number AS room', namedPlaceholders: true, values: room }).then(([rows]) => rows);
      });
      reads.push(tx.query('SELECT DAY(?) AS night', [night]).then(([rows]) => rows));
      night.setDate(9);
      return Promise.all(reads);
    });
    expect(results.flat()).toEqual([{ room: 1 }, { room: 2 }, { night: 2 }]);
  });

  it('lets a parameter convert itself', async () => {
    const sum = Object.defineProperty({}, 'toSqlString', { value: () => '1 + 2' });
    const [rows] = await onPool().run((tx) => tx.query('SELECT ? AS n', [sum]));
    expect(rows).toEqual([{ n: 3 }]);
  });

  /** Returns the rows of the last statement. */
  const send = (statements: readonly string[]) =>
    onPool().run(async (tx) => {
      let rows: unknown;
      for (const sql of statements) [rows] = await tx.query(sql);
      return rows;
    });

  it.each([
    [[REFILL, 'SET @n = ROW_COUNT()', 'SELECT @n AS n']],
    [[REFILL, 'GET DIAGNOSTICS @n = ROW_COUNT', 'SELECT @n AS n']],
    [['CALL refill()', REFILL, 'SELECT ROW_COUNT() AS n']],
    [['CALL refill(); SET @n = ROW_COUNT()', 'SELECT @n AS n']],
    [['CALL refill()', "SELECT COUNT('ROW_COUNT()') AS n, 0 AS row_count FROM stock"]],
  ])('counts the rows of %j', async (statements) => {
    expect(await send(statements)).toMatchObject([{ n: 2 }]);
  });

  it.each([
    [['CALL refill()', 'SELECT ROW_COUNT()']],
    [[`DO 0; ${REFILL}`, 'GET DIAGNOSTICS @n = ROW_COUNT']],
    [[REFILL, 'SELECT ROW_COUNT(); DO 0']],
  ])('refuses to count the rows of its own statement in %j', async (statements) => {
    await expect(send(statements)).rejects.toThrow('Use affectedRows');
  });

  it.each([
    ['SELECT @@error_count AS n', { n: 1 }],
    ['SHOW ERRORS', { Code: 1048 }],
  ])('reports a caught error to %s', async (sql, expected) => {
    const [rows] = await onPool().run((tx) => tx.query('INSERT INTO stock VALUES (NULL, 0)').catch(() => tx.query(sql)));
    expect(rows).toMatchObject([expected]);
  });

  it('shows the warnings of the last statement', async () => {
    expect(await send(['INSERT IGNORE INTO stock VALUES (1, 0)', 'SHOW WARNINGS'])).toMatchObject([{ Code: 1062 }]);
  });
});
