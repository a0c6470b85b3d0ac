import { createPool } from 'mysql2';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { describeOn, mariadb, postgres, type TestDatabase } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { Latch } from '../../../test/support/latch.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { defaultLimits, type LocalTransactionLimits } from '../../core/local/index.js';
import { queryOwn, Transactions } from '../../core/sql/index.js';
import { type Database, guardPool, openPool, poolDatabase } from './index.js';

function transactionsOn<Tx>(database: Database<Tx>, given: Partial<LocalTransactionLimits> = {}) {
  const limits = { ...defaultLimits, ...given };
  const dialect = openPool(database, limits);
  return Object.assign(new Transactions(dialect, limits), { locateTables: () => dialect.locateTables() });
}

describe('guardPool', () => {
  it('rejects what is not a pool, and invalid options', () => {
    for (const wrong of [new pg.Client(), {}, undefined]) expect(() => guardPool(wrong as object)).toThrow('guardPool needs a pool');
    for (const size of [0, 1.5, Number.NaN]) expect(() => guardPool(new pg.Pool(), { size })).toThrow('size');
    expect(() => guardPool(createPool({}), { schema: 'shop' })).toThrow('PostgreSQL schema');
  });

  it('accepts a pool whose size is the text of an environment variable', () => {
    const pool = new pg.Pool({ max: '5' as unknown as number });
    expect(guardPool(pool) === guardPool(pool, { size: 5 })).toBe(true);
  });

  it('returns the same wrapper for one pool, and keeps it in chained calls', () => {
    const pool = new pg.Pool();
    const guarded = guardPool(pool);
    for (const same of [guardPool(pool), guardPool(guarded), guarded.on('error', () => undefined)]) expect(same === guarded).toBe(true);
    expect(guarded).toBeInstanceOf(pg.Pool);
    expect(() => guardPool(pool, { schema: 'other' })).toThrow('already guarded');
  });

  it('is required for a database', () => {
    const pool = new pg.Pool();
    guardPool(pool);
    expect(() => transactionsOn(poolDatabase(pool))).toThrow('must be the result of guardPool');
  });
});

describeOn(postgres, 'a guarded pool of pg', (server) => {
  let database: TestDatabase;
  let pool: pg.Pool;
  const open = (max = 3, schema?: string) => (pool = guardPool(new pg.Pool({ connectionString: database.url, max }), { schema }));

  beforeAll(async () => {
    database = await server.createDatabase();
  });
  afterEach(() => pool.end());
  afterAll(() => database.drop());

  it('keeps the promise and callback forms, inside and outside of a transaction', async () => {
    const transactions = transactionsOn(poolDatabase(open()));
    const read = () =>
      Promise.all([
        pool.query('SELECT 1').then(({ rowCount }) => rowCount),
        new Promise((resolve) => pool.query('SELECT 1', (_, { rowCount }) => resolve(rowCount))),
        new Promise((resolve) => {
          pool.connect((_, client, release) =>
            client?.query('SELECT 1', (__, { rowCount }) => {
              release();
              resolve(rowCount);
            }),
          );
        }),
      ]);
    expect([await read(), await transactions.run(read)]).toEqual([Array(3).fill(1), Array(3).fill(1)]);
  });

  it("lets a callback write although a handler has released the callback's connection", async () => {
    const transactions = transactionsOn(poolDatabase(open(2)));
    const [holding, waiting] = [new Latch(), new Latch()];
    const written = holding.opened.then(
      () =>
        new Promise((resolve) => {
          pool.connect((_, __, release) => {
            release();
            pool.query('CREATE TEMP TABLE elsewhere ()', resolve);
          });
          waiting.open();
        }),
    );
    await transactions.run(async () => {
      const reader = await pool.connect();
      holding.open();
      await waiting.opened;
      reader.release();
      await written;
    });
    expect(await written).toBeUndefined();
  });

  it('limits the wait for a connection, and returns one that arrives too late', async () => {
    const transactions = transactionsOn(poolDatabase(open(1)), { workMs: 20, answerMs: 20 });
    const busy = await pool.connect();
    await expect(likeHandler(transactions, async () => undefined)).rejects.toThrow('No connection of the database pool');
    await expect(transactions.dialect.readWithin(20, (statements) => statements.query('SELECT 1'))).rejects.toThrow('within 20 ms');
    busy.release();
    await until('no connection is in use', () => pool.waitingCount === 0 && pool.idleCount === pool.totalCount);
    expect((await pool.query('SELECT 1')).rowCount).toBe(1);
  });

  it('limits the number of transactions that wait for a connection', async () => {
    const transactions = transactionsOn(poolDatabase(open(2)), { maxWaiting: 1 });
    const latch = new Latch();
    const accepted = [likeHandler(transactions, () => latch.opened), likeHandler(transactions, () => latch.opened)];
    await expect(likeHandler(transactions, () => latch.opened)).rejects.toThrow('Too many local transactions');
    latch.open();
    await Promise.all(accepted);
  });

  it("finds the library's tables although a handler changes the search path, and in the schema of the option", async () => {
    await open().query(`CREATE SCHEMA "Own"; CREATE TABLE "Own".branch_barrier AS SELECT 'own' AS place;
      CREATE TABLE branch_barrier AS SELECT 'public' AS place`);
    const read = async () => {
      const transactions = transactionsOn(poolDatabase(pool));
      await transactions.locateTables();
      return transactions.inTransaction(async (transaction) => {
        await transaction.work((tx) => tx.query('SET LOCAL search_path = pg_catalog'));
        return { end: 'commit', value: await queryOwn(transaction, 'SELECT place FROM branch_barrier') };
      });
    };
    expect(await read()).toEqual([{ place: 'public' }]);
    await pool.end();
    open(3, 'Own');
    expect(await read()).toEqual([{ place: 'own' }]);
  });

  it("applies the adapter's isolation level, and rejects one that the client sets", async () => {
    const plain = poolDatabase(open());
    const serializable = transactionsOn({ ...plain, isolationLevel: 'SERIALIZABLE' });
    expect((await likeHandler(serializable, (tx) => tx.query('SHOW transaction_isolation'))).rows).toEqual([
      { transaction_isolation: 'serializable' },
    ]);
    const transaction = async () => (await pool.connect()).query('BEGIN ISOLATION LEVEL SERIALIZABLE');
    await expect(transactionsOn({ pool, transaction }).run(async () => undefined)).rejects.toThrow('database.isolationLevel');
  });

  it('rejects a client that uses another pool', async () => {
    const other = new pg.Pool();
    const transactions = transactionsOn<pg.Pool>({ pool: open(), transaction: (work) => work(other) });
    await expect(transactions.run(async () => undefined)).rejects.toThrow('Give the result of guardPool to the database client');
  });

  it('runs the work again if the server has ended the session between two statements', async () => {
    let runs = 0;
    const admin = new pg.Client(database.url);
    await admin.connect();
    await likeHandler(transactionsOn(poolDatabase(open())), async (tx) => {
      runs += 1;
      if (runs > 1) return;
      const { rows } = await tx.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
      await Promise.all([
        new Promise((resolve) => tx.once('error', resolve)),
        admin.query('SELECT pg_terminate_backend($1)', [rows[0]?.pid]),
      ]);
    });
    await admin.end();
    expect(runs).toBe(2);
  });

  it('reports a failure of the server instead of the error that the work has made of it', async () => {
    const transactions = transactionsOn(poolDatabase(open()));
    const reject = () => Promise.reject(new Error('sold out'));
    await expect(transactions.run((tx) => tx.query('DO $$ BEGIN RAISE disk_full; END $$').catch(reject))).rejects.toThrow('disk_full');
    await expect(transactions.run(() => pool.query('SELECT pg_terminate_backend(pg_backend_pid())').catch(reject))).rejects.toThrow(
      'terminat',
    );
  });

  it('rejects a cursor', async () => {
    const cursor = { text: 'SELECT 1', submit: () => undefined };
    await expect(transactionsOn(poolDatabase(open())).run(async (tx) => tx.query(cursor))).rejects.toThrow(
      'A cursor or stream is not allowed',
    );
  });
});

