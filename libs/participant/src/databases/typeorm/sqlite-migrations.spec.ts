/** TypeORM turns foreign keys off while it rebuilds a table, which SQLite ignores as long as any transaction is open. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { sqliteDriver } from '@assent/database/sqlite';
import { DataSource, type QueryRunner, TableColumn } from 'typeorm';
import { LocalTransactions } from '../../index.js';

describe('a migration of a running service on SQLite', () => {
  let dataSource: DataSource;
  let transactions: LocalTransactions;

  beforeEach(async () => {
    dataSource = await new DataSource({ type: 'better-sqlite3', database: ':memory:', driver: sqliteDriver() }).initialize();
    await dataSource.query('CREATE TABLE "basket" ("id" integer PRIMARY KEY)');
    await dataSource.query('CREATE TABLE line (basket integer REFERENCES basket (id) ON DELETE CASCADE)');
    await dataSource.query('INSERT INTO basket VALUES (1)');
    await dataSource.query('INSERT INTO line VALUES (1)');
    transactions = LocalTransactions.of(dataSource);
  });

  afterEach(() => dataSource.destroy());

  it('keeps the children of a table that it rebuilds, although another transaction was open', async () => {
    const note = new TableColumn({ name: 'note', type: 'text', isNullable: true });
    const runner = dataSource.createQueryRunner();
    const other = dataSource.createQueryRunner();
    await other.startTransaction();
    await Promise.all([runner.beforeMigration(), nextTurn().then(() => other.commitTransaction())]);
    await runner.manager.transaction(() => runner.addColumn('basket', note));
    await runner.afterMigration();
    expect(await dataSource.query('SELECT * FROM line')).toEqual([{ basket: 1 }]);
    expect(await runner.query('PRAGMA foreign_keys')).toEqual([{ foreign_keys: 1 }]);
  });

  it('keeps the children if the writer is never idle', async () => {
    const up = (runner: QueryRunner) => runner.addColumn('basket', new TableColumn({ name: 'note', type: 'text', isNullable: true }));
    dataSource.migrations.push({ name: 'AddNote1700000000000', up, down: () => Promise.resolve() });
    let isMigrating = true;
    const keepBusy = async () => {
      while (isMigrating) await transactions.run(() => nextTurn());
    };
    const migrated = dataSource.runMigrations().finally(() => {
      isMigrating = false;
    });
    await Promise.all([migrated, keepBusy(), keepBusy()]);
    expect(await dataSource.query('SELECT basket, note FROM line, basket')).toEqual([{ basket: 1, note: null }]);
    expect(await dataSource.query('PRAGMA foreign_keys')).toEqual([{ foreign_keys: 1 }]);
  });

  it.each([
    ['ON', 'its runner', []],
    ['OFF', 'the data source', [{ basket: 1 }]],
  ])('obeys its own foreign_keys = %s in a statement through %s, and turns them on at its end', async (setting, through, lines) => {
    const runner = dataSource.createQueryRunner();
    await runner.beforeMigration();
    await runner.query(`PRAGMA foreign_keys = ${setting}`);
    await (through === 'its runner' ? runner : dataSource).manager.query('DELETE FROM basket');
    await runner.afterMigration();
    expect(await dataSource.query('SELECT * FROM line')).toEqual(lines);
    expect(await dataSource.query('PRAGMA foreign_keys')).toEqual([{ foreign_keys: 1 }]);
  });

  it('keeps foreign keys off if it only reads the setting, or changes it inside a transaction', async () => {
    const runner = dataSource.createQueryRunner();
    await runner.beforeMigration();
    await runner.query('PRAGMA foreign_keys');
    await runner.manager.transaction(() => runner.query('PRAGMA foreign_keys = ON'));
    expect(await runner.query('PRAGMA foreign_keys')).toEqual([{ foreign_keys: 0 }]);
  });

  it('keeps the children of a table that it drops through the data source', async () => {
    await dataSource.createQueryRunner().beforeMigration();
    await dataSource.query('DROP TABLE basket');
    expect(await dataSource.query('SELECT * FROM line')).toEqual([{ basket: 1 }]);
  });
});
