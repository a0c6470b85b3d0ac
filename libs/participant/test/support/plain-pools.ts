/** A database with the library's tables, a guarded pool of `pg` or `mysql2` on it, and signed calls to a participant that uses it. */
import { createPool } from 'mysql2/promise';
import { Pool } from 'pg';
import { DataSource } from 'typeorm';
import type { TestServer } from '../../../../test/support/databases.js';
import { type Database, guardPool, poolDatabase } from '../../src/bindings/standalone/index.js';
import { outboxMigrations, outcomeMigrations } from '../../src/index.js';
import { migrations, usualLevelOf } from './data-sources.js';
import { type Answered, bodyOf, type CallWords, messageIdOf, signedHeaders } from './running-service.js';

/** What the pools and connections of both drivers have in common. */
export interface Sql {
  query(sql: string): Promise<unknown>;
}

export interface PlainPool {
  readonly url: string;
  readonly pool: Sql;
  readonly database: Database<Sql>;
  /** Sends a statement over other connections than the participant's. */
  query<Row = Record<string, unknown>>(sql: string): Promise<Row[]>;
  /** The ops of a transaction that are in the table `effect`. */
  effects(gid: string): Promise<string[]>;
  endPool(): Promise<void>;
  close(): Promise<void>;
}

export async function openPlainPool(server: TestServer, statements: readonly string[] = []): Promise<PlainPool> {
  const created = await server.createDatabase('assent_standalone');
  const { url } = created;
  const all = [...migrations, ...outboxMigrations, ...outcomeMigrations];
  const observer = await new DataSource({ type: server.type, url, migrations: all, migrationsRun: true }).initialize();
  for (const statement of statements) await observer.query(statement);
  const pool = server.type === 'postgres' ? guardPool(new Pool({ connectionString: url })) : guardPool(createPool(url));
  let ending: Promise<void> | undefined;
  const endPool = () => (ending ??= pool.end());
  return {
    url,
    pool,
    endPool,
    database: { ...poolDatabase<Sql>(pool), isolationLevel: usualLevelOf(observer.options) },
    query: (sql) => observer.query(sql),
    effects: async (gid) =>
      (await observer.query<{ op: string }[]>(`SELECT op FROM effect WHERE gid = '${gid}' ORDER BY op`)).map(({ op }) => op),
    async close() {
      await endPool();
      await observer.destroy();
      await created.drop();
    },
  };
}

export async function writeEffect(on: Sql, { gid, op }: { readonly gid: string; readonly op: string }): Promise<void> {
  await on.query(`INSERT INTO effect (gid, branch, op) VALUES ('${gid}', 'b', '${op}')`);
}

/** `send`: the global `fetch`, or that of a participant. */
export async function callAt(base: string, words: CallWords, send: (request: Request) => Promise<Response> = fetch): Promise<Answered> {
  const { contract, op } = messageIdOf(words);
  const body = bodyOf(words).toString();
  const headers = signedHeaders({ ...words, headers: { 'assent-timeout-ms': '60000', ...words.headers } }, body);
  return answeredBy(await send(new Request(`${base}/assent/${contract}/${op}`, { method: 'POST', headers, body })));
}

export async function answeredBy(response: Response): Promise<Answered> {
  const text = await response.text();
  return {
    status: response.status,
    headers: Object.fromEntries(response.headers),
    body: text === '' ? {} : (JSON.parse(text) as Answered['body']),
  };
}

/** A logger that keeps its lines. */
export function keptLog() {
  const lines: string[] = [];
  const keep = (line: string) => void lines.push(line);
  return { lines, info: keep, warn: keep, error: keep };
}
