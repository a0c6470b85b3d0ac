import { DataSource, type DataSourceOptions, type MigrationInterface, type QueryRunner } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { type OpenedDatabase, openOn } from '../../../test/support/data-sources.js';
import { outcomeMigrations } from '../../bindings/nest-typeorm/outcomes.js';
import { openDataSource, outboxMigrations, participantMigrations, resumable } from '../../index.js';

/** As in the shop: a table with initial rows. */
class CreateWares1764000000009 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    await runner.query('CREATE TABLE ware (sku VARCHAR(10) NOT NULL PRIMARY KEY, price INT NOT NULL)');
    for (const sku of ['tea', 'cup']) await runner.query(`INSERT INTO ware (sku, price) VALUES ('${sku}', 1)`);
    await runner.query('CREATE INDEX ware_price ON ware (price)');
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP TABLE ware');
  }
}

const migrations = [...participantMigrations, ...outcomeMigrations, ...outboxMigrations, ...resumable([CreateWares1764000000009])];

describeOn([sqlites, mainServers], 'migrations of a service', (dbms) => {
  const open = openOn(dbms);
  let database: OpenedDatabase;
  beforeEach(async () => {
    database = await open({ migrations, migrationsRun: false });
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await database.drop();
  });

  /** Tables and rows after all migrations. */
  async function whatIsThere(dataSource: DataSource): Promise<unknown> {
    const sql =
      dbms.type === 'sqlite'
        ? "SELECT name FROM sqlite_master WHERE name NOT LIKE 'sqlite%' ORDER BY name"
        : dbms.type === 'postgres'
          ? "SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' ORDER BY indexdef"
          : 'SELECT TABLE_NAME AS t, INDEX_NAME AS i, COLUMN_NAME AS c FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = DATABASE() ORDER BY t, i, c';
    const recorded = await dataSource.query<{ name: string }[]>('SELECT DISTINCT name FROM migrations ORDER BY name');
    const wares = await dataSource.query<{ sku: string }[]>('SELECT sku FROM ware ORDER BY sku');
    await dataSource.query('SELECT kept_at FROM branch_barrier');
    return { schema: await dataSource.query(sql), recorded: recorded.map(({ name }) => name), wares: wares.map(({ sku }) => sku) };
  }

  /**
   * Runs the migrations like a process that is killed after statement number `last`, without a transaction around them. `recorded`: killed,
   * but after the end of a migration.
   */
  async function interrupted(options: DataSourceOptions, last: number): Promise<'killed' | 'recorded' | 'done'> {
    const dataSource = await new DataSource({ ...options, migrationsTransactionMode: 'none' }).initialize();
    const createQueryRunner = dataSource.createQueryRunner.bind(dataSource);
    let statements = 0;
    let hasRecorded = false;
    dataSource.createQueryRunner = (...mode) => {
      const runner = createQueryRunner(...mode);
      const query = runner.query.bind(runner) as (...statement: Parameters<QueryRunner['query']>) => Promise<unknown>;
      runner.query = (async (...statement: Parameters<QueryRunner['query']>) => {
        if (!/^\s*(CREATE|ALTER|INSERT)/i.test(statement[0])) return query(...statement);
        if (statements === last) throw new Error('killed');
        statements += 1;
        if (/^INSERT INTO \S*migrations\b/.test(statement[0])) hasRecorded = true;
        return query(...statement);
      }) as QueryRunner['query'];
      return runner;
    };
    const end = await dataSource.runMigrations().then(
      () => 'done' as const,
      (error: Error) => {
        if (!error.message.includes('killed')) throw error;
        return hasRecorded ? ('recorded' as const) : ('killed' as const);
      },
    );
    await dataSource.destroy();
    return end;
  }

  it('can be interrupted after any statement, and run again', async () => {
    // TypeORM logs each failed migration.
    jest.spyOn(console, 'log').mockImplementation();
    let interruptions = 0;
    // Each run repeats the statements of the interrupted migration, and gets one further.
    for (let last = 0; ; interruptions += 1) {
      const end = await interrupted(database.options, last);
      if (end === 'done') break;
      last = end === 'recorded' ? 0 : last + 1;
    }
    expect(interruptions).toBeGreaterThan(migrations.length * 2);
    const uninterrupted = await open({ migrations, migrationsRun: false });
    const found: unknown[] = [];
    for (const { options } of [database, uninterrupted]) {
      const dataSource = await openDataSource(options);
      found.push(await whatIsThere(dataSource));
      await dataSource.destroy();
    }
    await uninterrupted.drop();
    expect(found[0]).toEqual(found[1]);
    expect(found[0]).toMatchObject({ wares: ['cup', 'tea'] });
  });

  it('fail if a unique index cannot be created because of duplicate values', async () => {
    class IndexWares1764000000010 implements MigrationInterface {
      async up(runner: QueryRunner): Promise<void> {
        await runner.query('CREATE UNIQUE INDEX ware_unique_price ON ware (price)');
      }

      async down(): Promise<void> {}
    }
    jest.spyOn(console, 'log').mockImplementation();
    const options = { ...database.options, migrations: [...migrations, ...resumable([IndexWares1764000000010])] };
    await expect(openDataSource(options)).rejects.toThrow(/Duplicate entry|UNIQUE constraint failed|could not create unique index/);
  });

  if (dbms.type !== 'sqlite') {
    (dbms.type === 'postgres' ? it.skip : it)('can be undone again after an interruption', async () => {
      const dataSource = await openDataSource({ ...database.options, migrations: resumable([CreateWares1764000000009]) });
      await dataSource.query('DROP TABLE ware');
      await dataSource.undoLastMigration();
      expect(await dataSource.query('SELECT name FROM migrations')).toEqual([]);
      await dataSource.destroy();
    });

    it('give up while a long transaction uses their table, and continue after it', async () => {
      class ColourWares1764000000010 implements MigrationInterface {
        async up(runner: QueryRunner): Promise<void> {
          await runner.query('ALTER TABLE ware ADD COLUMN colour INT NULL');
        }

        async down(): Promise<void> {}
      }
      jest.spyOn(console, 'log').mockImplementation();
      const before = await openDataSource(database.options);
      const backup = before.createQueryRunner();
      await backup.startTransaction();
      await backup.query('SELECT sku FROM ware');
      const options = { ...database.options, migrations: [...migrations, ...resumable([ColourWares1764000000010])] };
      await expect(openDataSource(options)).rejects.toThrow('A migration waits for the end of a long transaction');
      await backup.rollbackTransaction();
      await before.destroy();
      const after = await openDataSource(options);
      expect(await after.query('SELECT colour FROM ware')).toHaveLength(2);
      // The pool has one connection, which has run the migrations.
      const timeouts =
        dbms.type === 'postgres'
          ? "SELECT setting, reset_val FROM pg_settings WHERE name = 'lock_timeout'"
          : 'SELECT @@SESSION.lock_wait_timeout AS here, @@GLOBAL.lock_wait_timeout AS everywhere';
      const [waits] = await after.query<object[]>(timeouts);
      expect(new Set(Object.values(waits ?? {}))).toHaveProperty('size', 1);
      await after.destroy();
    });

    (dbms.type === 'postgres' ? it.skip : it)('write values with quotes on a server without backslash escapes', async () => {
      class NameWares1764000000010 implements MigrationInterface {
        async up(runner: QueryRunner): Promise<void> {
          await runner.query('INSERT INTO ware (sku, price) VALUES (?, 1)', ["it's"]);
        }

        async down(): Promise<void> {}
      }
      const { initialize } = DataSource.prototype;
      jest.spyOn(DataSource.prototype, 'initialize').mockImplementation(async function (this: DataSource) {
        await initialize.call(this);
        // The pool has one connection, which the migrations get next.
        await this.query("SET SESSION sql_mode = 'NO_BACKSLASH_ESCAPES'");
        return this;
      });
      const dataSource = await openDataSource({ ...database.options, migrations: [...migrations, NameWares1764000000010] });
      expect(await whatIsThere(dataSource)).toMatchObject({ wares: ['cup', "it's", 'tea'] });
      await dataSource.destroy();
    });
  }

  it('run once if several instances start at the same time', async () => {
    const dataSources = await Promise.all(Array.from({ length: 4 }, () => openDataSource(database.options)));
    const [first] = dataSources;
    const rows = await first?.query<{ name: string }[]>('SELECT name FROM migrations');
    expect(rows).toHaveLength(migrations.length);
    for (const dataSource of dataSources) await dataSource.destroy();
  });
});
