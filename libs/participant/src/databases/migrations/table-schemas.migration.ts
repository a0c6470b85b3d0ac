/**
 * Finds the schema of each table of this library on PostgreSQL, and runs the statements of migrations there. Released migrations depend on
 * this file, so it is frozen like them: it imports only TypeORM's types, and may change only to learn about new tables.
 */

import type { DataSource, QueryRunner } from 'typeorm';
import { OWN_TABLES, ownTables, TABLE_NAMES } from '../../core/own-tables.js';

/** Anything that can run SQL: a data source, an entity manager, a query runner or a local transaction. */
export interface Session {
  query<T>(sql: string, parameters?: unknown[]): Promise<T>;
  readonly dataSource?: DataSource | undefined;
  /** The name of `dataSource` in TypeORM 0.3. */
  readonly connection?: DataSource;
}

/**
 * The tables that each module creates, and the migration that creates the first of them. `column` tells that table from an application's
 * own table with the same name.
 */
const GROUPS = [
  { tables: ownTables.barrier, column: 'begun_at', migration: 'CreateBranchBarrier1764000000000' },
  { tables: ownTables.outbox, column: 'broker_seq', migration: 'CreateOutbox1767000000000' },
  { tables: ownTables.outcomes, column: 'handled_at', migration: 'CreateOutcomeTables1764000000100' },
] as const;

/** The schema of each table that was found. */
type Schemas = ReadonlyMap<string, string>;

/** A registered symbol, so that all copies of this library in the process see the same schemas. */
const LOCATED = Symbol.for('assent.table-schemas.v1');

/** The schemas that were found for each data source. */
export const located = {
  get: (dataSource: DataSource) => Reflect.get(dataSource, LOCATED) as Schemas | undefined,
  set: (dataSource: DataSource, value: Schemas) => void Object.defineProperty(dataSource, LOCATED, { value, configurable: true }),
};

/** Adds the schema to the names of this library's tables. Tables that were not found belong in the schema of the data source. */
export function qualify(session: Session, sql: string, schemas?: Schemas): string {
  const dataSource = dataSourceOf(session);
  if (dataSource?.options.type !== 'postgres') return sql;
  const known = schemas ?? located.get(dataSource);
  return sql.replace(TABLE_NAMES, (table) => inSchema(known?.get(table) ?? schemaOption(dataSource), table));
}

/** Creates a module's tables in the data source's schema, even if another service has tables of the same names in another schema. */
export async function createTables(runner: QueryRunner, statements: readonly string[]): Promise<void> {
  for (const statement of statements) await runner.query(qualify(runner, statement, new Map()));
  const known = located.get(runner.dataSource);
  if (known === undefined || schemaOption(runner.dataSource) === undefined) return;
  // An application that migrates after its start may have found the tables of another service before.
  const created: readonly string[] = GROUPS.find(({ tables }) => statements[0]?.includes(tables[0]))?.tables ?? [];
  located.set(runner.dataSource, new Map([...known].filter(([table]) => !created.includes(table))));
}

/**
 * Runs a migration's statements on this library's existing tables. On PostgreSQL, it prefixes each table name with its schema. The schemas
 * are looked up on every call, because one query runner may migrate several tenants.
 */
export async function changeTables(runner: QueryRunner, statements: readonly string[]): Promise<void> {
  const schemas = await findSchemas(runner);
  for (const statement of statements) await runner.query(qualify(runner, statement, schemas));
}

/** The SQL statements of a migration, with one list for each supported database. */
export type Statements = Readonly<Record<'mysql' | 'postgres' | 'sqlite', readonly string[]>>;

const DATABASES = { 'better-sqlite3': 'sqlite', mariadb: 'mysql', mysql: 'mysql', postgres: 'postgres' } as const;

export function statementsFor(runner: QueryRunner, statements: Statements): readonly string[] {
  return statements[DATABASES[dataSourceOf(runner)?.options.type as keyof typeof DATABASES]];
}

export function dataSourceOf(session: Session | DataSource): DataSource | undefined {
  return 'options' in session ? session : (session.dataSource ?? session.connection);
}

interface FoundTable {
  readonly schema: string;
  readonly name: string;
  readonly columns: readonly string[];
  /** The position of the schema in the search path, or `null`. */
  readonly position: number | null;
}

const FIND_TABLES = `SELECT n.nspname AS schema, c.relname AS name, array_position(current_schemas(false), n.nspname) AS position,
  ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid) AS columns
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relname = ANY($1) AND (n.nspname IN ($2, 'public') OR n.nspname = ANY(current_schemas(false))) ORDER BY position`;

/** Looks in the schema of the data source, then where earlier releases created the tables: on the search path, and in `public`. */
export async function findSchemas(session: Session): Promise<Schemas> {
  const dataSource = dataSourceOf(session);
  const schemas = new Map<string, string>();
  if (dataSource?.options.type !== 'postgres') return schemas;
  const own = schemaOption(dataSource);
  const found = await session.query<FoundTable[]>(FIND_TABLES, [OWN_TABLES, own ?? null]);
  const onPath = found.filter(({ position }) => position !== null);
  for (const { tables, column, migration } of GROUPS) {
    const isFirst = ({ name, columns }: FoundTable) => name === tables[0] && columns.includes(column);
    let first = found.find((table) => table.schema === own && isFirst(table)) ?? onPath.find(isFirst);
    // Without that migration in this service's history, the table in `public` belongs to another service.
    if (first === undefined && found.some(isFirst) && (await hasRun(session, dataSource, migration))) first = found.find(isFirst);
    if (first === undefined) continue;
    const { schema, position } = first;
    const candidates = [...found.filter((table) => table.schema === schema), ...(schema === own || position === null ? [] : onPath)];
    for (const table of tables) schemas.set(table, candidates.find(({ name }) => name === table)?.schema ?? schema);
  }
  return schemas;
}

/** True if TypeORM has recorded this migration for the data source. */
async function hasRun(session: Session, dataSource: DataSource, migration: string): Promise<boolean> {
  const history = inSchema(schemaOption(dataSource), quoted(dataSource.options.migrationsTableName ?? 'migrations'));
  const present = await session.query<unknown[]>('SELECT 1 WHERE to_regclass($1) IS NOT NULL', [history]);
  return present.length > 0 && (await session.query<unknown[]>(`SELECT 1 FROM ${history} WHERE name = $1`, [migration])).length > 0;
}

export function schemaOption({ options }: DataSource): string | undefined {
  return options.type === 'postgres' && options.schema !== '' ? options.schema : undefined;
}

function inSchema(schema: string | undefined, table: string): string {
  return schema === undefined ? table : `${quoted(schema)}.${table}`;
}

function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
