/** `assent migrate` and `assent restored` on database servers. */
import { type OpenedStore, openTransactionStore } from '@assent/store';
import { aBegin, anAudit, Node } from '../../../../test/contract/support/rows.js';
import { runCommand } from '../../../../test/support/coordinator/run-command.js';
import { describeOn, mariadb, postgres, type TestDatabase, type TestServer } from '../../../../test/support/databases.js';
import * as mysqlClient from '../../../../test/support/mysql-client.js';
import { freePort } from '../../../../test/support/ports.js';
import * as postgresClient from '../../../../test/support/postgres-client.js';
import { startTcpProxy, type TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { agreeOnLocalKeys, LOCAL_ADDRESS } from '../calling/local-participants.js';
import { runCli } from './program.js';

let database: TestDatabase;

const run = (...args: string[]) => runCommand({ ASSENT_DATABASE_URL: database.url }, ...args);
const administer = (sql: string) => (database.url.startsWith('postgres') ? postgresClient : mysqlClient).administer(database.url, sql);

async function using<Result>(url: string, work: (opened: OpenedStore) => Promise<Result>): Promise<Result> {
  const opened = await openTransactionStore({ url, leaseMs: 60_000 });
  return work(opened).finally(() => opened.store.close());
}

function begin(url: string, gid: string): Promise<void> {
  return using(url, async ({ store, dataSource }) => {
    await (await Node.enter(store)).commit({ begins: [aBegin(gid, null, { dueAtMs: 1 })], audit: [anAudit(gid)] });
    await dataSource.query('UPDATE coordinator_node SET seen_at = 1');
  });
}

const isStored = (gid: string) => using(database.url, async ({ store }) => (await store.read(gid)) !== null);

function commands({ type }: TestServer): void {
  it('migrate prepares the tables for a user that may only read and write rows', async () => {
    const user = database.name;
    const url = database.url.replace(/\/\/\w+@/, `//${user}@`);
    await administer(`CREATE USER ${user}`);
    if (type !== 'postgres') await administer(`GRANT SELECT, INSERT, UPDATE, DELETE ON ${database.name}.* TO ${user}`);
    await expect(begin(url, 'a')).rejects.toThrow('Run "assent migrate"');
    for (const ended of [await run('migrate'), await run('migrate')]) expect(ended).toMatchObject({ code: 0, complaint: '' });
    if (type === 'postgres') await administer(/GRANT.*/.exec(String(await begin(url, 'a').catch(String)))?.[0] ?? '');
    await begin(url, 'a');
    expect(await isStored('a')).toBe(true);
    await using(database.url, async ({ dataSource }) => {
      await dataSource.query('DROP TABLE transaction_text');
      await dataSource.query("DELETE FROM assent_migration WHERE name LIKE 'TransactionText%'");
    });
    await expect(begin(url, 'b')).rejects.toThrow('Run "assent migrate"');
    expect((await run('migrate')).code).toBe(0);
    // On PostgreSQL, a grant does not cover the tables that are created after it.
    if (type === 'postgres') await expect(begin(url, 'b')).rejects.toThrow('may not read and write the tables');
  });

  it('migrate waits for a proxy that starts after it', async () => {
    const [url, port] = [new URL(database.url), await freePort()];
    const environment = { ASSENT_DATABASE_URL: Object.assign(new URL(url), { port }).href };
    let proxy: Promise<TcpProxy> | undefined;
    const complain = () => {
      proxy ??= startTcpProxy(Number(url.port), { host: '127.0.0.1', port });
    };
    const code = await runCli(['migrate'], { environment, print: () => undefined, complain, isInteractive: false });
    await (await proxy)?.close();
    expect([code, proxy]).toEqual([0, expect.any(Promise)]);
  });

  it('restored keeps the transactions of a backup that may include the application, unless it is told otherwise', async () => {
    const refusal = (words: string) => ({ code: 1, complaint: expect.stringContaining(words) as string });
    await begin(database.url, 'sleeping');
    await administer('CREATE TABLE branch_barrier (gid integer PRIMARY KEY)');
    expect(await run('restored')).toMatchObject(refusal('a service keeps its tables in this database'));
    await administer('DROP TABLE branch_barrier');
    await using(database.url, ({ dataSource }) => agreeOnLocalKeys(dataSource, [{ name: 'shop', baseUrl: LOCAL_ADDRESS, concurrency: 1 }]));
    expect(await run('restored')).toMatchObject(refusal('"shop" embeds this coordinator'));
    expect(await isStored('sleeping')).toBe(true);
    expect((await run('restored', '--coordinator-only')).code).toBe(0);
    expect(await isStored('sleeping')).toBe(false);
  });
}

describeOn([postgres, mariadb], 'The command', (server) => {
  beforeAll(async () => {
    database = await server.createDatabase();
  });
  afterAll(() => database.drop());
  commands(server);
});

it('migrate does not fall back to the default SQLite file', async () => {
  expect(await runCommand({}, 'migrate')).toMatchObject({
    code: 1,
    complaint: expect.stringContaining('Set ASSENT_DATABASE_URL') as string,
  });
});

it('migrate gives up on a database that stays unreachable', async () => {
  let nowMs = 0;
  jest.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const complaints: string[] = [];
  const complain = (text: string) => {
    complaints.push(text);
    nowMs += 31_000;
  };
  const environment = { ASSENT_DATABASE_URL: `mysql://owner@127.0.0.1:${await freePort()}/assent` };
  const code = await runCli(['migrate'], { environment, print: () => undefined, complain, isInteractive: false });
  jest.restoreAllMocks();
  expect([code, complaints]).toEqual([1, [expect.stringContaining('Waiting for up to 30 s'), expect.stringContaining('ECONNREFUSED')]]);
});