describeOn(mariadb, 'a guarded pool of mysql2', () => {
  let database: TestDatabase;
  let pool: mysql.Pool;
  const open = (options: mysql.PoolOptions = {}) => (pool = guardPool(mysql.createPool({ uri: database.url, ...options })));

  beforeAll(async () => {
    database = await mariadb.createDatabase();
  });
  afterEach(() => pool.end());
  afterAll(() => database.drop());

  it("keeps the pool's options from the library's statements, and the collation for those of the application", async () => {
    const typeCast: mysql.TypeCast = (field, next) => (field.type.startsWith('LONG') ? `number ${field.string()}` : next());
    const options = { rowsAsArray: true, namedPlaceholders: true, typeCast, charset: 'utf8mb4_bin' };
    const transactions = transactionsOn(poolDatabase(open(options)));
    const sql = 'SELECT CAST(? AS SIGNED) AS big, @@collation_connection AS name';
    expect(await transactions.execute((statements) => statements.query(sql, ['9007199254740993']))).toEqual([
      { big: '9007199254740993', name: 'utf8mb4_bin' },
    ]);
    expect((await transactions.run((tx) => tx.query('SELECT :one', { one: 1 })))[0]).toEqual([['number 1']]);
  });

  it("applies the pool's queryFormat only to the statements of the application", async () => {
    const transactions = transactionsOn(poolDatabase(open({ queryFormat: (sql) => sql.replace(':one', '1') })));
    expect(await transactions.execute((statements) => statements.query('SELECT ? AS n', [':one']))).toEqual([{ n: ':one' }]);
    expect((await transactions.run((tx) => tx.query('SELECT :one AS n')))[0]).toEqual([{ n: 1 }]);
  });

  it("reports the driver's timeout even if the work has caught it", async () => {
    const run = transactionsOn(poolDatabase(open())).run((tx) => tx.query({ sql: 'SELECT SLEEP(1)', timeout: 1 }).catch(() => undefined));
    await expect(run).rejects.toThrow('timeout');
  });

  it('closes a connection whose session a prepared statement has changed', async () => {
    const transactions = transactionsOn(poolDatabase(open({ connectionLimit: 1 })));
    await transactions.run((tx) => tx.execute('SET @mark = ?', [1]));
    expect((await pool.query('SELECT @mark AS mark'))[0]).toEqual([{ mark: null }]);
  });

  it('interrupts the statement of a transaction whose own time limit has ended', async () => {
    const transactions = transactionsOn(poolDatabase(open()));
    await expect(transactions.read(200, (tx) => tx.query('SELECT SLEEP(600)'))).rejects.toThrow('exceeded 200 ms');
    const sleeping = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'SELECT SLEEP(600)'";
    await until('the statement has ended', async () => (await pool.query<mysql.RowDataPacket[]>(sleeping))[0].length === 0);
  });

  it('rejects prepare() and a commit through the method of the driver', async () => {
    const transactions = transactionsOn(poolDatabase(open()));
    await expect(transactions.run((tx) => tx.prepare('SELECT 1'))).rejects.toThrow('prepare() is not allowed');
    await expect(transactions.run((tx) => tx.commit())).rejects.toThrow('COMMIT is not allowed');
  });
});
