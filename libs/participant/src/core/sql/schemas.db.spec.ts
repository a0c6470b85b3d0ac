/** Where the library keeps its tables on PostgreSQL, whatever the search path is, and what it says at boot about the database. */

import { randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Test } from '@nestjs/testing';
import { getDataSourceToken, TypeOrmModule } from '@nestjs/typeorm';
import { DataSource, type DataSourceOptions, type EntityManager, type QueryRunner } from 'typeorm';
import { describeOn, postgres, type TestDatabase } from '../../../../../test/support/databases.js';
import { aCall } from '../../../test/support/barriers.js';
import { CreateBranchBarrier1764000000000 } from '../../databases/migrations/barrier.migration.js';
import { CreateOutbox1767000000000 } from '../../databases/migrations/outbox.migration.js';
import { CreateOutcomeTables1764000000100 } from '../../databases/migrations/outcomes.migration.js';
import { statementsOn } from '../../databases/typeorm/tables.js';
import { DeadLetters, InboxRows } from '../../features/consumers/index.js';
import { MessageRows } from '../../features/outbox/message-rows.js';
import {
  Barrier,
  countOpenReservations,
  LocalTransactions,
  Outbox,
  OutboxModule,
  OutcomesModule,
  openDataSource,
  outboxMigrations,
  outcomeMigrations,
  ParticipantModule,
  participantMigrations,
  StatementForbiddenError,
} from '../../index.js';
import { readCompleteSince } from './index.js';

const migrations = [...participantMigrations, ...outboxMigrations, ...outcomeMigrations];
const firstMigrations = [CreateBranchBarrier1764000000000, CreateOutbox1767000000000, CreateOutcomeTables1764000000100];
const onPath = (path: string) => ({ extra: { options: `-c search_path=${path}` } });

