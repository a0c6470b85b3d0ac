/** Opening, `assent doctor`, TLS, backups and the log, on a PostgreSQL server whose settings and roles this suite can change. */
import { execFile } from 'node:child_process';
import { chownSync, mkdtempSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { StoreUnavailableError } from '@assent/engine';
import { inspectDatabase, MigrationBlockedError, type OpenedStore, openTransactionStore } from '@assent/store';
import pg from 'pg';
import { certificate, keyOfNobody } from '../support/certificate.js';
import { freePort } from '../support/ports.js';
import { type PostgresServer, postgresIsInstalled, startPostgres } from '../support/postgres.js';
import { administer } from '../support/postgres-client.js';
import { findProgram } from '../support/programs.js';
import { until } from '../support/until.js';
import { aBegin, anAttempt, anAudit, anImage, anUpdate, Node } from './support/rows.js';

const LEASE_MS = 60_000;

let server: PostgresServer;
let opened: OpenedStore[] = [];
let databases = 0;

const urlOf = (database: string, role = 'postgres', host = '127.0.0.1') => `postgresql://${role}@${host}:${server.port}/${database}`;
const fileOf = (name: string) => join(server.folder, name);

async function newDatabase(options = ''): Promise<string> {
  databases += 1;
  await administer(server.url, `CREATE DATABASE shop_${databases} ${options}`);
  return `shop_${databases}`;
}

async function open(url: string): Promise<OpenedStore> {
  const one = await openTransactionStore({ url, leaseMs: LEASE_MS });
  opened.push(one);
  return one;
}

async function connected(database: string, work: (client: pg.Client) => Promise<void>): Promise<void> {
  const client = new pg.Client({ connectionString: urlOf(database) });
  await client.connect();
  await work(client).finally(() => client.end());
}

/** What the doctor has to complain about. The server runs without `fsync`, which is left out. */
async function complaints(url: string): Promise<string> {
  const diagnoses = (await inspectDatabase(url, LEASE_MS)).filter(({ state, detail }) => state !== 'ok' && !detail.startsWith('fsync'));
  return diagnoses.map(({ state, detail, remedy }) => `${state}: ${detail}. ${remedy}`).join('\n');
}

function opening(): void {
  it('migrates once when four nodes start at the same time', async () => {
    const url = urlOf(await newDatabase());
    const [{ dataSource }] = await Promise.all([open(url), open(url), open(url), open(url)]);
    expect(await dataSource.query('SELECT name FROM assent_migration')).toHaveLength(dataSource.migrations.length);
  });

  it("needs only the ownership of its schema, and leaves the application's tables alone", async () => {
    const database = await newDatabase();
    const url = urlOf(database, 'plain');
    await administer(urlOf(database), 'CREATE TABLE outbox (id integer); INSERT INTO outbox VALUES (7)');
    const instruction = 'CREATE SCHEMA "assent" AUTHORIZATION "plain"';
    await expect(open(url)).rejects.toThrow(instruction);
    expect(await complaints(url)).toContain(instruction);
    await administer(urlOf(database), instruction);
    const node = await Node.enter((await open(url)).store);
    await node.commit({
      begins: [aBegin('a', null)],
      events: [{ gid: 'a', version: 1, name: 'n', status: 'active', body: '{}', atMs: 1 }],
    });
    expect(await complaints(url)).toBe('');
    await connected(database, async (client) => expect((await client.query('SELECT * FROM outbox')).rows).toEqual([{ id: 7 }]));
  });

  it('refuses a schema with foreign tables whose names it needs, and keeps two schemas apart', async () => {
    const url = urlOf(await newDatabase());
    await administer(url, 'CREATE TABLE outbox (id integer)');
    await expect(open(`${url}?schema=public`)).rejects.toThrow('did not create but whose names it needs: outbox.');
    await (await Node.enter((await open(`${url}?schema=user`)).store)).commit({ begins: [aBegin('a', null)] });
    expect(await (await open(url)).store.read('a')).toBeNull();
  });

  it('says what to do about a missing database, another encoding, and tables of another role', async () => {
    await expect(open(urlOf('missing'))).rejects.toThrow('CREATE DATABASE "missing"');
    await expect(open(urlOf(await newDatabase("ENCODING 'LATIN1' TEMPLATE template0")))).rejects.toThrow(/is LATIN1\. Use a database/);
    const database = await newDatabase();
    await open(urlOf(database));
    await expect(open(urlOf(database, 'plain'))).rejects.toThrow('GRANT USAGE ON SCHEMA "assent" TO "plain"');
    await administer(urlOf(database), 'ALTER SCHEMA assent OWNER TO plain');
    await expect(open(urlOf(database, 'plain'))).rejects.toThrow('may not read and write the tables');
  });

  it('skips a host that is down, and can be retried if every host is down or read-only', async () => {
    const database = await newDatabase();
    const down = `127.0.0.1:${await freePort()}`;
    await expect(open(`postgresql://postgres@${down}/${database}`)).rejects.toThrow(StoreUnavailableError);
    const both = urlOf(database, 'postgres', `${down},127.0.0.1`);
    await (await Node.enter((await open(both)).store)).commit();
    await administer(server.url, `ALTER DATABASE ${database} SET default_transaction_read_only = on`);
    await expect(open(both)).rejects.toThrow(StoreUnavailableError);
    expect(await complaints(both)).toContain('read-only');
  });

  it('does not let a migration wait behind a long transaction', async () => {
    const database = await newDatabase();
    await open(urlOf(database));
    await connected(database, async (client) => {
      await client.query('BEGIN; LOCK assent.assent_migration');
      await expect(open(urlOf(database))).rejects.toThrow(MigrationBlockedError);
    });
  });
}

function loggingIn(): void {
  it('says that the URL lacks the password', async () => {
    await expect(open(urlOf('postgres', 'guarded'))).rejects.toThrow('the server requires a password, but the URL contains none');
  });

  it('takes the password and the TLS mode from the variables, and passes on the options', async () => {
    await administer(server.url, "CREATE ROLE guarded LOGIN PASSWORD 'secret'");
    const url = `${urlOf(await newDatabase('OWNER guarded'), 'guarded')}?channel_binding=require&options=-c%20search_path%3Dshop%20-c%20a.b%3Dc`;
    const variables = { PGPASSWORD: 'secret', PGSSLMODE: 'verify-full', PGSSLROOTCERT: fileOf('server.crt') };
    const replaced = jest.replaceProperty(process, 'env', variables);
    const { dataSource, store } = await open(url).finally(() => replaced.restore());
    await (await Node.enter(store)).commit();
    const session = "SELECT ssl, current_setting('a.b') AS b FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
    expect(await dataSource.query(session)).toEqual([{ ssl: true, b: 'c' }]);
  });

  it('connects through a Unix socket', async () => {
    const { dataSource } = await open(urlOf(await newDatabase(), 'postgres', encodeURIComponent(server.folder)));
    expect(await dataSource.query('SELECT inet_client_addr() AS address')).toEqual([{ address: null }]);
  });
}

function encryption(): void {
  const isEncrypted = async (parameters: string, host = 'localhost') => {
    const { dataSource } = await open(`${urlOf('postgres', 'postgres', host)}?${parameters.replace('CA', fileOf('server.crt'))}`);
    const [{ ssl }] = await dataSource.query<[{ ssl: boolean }]>('SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()');
    return ssl;
  };

  it.each([
    ['schema=assent', false],
    ['sslmode=require', true],
    ['sslmode=no-verify&channel_binding=require', true],
    ['sslrootcert=CA', true],
    ['sslmode=verify-full&sslrootcert=CA', true],
  ])('follows the parameters %s', async (parameters, expected) => {
    expect(await isEncrypted(parameters, '127.0.0.1')).toBe(expected);
  });

  it('rejects a certificate of an unknown authority', async () => {
    await expect(isEncrypted('sslmode=verify-full')).rejects.toThrow(/rejected.*self.signed/i);
  });

  it('is verified with PGSSLMODE=prefer, and never given up for a certificate that is not trusted', async () => {
    const withVariables = (variables: Record<string, string>) => {
      const replaced = jest.replaceProperty(process, 'env', { PGSSLMODE: 'prefer', ...variables });
      return isEncrypted('schema=assent').finally(() => replaced.restore());
    };
    expect(await withVariables({ PGSSLROOTCERT: fileOf('server.crt') })).toBe(true);
    await expect(withVariables({})).rejects.toThrow(/self.signed.*PGSSLMODE/i);
  });

  it('presents the certificate in sslcert and sslkey to a server that requires one', async () => {
    // The method `cert` admits the role that the certificate names.
    await administer(server.url, 'CREATE ROLE localhost LOGIN');
    const url = `${urlOf(await newDatabase('OWNER localhost'), 'localhost')}?sslrootcert=${fileOf('server.crt')}`;
    await expect(open(url)).rejects.toThrow(/rejected.*requires a valid client certificate/);
    const { store, dataSource } = await open(`${url}&sslcert=${fileOf('server.crt')}&sslkey=${fileOf('server.key')}`);
    await (await Node.enter(store)).commit();
    expect(await dataSource.query('SELECT client_dn FROM pg_stat_ssl WHERE pid = pg_backend_pid()')).toEqual([
      { client_dn: '/CN=localhost' },
    ]);
  });

  it('checks the host name only with verify-full', async () => {
    // This is another spelling of 127.0.0.1, which the certificate does not contain.
    await expect(isEncrypted('sslmode=verify-full&sslrootcert=CA', '127.1')).rejects.toThrow(/does not match/);
    expect(await isEncrypted('sslmode=verify-ca&sslrootcert=CA', '127.1')).toBe(true);
  });
}

function operation(): void {
  it('has a doctor that reports settings that do harm', async () => {
    const settings = ['full_page_writes', 'autovacuum'];
    const alter = async (change: (name: string) => string) => {
      for (const sql of [...settings.map(change), 'SELECT pg_reload_conf()']) await administer(server.url, sql);
    };
    await alter((name) => `ALTER SYSTEM SET ${name} = off`);
    await until('both are reported', async () => /full_page_writes is off.*\n.*autovacuum is off/.test(await complaints(server.url)));
    expect((await open(server.url)).advice).toEqual(
      ['fsync', ...settings].map((name) => expect.stringContaining(`Set ${name} = on`) as string),
    );
    await alter((name) => `ALTER SYSTEM RESET ${name}`);
    await until('neither is reported', async () => (await complaints(server.url)) === '');
  });

  it("has a doctor that reports an old snapshot, even of another role's session", async () => {
    const database = await newDatabase('OWNER plain');
    await connected(database, async (client) => {
      const { rows } = await client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
      await client.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
      expect(await complaints(urlOf(database, 'plain'))).toBe('');
      await administer(server.url, 'DO $$ BEGIN FOR n IN 1..20000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$');
      expect(await complaints(urlOf(database, 'plain'))).toMatch(
        new RegExp(`^notice: the oldest snapshot .* process ID ${rows[0]?.pid}\\.`),
      );
    });
  });

  it('can be closed while the server hangs', async () => {
    const { store, dataSource } = await open(urlOf(await newDatabase()));
    await Node.enter(store);
    const own = await dataSource.query<{ pid: number }[]>(
      "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'assent'",
    );
    for (const { pid } of own) process.kill(pid, 'SIGSTOP');
    await store.close();
    for (const { pid } of own) process.kill(pid, 'SIGCONT');
    expect(dataSource.isInitialized).toBe(false);
  });

  it('can be backed up and restored by a plain role, with its procedure', async () => {
    const [from, to] = [urlOf(await newDatabase('OWNER plain'), 'plain'), urlOf(await newDatabase('OWNER plain'), 'plain')];
    const { store } = await open(from);
    await (await Node.enter(store)).commit({ begins: [aBegin('saved', null, { name: 'a\0b' })] });
    const run = (program: string, ...args: string[]) => promisify(execFile)(findProgram(program) ?? program, args);
    await run('pg_dump', '-Fc', '-n', 'assent', '-f', fileOf('assent.dump'), from);
    await run('pg_restore', '--no-owner', '--single-transaction', '-d', to, fileOf('assent.dump'));
    expect(await complaints(to)).toBe('');
    const prepared = await newDatabase();
    await administer(urlOf(prepared), 'CREATE SCHEMA assent AUTHORIZATION plain');
    await run('pg_restore', '--no-owner', '--single-transaction', '-n', 'assent', '-d', urlOf(prepared, 'plain'), fileOf('assent.dump'));
    expect(await (await open(urlOf(prepared, 'plain'))).store.read('saved')).toEqual(await store.read('saved'));
    const restored = await open(to);
    expect(await restored.store.read('saved')).toEqual(await store.read('saved'));
    await (await Node.enter(restored.store)).commit({ updates: [anUpdate('saved', null)] });
  });

  it("writes no payload to the server's log when a flush fails, and nothing at all for a repeated begin", async () => {
    const database = await newDatabase();
    const node = await Node.enter((await open(urlOf(database))).store);
    const secret = '{"card":"confidential"}';
    const audit = anAudit('a', { detail: secret });
    const begins = (gid: string) => [aBegin(gid, node.incarnation, { definition: secret })];
    await node.commit({ begins: begins('a'), audit: [audit] });
    const log = () => readFileSync(fileOf('server.log'), 'utf8');
    expect(await node.flush({ begins: begins('a') })).toMatchObject({ kind: 'duplicate' });
    const updates = [anUpdate('a', node.incarnation, { image: anImage({ progress: secret }) })];
    const attempts = [anAttempt('a', { message: secret, attempt: 2 ** 40 })];
    for (const content of [{ begins: begins('x'.repeat(65)) }, { updates, audit: [audit] }, { updates, attempts }])
      expect(await node.flush(content)).toMatchObject({ kind: 'data_error' });
    node.flushes += 1;
    expect(await node.flush({ begins: begins('b') })).toMatchObject({ kind: 'fenced' });
    await until('the last error is in the log', () => log().includes('the node is not alive'));
    expect(log()).not.toContain('confidential');
    expect(log()).not.toContain('global_transaction_pkey');
  });
}

(postgresIsInstalled() ? describe : describe.skip)('a coordinator on its own PostgreSQL', () => {
  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), 'assent-postgres-'));
    const log = ['logging_collector=on', `log_directory=${folder}`, 'log_filename=server.log'];
    server = await startPostgres({
      folder,
      settings: [
        'fsync=off',
        ...log,
        `ssl_cert_file=${folder}/server.crt`,
        `ssl_key_file=${folder}/server.key`,
        `ssl_ca_file=${folder}/server.crt`,
      ],
    });
    // The server accepts only a key that belongs to its user, who owns the folder by now.
    const { uid, gid } = statSync(folder);
    for (const [name, content] of Object.entries({ 'server.crt': certificate, 'server.key': keyOfNobody })) {
      writeFileSync(fileOf(name), content, { mode: 0o600 });
      chownSync(fileOf(name), uid, gid);
    }
    const rules = [
      'hostssl all localhost 127.0.0.1/32 cert',
      'host all guarded 127.0.0.1/32 scram-sha-256',
      'host all all 127.0.0.1/32 trust',
    ];
    writeFileSync(fileOf('data/pg_hba.conf'), `${rules.join('\n')}\nlocal all all trust\n`);
    for (const sql of ['ALTER SYSTEM SET ssl = on', 'SELECT pg_reload_conf()', 'CREATE ROLE plain LOGIN'])
      await administer(server.url, sql);
  });
  afterEach(async () => {
    await Promise.all(opened.map(({ store }) => store.close()));
    opened = [];
  });
  afterAll(() => server.stop());

  describe('when it starts', opening);
  describe('when it logs in', loggingIn);
  describe('with TLS', encryption);
  describe('in operation', operation);
});
