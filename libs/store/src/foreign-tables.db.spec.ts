/** A coordinator that is pointed at the database of another application. */
import { sqliteOptions } from '@assent/database/sqlite';
import { createSqliteDatabase } from '@assent/testing';
import { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { openTransactionStore, sqliteFile } from './open.js';
import { entities } from './schema/index.js';

function suite(createDatabase: () => Promise<{ readonly url: string; drop(): Promise<void> }>): void {
  let database: Awaited<ReturnType<typeof createDatabase>>;
  let application: DataSource;
  let listTables: string;

  beforeEach(async () => {
    database = await createDatabase();
    const file = sqliteFile(database.url);
    const options = file === null ? { type: 'mysql' as const, url: database.url } : sqliteOptions(file);
    application = await new DataSource({ ...options, entities }).initialize();
    listTables = file === null ? 'SHOW TABLES' : "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'";
  });
  afterEach(async () => {
    await application.destroy();
    await database.drop();
  });

  const open = () => openTransactionStore({ url: database.url, leaseMs: 10_000 });
  const tables = async () => (await application.query<object[]>(listTables)).flatMap(Object.values).sort();

  it('refuses to start, names the tables, and creates nothing', async () => {
    await application.query('CREATE TABLE outbox (id INT PRIMARY KEY)');
    await application.query('CREATE VIEW audit_log AS SELECT id FROM outbox');
    const before = await tables();
    await expect(open()).rejects.toThrow('did not create but whose names it needs: audit_log, outbox.');
    expect(await tables()).toEqual(before);
  });

  it('starts next to tables with other names, and checks the name of every table that it creates', async () => {
    await application.query('CREATE TABLE customer (id INT PRIMARY KEY)');
    await (await open()).store.close();
    await (await open()).store.close();
    const checked = application.entityMetadatas.map(({ tableName }) => tableName);
    expect(await tables()).toEqual([...checked, 'assent_migration', 'customer'].sort());
  });
}

describe('a coordinator in the database of another application on SQLite', () => suite(createSqliteDatabase));
describeOn([mariadb, inMatrix(mysqlServer)], 'a coordinator in the database of another application', (server) =>
  suite(() => server.createDatabase()),
);
