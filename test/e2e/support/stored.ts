/** Looks into the default database of a folder beside its coordinator, to see what was really stored. */
import { sqliteDriver } from '@assent/database/sqlite';
import { queryOnce, type Row } from '../../support/sql-connection.js';
import { databaseOf, runsOnPostgres, type TestFolder } from './coordinators.js';

/** Gid and version of every transaction. */
export async function storedVersions(folder: TestFolder): Promise<ReadonlyMap<string, number>> {
  const rows = await queryStored(folder, 'SELECT gid, version FROM global_transaction');
  return new Map(rows.map(({ gid, version }) => [String(gid), Number(version)]));
}

/** Inserts so many copies of a transaction, each begun a little later. */
export async function copyTransaction(folder: TestFolder, gid: string, copies: number): Promise<{ remove(): Promise<unknown> }> {
  const columns =
    'status, pattern, mixed, paused, owner, due_at, version, flush, name, business_key, created_by, content_hash, definition, progress';
  await queryStored(
    folder,
    `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
     INSERT INTO global_transaction (gid, ${columns}, created_at, finished_at)
     SELECT 'copy-' || i, ${columns}, created_at + i, finished_at FROM n CROSS JOIN global_transaction WHERE gid = ?`,
    [copies, gid],
  );
  return { remove: () => queryStored(folder, "DELETE FROM global_transaction WHERE gid LIKE 'copy-%'") };
}

/** Runs a statement, and returns its rows. */
export async function queryStored(folder: TestFolder, sql: string, values: readonly (string | number)[] = []): Promise<readonly Row[]> {
  if (runsOnPostgres) return queryOnce(databaseOf(folder), sql, values);
  const database = new (sqliteDriver())(databaseOf(folder).slice('sqlite:'.length), { timeout: 10_000 });
  try {
    const statement = database.prepare(sql);
    if (statement.reader) return statement.all(...values) as Row[];
    statement.run(...values);
    return [];
  } finally {
    database.close();
  }
}
