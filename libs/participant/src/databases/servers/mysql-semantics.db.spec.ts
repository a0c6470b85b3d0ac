/** What statements read and write in a local transaction on MySQL and MariaDB, where the library shares their session. */
import { createPool } from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { describeOnEachServer } from '../../../../../test/support/databases.js';
import { administer } from '../../../../../test/support/mysql-client.js';
import { defaultLimits, Transactions } from '../../core/local/index.js';
import { LocalTransactions } from '../../index.js';
import { guardPool, openPool, poolDatabase } from '../pool/index.js';

const limits = { ...defaultLimits, answerMs: 60_000 };

describeOnEachServer('a local transaction', (server) => {
  let database: Awaited<ReturnType<typeof server.createDatabase>>;
  let close: () => Promise<void>;
  beforeAll(async () => {
    database = await server.createDatabase();
    await administer(database.url, 'CREATE TABLE stock (id INT PRIMARY KEY, n INT)');
    await administer(database.url, 'INSERT INTO stock VALUES (1, 0), (2, 0)');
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
});
