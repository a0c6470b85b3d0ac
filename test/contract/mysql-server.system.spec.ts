import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StoreUnavailableError } from '@assent/engine';
import { databaseOptions, ensureDatabase } from '@assent/service';
import { inspectDatabase, openTransactionStore } from '@assent/store';
import mysql from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { certificate, keyOfNobody } from '../support/certificate.js';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../support/databases.js';
import { startMariadb } from '../support/mariadb.js';
import { startMysql } from '../support/mysql.js';
import type { SqlServer } from '../support/sql-server.js';
import { until } from '../support/until.js';
import { aBegin, anAttempt, anUpdate, Node } from './support/rows.js';

const LEASE_MS = 3_000;

/** A server of its own: what is done to it here must not happen to other suites. */
describeOn([mariadb, inMatrix(mysqlServer)], 'a server', ({ type }) => {
  const start = type === 'mariadb' ? startMariadb : startMysql;
  let server: SqlServer;
  const folder = mkdtempSync(join(tmpdir(), 'assent-certificates-'));
  const ca = join(folder, 'server.pem');
  const options = () => ({ url: `${server.url}/assent`, leaseMs: LEASE_MS });

  beforeAll(async () => {
    writeFileSync(ca, certificate);
    writeFileSync(join(folder, 'key.pem'), keyOfNobody);
    const tls = [`--ssl-cert=${ca}`, `--ssl-key=${join(folder, 'key.pem')}`];
    server = await start({ args: ['--log-bin=binlog', '--sync-binlog=1', '--sql-mode=NO_BACKSLASH_ESCAPES', ...tls] });
  });
  afterAll(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  async function setGlobal(assignment: string): Promise<void> {
    const admin = await mysql.createConnection({ uri: server.url });
    await admin.query(`SET GLOBAL ${assignment}`);
    await admin.end();
  }

  it('is rejected with binlog_format STATEMENT, which does not support READ COMMITTED', async () => {
    await setGlobal("binlog_format = 'STATEMENT'");
    await expect(openTransactionStore(options())).rejects.toThrow(/^Unsupported database settings: binlog_format is STATEMENT/);
    await setGlobal("binlog_format = 'MIXED'");
    await (await openTransactionStore(options())).store.close();
  });

  it('is reported if acknowledged commits may be lost', async () => {
    await setGlobal('innodb_flush_log_at_trx_commit = 2');
    const { store, advice } = await openTransactionStore(options());
    expect(advice).toEqual([expect.stringContaining('innodb_flush_log_at_trx_commit is 2')]);
    await store.close();
    await setGlobal('innodb_flush_log_at_trx_commit = 1');
  });

  it('is inspected without a change of the database, and every wrong setting is named with its remedy', async () => {
    const inspect = async () => (await inspectDatabase(options().url, LEASE_MS)).filter(({ state }) => state !== 'ok');
    await (await openTransactionStore(options())).store.close();
    // The coordinator sets these in its own sessions.
    await setGlobal("sql_mode = '', time_zone = '+05:00'");
    await setGlobal('TRANSACTION ISOLATION LEVEL SERIALIZABLE');
    expect(await inspect()).toEqual([]);
    const wrong = [
      ['innodb_flush_log_at_trx_commit = 2', 'innodb_flush_log_at_trx_commit = 1'],
      ['sync_binlog = 0', 'sync_binlog = 1'],
      ['read_only = ON', 'read_only = OFF'],
      ["binlog_format = 'STATEMENT'", "binlog_format = 'ROW'"],
      ['max_allowed_packet = 524288', 'max_allowed_packet = 67108864'],
    ] as const;
    for (const [setting, right] of wrong) {
      await setGlobal(setting);
      const remedy = expect.stringContaining(`SET GLOBAL ${right.replaceAll("'", '')}`) as string;
      expect([setting, await inspect()]).toEqual([setting, [expect.objectContaining({ state: 'problem', remedy })]]);
      await setGlobal(right);
    }
    const missing = await inspectDatabase(`${server.url}/nowhere`, LEASE_MS);
    expect(missing).toMatchObject([{ state: 'ok', detail: expect.stringContaining('does not exist yet') as string }]);
    const stranger = await inspectDatabase(`mysql://nobody@127.0.0.1:${server.port}/assent`, LEASE_MS);
    expect(stranger).toMatchObject([{ state: 'problem', subject: 'database' }]);
  });

  it('gets strict sessions with the expected escaping, whatever its defaults', async () => {
    await setGlobal('TRANSACTION ISOLATION LEVEL READ UNCOMMITTED');
    const { store } = await openTransactionStore(options());
    const node = await Node.enter(store, 'strict');
    const gid = "it's\\here'--";
    await node.commit({ begins: [aBegin(gid, null, { definition: gid })], attempts: [anAttempt(gid)] });
    const [one, ...others] = await Promise.all([1, 2, 3, 4].map(() => store.read(gid)));
    expect(one).toMatchObject({ gid, definition: gid });
    for (const same of others) expect(same).toEqual(one);
    expect(await store.readAttempts(gid)).toHaveLength(1);
    const admin = await mysql.createConnection({ uri: options().url });
    await admin.query('BEGIN');
    await admin.query('DELETE FROM global_transaction');
    expect(await store.read(gid)).toMatchObject({ gid });
    await admin.end();
    node.flushes = 7;
    expect((await node.flush()).kind).toBe('fenced');
    expect((await store.readNodes()).filter((row) => row.name === 'strict')).toMatchObject([{ flushes: 1 }]);
    await store.close();
  });

  it('can have any defaults for its sessions', async () => {
    const others = type === 'mariadb' ? 'ORACLE,EMPTY_STRING_IS_NULL,SIMULTANEOUS_ASSIGNMENT' : 'ANSI';
    await setGlobal(`autocommit = OFF, GLOBAL sql_mode = '${others},NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH,HIGH_NOT_PRECEDENCE'`);
    await setGlobal('TRANSACTION READ ONLY');
    const url = `${server.url}/odd`;
    const { store, participants } = await openTransactionStore({ url, leaseMs: LEASE_MS });
    await (await Node.enter(store, 'odd')).commit({ begins: [aBegin('odd', null, { name: '' })] });
    expect(await store.read('odd')).toMatchObject({ gid: 'odd', name: '' });
    await participants.order({ kind: 'pause', participant: 'hotel', by: 'ada', reason: '', atMs: 1 });
    await store.close();
    expect((await inspectDatabase(url, LEASE_MS)).filter(({ state }) => state !== 'ok')).toEqual([]);
    await setGlobal('TRANSACTION READ WRITE');
    await setGlobal("autocommit = ON, GLOBAL sql_mode = ''");
  });

  it('is left if it becomes read-only, as after a fail-over, and a new connection reaches a writable one', async () => {
    const admin = await mysql.createConnection({ uri: server.url });
    await admin.query("CREATE USER 'ada'@'%' IDENTIFIED BY 'p@ss/w#rd'");
    await admin.query("GRANT ALL ON assent.* TO 'ada'@'%'");
    const { store, participants } = await openTransactionStore({
      url: `mysql://ada:p%40ss%2Fw%23rd@127.0.0.1:${server.port}/assent`,
      leaseMs: LEASE_MS,
    });
    const node = await Node.enter(store, 'moved');
    const order = { kind: 'pause', participant: 'hotel', by: 'ada', reason: 'fail-over', atMs: 1 } as const;
    await admin.query('SET GLOBAL read_only = ON');
    const [sessions] = await admin.query<mysql.RowDataPacket[]>("SELECT id FROM information_schema.processlist WHERE user = 'ada'");
    for (const { id } of sessions) await admin.query(`KILL ${id}`);
    await until('the writer has reached a server that can only read', async () => {
      const result = await node.flush();
      return result.kind === 'retryable' && result.message.startsWith('1290');
    });
    await until('the pool has, too', () =>
      participants.order(order).then(
        () => false,
        (error: Error) => error.message.includes('OPTION_PREVENTS'),
      ),
    );
    await admin.query('SET GLOBAL read_only = OFF');
    await node.commit({ begins: [aBegin('after-fail-over', null)] });
    expect(await participants.order(order)).toMatchObject({ name: 'hotel' });
    await store.close();
    await admin.end();
  });

  it('can require encrypted connections', async () => {
    await setGlobal('require_secure_transport = ON');
    const plain = `${server.url.replace('127.0.0.1', 'localhost')}/assent`;
    await expect(openTransactionStore({ url: plain, leaseMs: LEASE_MS })).rejects.toThrow('add ?ssl-mode=VERIFY_IDENTITY');
    const url = `${plain}?ssl-mode=VERIFY_IDENTITY&ssl-ca=${ca}`;
    await expect(openTransactionStore({ url: `${plain}?ssl-mode=VERIFY_CA`, leaseMs: LEASE_MS })).rejects.toThrow(
      'self-signed certificate',
    );
    await (await openTransactionStore({ url, leaseMs: LEASE_MS })).store.close();
    await ensureDatabase(url);
    const shop = await new DataSource(databaseOptions(url, { entities: [], migrations: [] })).initialize();
    expect(await shop.query("SHOW SESSION STATUS LIKE 'Ssl_version'")).toMatchObject([{ Value: expect.stringMatching(/^TLS/) }]);
    await shop.destroy();
    const admin = await mysql.createConnection({ uri: server.url, ssl: { rejectUnauthorized: false } });
    await admin.query('SET GLOBAL require_secure_transport = OFF');
    await admin.end();
  });

  it('can crash and recover: no acknowledged data is lost, and the store continues', async () => {
    const { store } = await openTransactionStore(options());
    const node = await Node.enter(store, 'survivor');
    await node.commit({ begins: [aBegin('kept', node.incarnation)] });
    const { port, dataDir } = server;
    await server.kill('SIGKILL');
    expect(['retryable', 'unknown']).toContain((await node.flush({ updates: [anUpdate('kept', node.incarnation)] })).kind);
    expect(await node.flush({ updates: [anUpdate('kept', node.incarnation)] })).toMatchObject({ kind: 'retryable' });
    await expect(store.read('kept')).rejects.toThrow(StoreUnavailableError);
    server = await start({ port, dataDir, args: ['--log-bin=binlog'] });
    const verdict = await store.resolveCommit(node.incarnation, 1);
    expect(verdict).toEqual({ kind: 'not_committed', flushes: 3 });
    node.flushes = 3;
    await node.commit({ updates: [anUpdate('kept', node.incarnation)] });
    await until('reads work again', async () => (await store.read('kept').catch(() => null))?.version === 2);
    await store.close();
  });
});
