import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type OpenedStore, openTransactionStore } from '@assent/store';
import { createTestDatabase, describeOn, mariadb, postgres as postgresServer } from '../support/databases.js';

const LEASE_MS = 5_000;

/** `UPDATE_SCHEMA=1` rewrites the files; a person reads the difference. */
function compare(file: string, dump: string): void {
  const path = join(process.cwd(), 'test', 'contract', file);
  if (process.env.UPDATE_SCHEMA === '1') writeFileSync(path, dump);
  expect(dump).toBe(readFileSync(path, 'utf8'));
}

/** The columns that TypeORM believes in, by table. */
function columnsOfEntities({ dataSource }: OpenedStore): Record<string, string[]> {
  const tables = dataSource.entityMetadatas.map((table) => [table.tableName, table.columns.map((column) => column.databaseName).sort()]);
  return Object.fromEntries(tables) as Record<string, string[]>;
}

describeOn(mariadb, 'the schema', () => {
  it('equals the reviewed dump, and the entities', async () => {
    const database = await createTestDatabase();
    const opened = await openTransactionStore({ url: database.url, leaseMs: LEASE_MS });
    try {
      const tables = await opened.dataSource.query<{ name: string }[]>(
        'SELECT table_name AS name FROM information_schema.tables WHERE table_schema = DATABASE() ORDER BY table_name',
      );
      const statements: string[] = [];
      for (const { name } of tables.filter((table) => table.name !== 'assent_migration')) {
        const [row] = await opened.dataSource.query<Record<string, string>[]>(`SHOW CREATE TABLE ${name}`);
        statements.push(`${row?.['Create Table']};\n`);
      }
      compare('schema.mariadb.sql', statements.join('\n'));
      const columns = await opened.dataSource.query<{ t: string; c: string }[]>(
        "SELECT table_name AS t, column_name AS c FROM information_schema.columns WHERE table_schema = DATABASE() AND extra NOT LIKE '%VIRTUAL%' ORDER BY 1, 2",
      );
      expect(columnsOfEntities(opened)).toEqual(byTable(columns));
    } finally {
      await opened.store.close();
      await database.drop();
    }
  });
});

describe('the schema on SQLite', () => {
  it('equals the reviewed dump, and the entities', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'assent-schema-'));
    const opened = await openTransactionStore({ url: `sqlite:${join(folder, 'a.sqlite')}`, leaseMs: LEASE_MS });
    try {
      const tables = await opened.dataSource.query<{ name: string; sql: string }[]>(
        "SELECT name, sql FROM sqlite_master WHERE sql IS NOT NULL AND tbl_name NOT IN ('assent_migration', 'sqlite_sequence') ORDER BY tbl_name, name",
      );
      compare('schema.sqlite.sql', tables.map((table) => `${table.sql};\n`).join('\n'));
      const columns = await opened.dataSource.query<{ t: string; c: string }[]>(
        "SELECT t.name AS t, c.name AS c FROM sqlite_master t JOIN pragma_table_info(t.name) c WHERE t.type = 'table' ORDER BY 1, 2",
      );
      expect(columnsOfEntities(opened)).toEqual(byTable(columns));
    } finally {
      await opened.store.close();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});

/** What the columns of both servers must have in common, by MariaDB's and PostgreSQL's names of types. */
const kinds: Readonly<Record<string, RegExp>> = {
  flag: /^(tinyint|boolean)$/,
  integer: /^(smallint|int|integer)$/,
  bigint: /^bigint$/,
  fraction: /^double/,
  bytes: /^(binary|bytea)$/,
  text: /char|text|enum/,
};

interface Column {
  readonly t: string;
  readonly c: string;
  readonly type: string;
  readonly nullable: string;
  readonly size: number | string | null;
  readonly collated: string | null;
  readonly generated: string;
}

function readColumns({ dataSource }: OpenedStore, schema: string): Promise<readonly Column[]> {
  return dataSource.query<Column[]>(
    `SELECT table_name AS t, column_name AS c, data_type AS type, is_nullable AS nullable, character_maximum_length AS size,
      collation_name AS collated, is_generated AS generated FROM information_schema.columns
    WHERE table_schema = ${schema} AND table_name <> 'assent_migration'`,
  );
}

describeOn(postgresServer, 'the schema', (server) => {
  const opened: OpenedStore[] = [];
  const open = async (on: typeof server) => {
    opened.push(await openTransactionStore({ url: (await on.reuseDatabase()).url, leaseMs: LEASE_MS }));
    return opened.at(-1) as OpenedStore;
  };
  let postgres: OpenedStore;
  let columns: readonly Column[];

  beforeAll(async () => {
    postgres = await open(server);
    columns = await readColumns(postgres, 'current_schema()');
  });
  afterAll(() => Promise.all(opened.map(({ store }) => store.close())));

  it('has the columns of the entities, and compares all texts by their bytes', () => {
    expect(byTable(columns.filter(({ generated }) => generated === 'NEVER'))).toEqual(columnsOfEntities(postgres));
    expect(columns.filter(({ type, collated }) => kinds.text?.test(type) && collated !== 'C')).toEqual([]);
  });

  (mariadb.url === null ? it.skip : it)('has the same columns, unique keys and policies as on MariaDB', async () => {
    const other = await open(mariadb);
    const expected = await readColumns(other, 'DATABASE()');
    const shapes = (all: readonly Column[]) =>
      all.map(({ t, c, type, nullable }) => `${t}.${c} ${Object.keys(kinds).find((kind) => kinds[kind]?.test(type))} ${nullable}`).sort();
    expect(shapes(columns)).toEqual(shapes(expected));
    const sizeThere = (one: Column) => Number(expected.find(({ t, c }) => t === one.t && c === one.c)?.size);
    expect(columns.filter((one) => one.size !== null && Number(one.size) < sizeThere(one))).toEqual([]);
    const keysOf = async ({ dataSource }: OpenedStore, sql: string) =>
      (await dataSource.query<{ k: string }[]>(sql))
        .map(({ k }) => k.replaceAll(/[" ]/g, ''))
        .filter((key) => !key.startsWith('assent_'))
        .sort();
    const here = `SELECT tablename || substring(indexdef FROM '\\(.*\\)') AS k FROM pg_indexes
      WHERE schemaname = current_schema() AND indexdef LIKE 'CREATE UNIQUE%'`;
    const there = `SELECT CONCAT(table_name, '(', GROUP_CONCAT(column_name ORDER BY seq_in_index), ')') AS k FROM information_schema.statistics
      WHERE table_schema = DATABASE() AND non_unique = 0 GROUP BY table_name, index_name`;
    expect(await keysOf(postgres, here)).toEqual(await keysOf(other, there));
    expect(await postgres.store.readPolicies()).toEqual(await other.store.readPolicies());
  });
});

function byTable(columns: readonly { readonly t: string; readonly c: string }[]): Record<string, string[]> {
  const ours = columns.filter(({ t }) => t !== 'assent_migration' && t !== 'sqlite_sequence');
  return Object.fromEntries(
    [...new Set(ours.map(({ t }) => t))].map((t) => [
      t,
      ours
        .filter((one) => one.t === t)
        .map(({ c }) => c)
        .sort(),
    ]),
  );
}
