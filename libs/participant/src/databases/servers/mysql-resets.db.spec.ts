import { createPool, type PoolOptions } from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { describeOn, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { defaultLimits } from '../../core/local/index.js';
import { Transactions } from '../../core/sql/index.js';
import { LocalTransactions } from '../../index.js';
import { guardPool, openPool, poolDatabase } from '../pool/index.js';

const SESSION = `SELECT CONNECTION_ID(), @@sql_mode LIKE '%STRICT_ALL_TABLES%', @@innodb_lock_wait_timeout,
  /*M! @@wsrep_sync_wait, */ HEX('京🍵') AS letters`;
const limits = { ...defaultLimits, answerMs: 60_000 };

describeOn([mariadb, mysqlServer], 'a session of mysql2', (server) => {
  let database: Awaited<ReturnType<typeof server.createDatabase>>;
  let close: () => Promise<void>;
  beforeAll(async () => {
    database = await server.createDatabase();
  });
  afterEach(() => close());
  afterAll(() => database.drop());

  function onPool(options: PoolOptions = {}) {
    const pool = guardPool(createPool({ uri: database.url, connectionLimit: 1, ...options }));
    close = () => pool.end();
    const transactions = new Transactions(openPool(poolDatabase(pool), limits), limits);
    return { pool, readSession: () => transactions.run(async (tx) => (await tx.query(SESSION))[0]) };
  }

  it('keeps its settings with resetOnRelease on TypeORM', async () => {
    const dataSource = await new DataSource({
      type: 'mysql',
      url: database.url,
      poolSize: 1,
      extra: { resetOnRelease: true },
    }).initialize();
    close = () => dataSource.destroy();
    const readSession = () => LocalTransactions.of(dataSource, limits).run((manager) => manager.query<unknown[]>(SESSION));
    const first = await readSession();
    expect(await readSession()).toEqual(first);
  });

  it('keeps its settings with resetOnRelease on a guarded pool', async () => {
    const { readSession } = onPool({ resetOnRelease: true });
    const first = await readSession();
    expect(await readSession()).toEqual(first);
  });

  it("still loses the application's variables with resetOnRelease, and has its usual lock timeout", async () => {
    const { pool, readSession } = onPool({ resetOnRelease: true });
    await pool.execute('SELECT @tenant := 7');
    await readSession();
    const [rows] = await pool.query('SELECT @tenant AS tenant, @@innodb_lock_wait_timeout = @@GLOBAL.innodb_lock_wait_timeout AS isUsual');
    expect(rows).toEqual([{ tenant: null, isUsual: 1 }]);
  });

  it.each(['reset', 'changeUser'])('is set up again after the application has called %s', async (method) => {
    const { pool, readSession } = onPool();
    const first = await readSession();
    const connection = await pool.getConnection();
    await (method === 'reset' ? connection.reset() : connection.changeUser({}));
    connection.release();
    expect(await readSession()).toEqual(first);
  });

  it('can be set up with nestTables', async () => {
    const { readSession } = onPool({ nestTables: true });
    expect(await readSession()).toMatchObject([{ '': { letters: 'E4BAACF09F8DB5' } }]);
  });
});