describeOn(postgres, 'the tables of the library', (server) => {
  let database: TestDatabase;
  let admin: DataSource;
  let closers: (() => Promise<void>)[];
  let warnings: string[];

  const optionsWith = (more: object) => ({ type: 'postgres', url: database.url, migrations, ...more }) as DataSourceOptions;
  const migrate = async (more: object) => (await openDataSource(optionsWith(more))).destroy();
  const column = async (sql: string) => (await admin.query<object[]>(sql)).flatMap((row) => Object.values(row) as unknown[]);
  const tablesIn = (schema: string) => column(`SELECT tablename FROM pg_tables WHERE schemaname = '${schema}' ORDER BY 1`);

  /** The outbox needs the address of a coordinator. The tests mark their transactions as begun, so it gets no request. */
  const coordinator = createServer((_, response) => response.writeHead(503).end());
  let coordinatorUrl: string;

  beforeAll(async () => {
    await new Promise<void>((resolve) => coordinator.listen(0, '127.0.0.1', resolve));
    coordinatorUrl = `http://127.0.0.1:${(coordinator.address() as AddressInfo).port}`;
  });
  afterAll(() => void coordinator.close());
  beforeEach(async () => {
    database = await server.createDatabase('assent_participant');
    admin = await new DataSource(optionsWith({})).initialize();
    await admin.query('CREATE SCHEMA eu; CREATE SCHEMA acme');
    closers = [];
    warnings = [];
  });
  afterEach(async () => {
    for (const close of closers) await close();
    await admin.destroy();
    await database.drop();
  });

  async function start(more: object, whileStarting = 'SELECT 1', options = {}) {
    const dataSource = await new DataSource(optionsWith({ migrationsRun: true, ...more })).initialize();
    const imports = [
      TypeOrmModule.forRootAsync({ useFactory: () => dataSource.options, dataSourceFactory: () => Promise.resolve(dataSource) }),
      ParticipantModule.forRoot({
        name: 'shop',
        isolationLevel: 'READ COMMITTED',
        keys: [],
        coordinator: { urls: [coordinatorUrl], key: 'unused' },
        ...options,
      }),
      OutboxModule.forRoot(),
      OutcomesModule.forRoot({ name: 'shop', nats: null }),
    ];
    const app = await Test.createTestingModule({ imports }).compile();
    // Other suites in this process declare contracts of the same participant, which this application does not provide.
    const warn = (text: unknown) => void (String(text).includes('no module provides') || warnings.push(String(text)));
    app.useLogger({ log: () => undefined, error: () => undefined, warn });
    // Nest warns of the data sources of other applications in this process.
    warnings.length = 0;
    closers.push(() => (dataSource.isInitialized ? dataSource.destroy() : Promise.resolve()));
    await dataSource.query(whileStarting);
    closers.unshift(() => app.close());
    await app.init();
    const transactions = app.get(LocalTransactions);
    const begin = (manager: EntityManager, gid: string) =>
      app.get(Outbox).begin(manager, { request: () => ({ gid }) }, { sentBy: 'caller' });
    /** A try that uses all tables after the statement `first`. */
    const reserve = (gid: string, first = 'SELECT 1') =>
      app.get<Barrier>(Barrier).answer(aCall('try', gid, { begunAtMs: Date.now() }), async (manager) => {
        await manager.query(first);
        await begin(manager, gid);
        await app.get(Outbox).markBegun(manager, gid);
        const event = { topic: 'placed', id: gid, service: 'shop', key: null, seq: 1, atMs: 0, payload: {} };
        await new InboxRows(transactions, Date.now).enter(statementsOn(manager), 'c', event, 0);
        await new InboxRows(transactions, Date.now).advance(statementsOn(manager), 'c', event, 0);
        const letter = { consumer: 'c', id: gid, subject: '', body: '', attempts: 1, cause: '', failedAtMs: 0 };
        await new DeadLetters(LocalTransactions.of(dataSource).dialect).store(statementsOn(manager), letter);
        return { kind: 'done', result: '7' };
      });
    return { app, dataSource: app.get<DataSource>(getDataSourceToken()), transactions, reserve };
  }

  /** The gids of which the schema has everything that `reserve` writes. */
  const storedIn = (schema: string) =>
    column(`SELECT b.gid FROM "${schema}".branch_barrier b, "${schema}".outbox_message m, "${schema}".outbox_used_id u,
      "${schema}".outcome_inbox i, "${schema}".outcome_newest n, "${schema}".dead_letter d
      WHERE b.outcome = 'succeeded' AND b.result = '7' AND m.state = 1 AND b.gid = ALL(ARRAY[m.id, u.id, i.gid, n.gid, d.id]) ORDER BY 1`);

  /** As an earlier release left it: the tables on the search path, and TypeORM's history in the schema `eu`. */
  async function migrateAsEarlier(path: string): Promise<void> {
    await migrate({ ...onPath(path), migrations: firstMigrations });
    await admin.query(`ALTER TABLE ${path}.migrations SET SCHEMA eu`);
  }

  async function aRole(grants: string): Promise<{ url: string }> {
    const url = new URL(database.url);
    url.username = `role_${randomBytes(6).toString('hex')}`;
    url.password = 'secret';
    await admin.query(`CREATE ROLE ${url.username} LOGIN PASSWORD 'secret'; ${grants.replaceAll('ROLE_NAME', url.username)}`);
    return { url: url.href };
  }

  it('are in the schema of the data source, apart from those of other services', async () => {
    const services = { public: await start({}), eu: await start({ schema: 'eu' }), acme: await start({ schema: 'acme' }) };
    for (const [schema, { reserve }] of Object.entries(services)) await reserve(`of-${schema}`);
    for (const schema of Object.keys(services)) expect(await storedIn(schema)).toEqual([`of-${schema}`]);
    expect(warnings).toEqual([]);
  });

  it('need only a role that owns its schema, also for purges and metrics', async () => {
    const role = await aRole('CREATE SCHEMA "Shop $&" AUTHORIZATION ROLE_NAME');
    const { app, dataSource, transactions, reserve } = await start({ ...role, schema: 'Shop $&' });
    await reserve('a');
    expect([await storedIn('Shop $&'), await tablesIn('public')]).toEqual([['a'], []]);
    expect(await countOpenReservations(dataSource, Date.now() + 1)).toBe(1);
    expect(await readCompleteSince(statementsOn(dataSource), 'postgres')).toBeGreaterThan(0);
    expect([await app.get(MessageRows).purge(), await new InboxRows(transactions, Date.now).purge(1)]).toEqual([0, 0]);
  });

  it.each(['SET LOCAL search_path = acme', "SELECT set_config('search_path', 'acme', true)", "SET LOCAL search_path = ''"])(
    'stay the same after %s, although the tenant has such tables too',
    async (statement) => {
      await migrate(onPath('acme'));
      await (await start({})).reserve('a', statement);
      expect([await storedIn('public'), await column('SELECT gid FROM acme.branch_barrier')]).toEqual([['a'], []]);
    },
  );

  it('stay the same on a shared connection whose search path the application has changed, even before its start', async () => {
    await migrate(onPath('acme'));
    const { reserve } = await start({ poolSize: 1 }, 'SET search_path = acme', { ownConnections: false });
    await reserve('a');
    expect(await storedIn('public')).toEqual(['a']);
  });

  it('cannot be hidden from later transactions by a handler', async () => {
    const { transactions } = await start({});
    const run = (sql: string, values?: unknown[]) => transactions.run((manager) => manager.query(sql, values));
    for (const [sql, values] of [
      ["SELECT set_config('search_path', 'acme', false)"],
      ["select pg_catalog.set_config('search_path', concat('ac', 'me'), 'f')"],
      ["SELECT set_config('search_path', $1, $2)", ['acme', false]],
      ["SELECT set_config('a.b', ?, ?), set_config('a.c', ?, ?)", ['x', true, 'y', false]],
      ["DO $$ BEGIN PERFORM set_config('search_path', 'acme', false); END $$"],
      ['SELECT 1; /* tenant */ SET search_path = acme'],
    ] as [string, unknown[]?][])
      await expect(run(sql, values)).rejects.toThrow(StatementForbiddenError);
    await run("SELECT set_config('search_path', $1, $2::boolean), set_config('a.b', 'x, false)', TRUE)", ['acme', true]);
    await run("SELECT 'set_config(a, b, false); SET x', $$; SET y$$");
  });

  it.each([
    ['public', {}],
    ['acme', onPath('acme')],
    ['public', onPath('eu')],
  ])('stay in %s where an earlier release has created them, also for later migrations (%j)', async (schema, more) => {
    await migrateAsEarlier(schema);
    await admin.query('CREATE TABLE eu.outbox_message (own INT); CREATE TABLE eu.dead_letter (own INT)');
    await (await start({ schema: 'eu', ...more })).reserve('a');
    expect([await storedIn(schema), await tablesIn('eu')]).toEqual([['a'], ['dead_letter', 'migrations', 'outbox_message']]);
    expect(warnings).toEqual([expect.stringContaining(`outside the schema of its data source: ${schema}.branch_barrier`)]);
  });

  it('are not taken from another service whose schema is not on the search path', async () => {
    await migrate({});
    await expect(start({ schema: 'eu', ...onPath('eu'), migrations: [] })).rejects.toThrow(/missing/);
  });

  it('are removed from the right schema when the migrations are reverted', async () => {
    await migrate({});
    const { dataSource } = await start({ schema: 'eu' });
    for (let left = migrations.length; left > 0; left -= 1) await dataSource.undoLastMigration();
    expect([await tablesIn('eu'), (await tablesIn('public')).length]).toEqual([['migrations'], 9]);
  });

  it.each([
    ['a table', {}, '', /may not use the tables.*permission denied for table.*Grant SELECT/],
    ['the schema', { schema: 'eu' }, '', /may not use the tables.*permission denied for schema eu/],
    ['a schema on the search path', onPath('eu'), '', /in the schema eu, grant USAGE/],
    [
      'a later table',
      {},
      'GRANT ALL ON ALL TABLES IN SCHEMA public TO ROLE_NAME; REVOKE ALL ON outbox_used_id FROM ROLE_NAME',
      /Grant SELECT/,
    ],
  ])('are not just reported as missing if the role lacks the privilege for %s', async (_, more, grants, message) => {
    await migrate(more);
    await expect(start({ ...more, ...(await aRole(grants)), migrationsRun: false })).rejects.toThrow(message);
  });

  it('cause a warning in a database whose encoding lacks characters', async () => {
    await admin.query(`CREATE DATABASE ${database.name}_latin ENCODING LATIN1 LOCALE 'C' TEMPLATE template0`);
    await start({ url: `${database.url}_latin` });
    closers.push(() => admin.query(`DROP DATABASE ${database.name}_latin WITH (FORCE)`));
    expect(warnings).toEqual([expect.stringContaining('server_encoding is LATIN1')]);
  });

  it('can be followed by a concurrent index, whatever the default isolation level is', async () => {
    class AddIndex1800000000000 {
      async up(runner: QueryRunner): Promise<void> {
        await runner.query('CREATE INDEX CONCURRENTLY by_op ON branch_barrier (op)');
      }
    }
    await admin.query(`ALTER DATABASE ${database.name} SET default_transaction_isolation = 'repeatable read'`);
    await migrate({ migrations: [...migrations, AddIndex1800000000000], migrationsTransactionMode: 'none' });
    expect(await column("SELECT indisvalid FROM pg_index WHERE indexrelid = 'by_op'::regclass")).toEqual([true]);
  });
});
