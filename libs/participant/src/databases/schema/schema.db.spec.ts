import pg from 'pg';
import { DataSource } from 'typeorm';
import { allServers, describeOn, inMatrix, pgbouncer, postgres, type TestServer } from '../../../../../test/support/databases.js';
import * as entry from '../../index.js';
import { guardPool, openPool, poolDatabase } from '../pool/index.js';
import { SCHEMA_VERSION, type SchemaOptions, schemaScript, schemaStatements } from './index.js';

const migrations = [...entry.participantMigrations, ...entry.outboxMigrations, ...entry.outcomeMigrations];

const CATALOG = {
  postgres: [
    `SELECT table_name, column_name, ordinal_position, data_type, character_maximum_length, collation_name, is_nullable, is_identity,
      CASE WHEN column_name <> 'kept_at' THEN column_default END AS value
    FROM information_schema.columns WHERE table_schema = 'public' AND table_name <> 'migrations' ORDER BY 1, 2`,
    "SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' AND tablename <> 'migrations' ORDER BY 1",
  ],
  mysql: [
    `SELECT table_name, column_name, ordinal_position, column_type, collation_name, is_nullable, extra,
      IF(column_name = 'kept_at', NULL, column_default) AS value
    FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name <> 'migrations' ORDER BY 1, 2`,
    `SELECT table_name, index_name, seq_in_index, column_name, non_unique
    FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name <> 'migrations' ORDER BY 1, 2, 3`,
  ],
};

/** Runs the first `count` migrations with TypeORM, then `statements`, and returns columns, indexes and the rows of `outbox_relay`. */
async function catalogAfter(server: TestServer, count: number, statements: readonly string[]): Promise<unknown[][]> {
  const { url, drop } = await server.createDatabase();
  const timeOf = (Migration: (typeof migrations)[number]) => Number(new Migration().name?.slice(-13));
  const chosen = migrations.toSorted((one, other) => timeOf(one) - timeOf(other)).slice(0, count);
  const dataSource = await new DataSource({ type: server.type, url, migrations: chosen, migrationsRun: true }).initialize();
  for (const sql of statements) await dataSource.query(sql);
  const queries = [...CATALOG[server.type === 'postgres' ? 'postgres' : 'mysql'], 'SELECT * FROM outbox_relay'];
  const catalog = await Promise.all(queries.map((sql) => dataSource.query<unknown[]>(sql)));
  await dataSource.destroy();
  await drop();
  return catalog;
}

describeOn([allServers, inMatrix(pgbouncer)], 'the SQL of the schema', (server) => {
  const database = server.type === 'postgres' ? 'postgres' : 'mysql';

  it('yields the same catalog as the migrations, from an empty database and from earlier versions', async () => {
    const migrated = await catalogAfter(server, migrations.length, []);
    expect(migrated[0]?.length).toBeGreaterThan(40);
    const script = await schemaScript({ database }, 'drizzle');
    expect(await catalogAfter(server, 0, script.split('--> statement-breakpoint'))).toEqual(migrated);
    for (const from of [2, 5, 7]) expect(await catalogAfter(server, from, await schemaStatements({ database, from }))).toEqual(migrated);
  });
});

describeOn(postgres, 'the SQL for another schema', (server) => {
  it('creates all eight tables where a pool with that schema looks for them', async () => {
    const { url, drop } = await server.createDatabase();
    const pool = guardPool(new pg.Pool({ connectionString: url }), { schema: 'My "shop"' });
    await pool.query(await schemaScript({ database: 'postgres', schema: 'My "shop"' }, 'plain'));
    const { rows } = await pool.query<{ name: string }>(
      "SELECT tablename AS name FROM pg_tables WHERE schemaname !~ '^(pg_|information_)'",
    );
    const { tables, outside } = openPool(poolDatabase(pool), { lockWaitMs: 1_000, workMs: 60_000, answerMs: 5_000, maxWaiting: 1 });
    for (const { name } of rows) await outside.query(tables.qualify(`SELECT 1 FROM ${name}`));
    await pool.end();
    await drop();
    expect(rows).toHaveLength(8);
  });
});

describe('the schema', () => {
  const keptAt = async (options: SchemaOptions) => Number(/kept_at .* DEFAULT (\d+)/.exec(await schemaScript(options, 'plain'))?.[1]);

  it('has a version for every migration of the library', () => {
    expect(SCHEMA_VERSION).toBe(migrations.length);
  });

  it('counts a new barrier table as complete since ever, and an existing one since the upgrade', async () => {
    const before = Date.now();
    expect(await keptAt({ database: 'mysql' })).toBe(0);
    expect(await keptAt({ database: 'mysql', from: 2 })).toBeGreaterThanOrEqual(before);
  });
});
