/** The tables and routines that generated handlers use, and the connections with which a test observes and disturbs a server. */
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { connectTo } from '../../../../../test/support/sql-connection.js';
import { guardPool } from '../../../src/bindings/standalone/index.js';
import type { DatabaseKind } from '../../../src/core/sql/index.js';
import { FaultyNetwork } from './faulty-network.js';

/** Another connection runs this in a transaction that stays open. */
export const LOCK_ROW = 'UPDATE locked SET n = n + 1 WHERE id = 1';

/** SQLite has no network, so its COMMIT fails through a deferred foreign key. */
export const BREAK_COMMIT = 'INSERT INTO orphan VALUES (2)';

const TABLES = [
  'CREATE TABLE written (name VARCHAR(80))',
  'CREATE TABLE locked (id INT PRIMARY KEY, n INT)',
  'INSERT INTO locked VALUES (1, 0)',
];

const SETUP: Readonly<Record<DatabaseKind, readonly string[]>> = {
  postgres: [
    "CREATE FUNCTION cancelled() RETURNS text LANGUAGE sql AS $$ SELECT 'x' FROM pg_cancel_backend(pg_backend_pid()), pg_sleep(60) $$",
  ],
  mysql: ["CREATE FUNCTION cancelled() RETURNS TEXT DETERMINISTIC BEGIN KILL QUERY CONNECTION_ID(); DO SLEEP(60); RETURN 'x'; END"],
  sqlite: ['CREATE TABLE orphan (id INT REFERENCES locked DEFERRABLE INITIALLY DEFERRED)', 'PRAGMA max_page_count = 1000'],
};

/** Statements that the server cancels. SQLite cancels none, but its disk is full. */
export function failingStatements(database: DatabaseKind): { readonly read: string; readonly write: string } {
  if (database === 'sqlite') return { read: 'SELECT 1', write: 'INSERT INTO written VALUES (zeroblob(5000000)), (NULL)' };
  return { read: 'SELECT cancelled()', write: 'INSERT INTO written VALUES (cancelled())' };
}

export async function createHandlerTables(database: DatabaseKind, query: (sql: string) => Promise<unknown>): Promise<void> {
  for (const sql of [...TABLES, ...SETUP[database]]) await query(sql);
}

/** Prepares a database on a server. The client under test connects to `url`, and `parts` completes its `HandlerTarget`. */
export async function openHandlerServer(serverUrl: string) {
  const direct = serverUrl.startsWith('postgres') ? `${serverUrl}?schema=public` : serverUrl;
  const [observer, locker] = [await connectTo(direct), await connectTo(direct)];
  let last: Promise<unknown> = Promise.resolve();
  // `pg` takes one statement at a time.
  const query = <Row>(sql: string): Promise<Row[]> => {
    const rows = last.then(async () => (await observer.query<Row[]>(sql))[0]);
    last = rows.catch(() => undefined);
    return rows;
  };
  const database = observer.dialect;
  await createHandlerTables(database, query);
  for (const sql of ['BEGIN', LOCK_ROW]) await locker.query(sql);
  const network = new FaultyNetwork(serverUrl);
  const second: { query(sql: string): Promise<unknown>; end(): Promise<void> } =
    database === 'postgres'
      ? guardPool(new pg.Pool({ connectionString: serverUrl, max: 2 }).on('error', () => undefined))
      : guardPool(createPool(serverUrl));
  return {
    url: await network.listen(),
    parts: { database, network, query, secondPool: (sql: string) => second.query(sql) },
    async close() {
      locker.close();
      await Promise.all([second.end(), network.close()]);
      for (const sql of ['DROP TABLE written, locked', 'DROP FUNCTION cancelled']) await query(sql);
      observer.close();
    },
  };
}
