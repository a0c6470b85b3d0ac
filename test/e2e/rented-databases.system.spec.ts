/** Coordinators on databases whose passwords change and whose connections are limited. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { createSecureContext } from 'node:tls';
import { StoreUnavailableError } from '@assent/engine';
import { createParticipant, guardPool, poolDatabase } from '@assent/participant/standalone';
import { openTransactionStore } from '@assent/store';
import pg from 'pg';
import { certificate, renewedCertificate } from '../support/certificate.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { describeOn, itInMatrix, mariadb, postgres, type TestServer } from '../support/databases.js';
import { RentedDatabase } from '../support/rented-database.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { Instances, variablesIn } from './support/embedded.js';
import { writeFiles } from './support/files.js';

const folder = testFolder();
const stops: (() => unknown)[] = [];
const log: string[] = [];
let database: RentedDatabase;

afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});
afterAll(() => folder.remove());

const access = (url = database.url) => ({ ASSENT_DATABASE_URL: url, ASSENT_DATABASE_PASSWORD_FILE: database.passwordFile });

async function startNode(variables = {}): Promise<TestCoordinator> {
  const all = {
    ...access(),
    ASSENT_NODE_NAME: randomUUID(),
    ASSENT_PARTICIPANTS: 'shop=registry:',
    ASSENT_LOG_LEVEL: 'debug',
    ...variables,
  };
  const node = await startCoordinator(folder, all, 'ready', { write: (line) => log.push(line) });
  stops.push(() => node.stop());
  return node;
}

async function untilWorking(node: TestCoordinator): Promise<void> {
  const begin = { gid: randomUUID(), pattern: 'tcc', driver: 'initiator', branches: [] };
  await until('the node writes', async () => (await node.post('/v1/transactions', begin)).status < 300);
  await until('the node reads', async () => (await node.get('/v1/transactions')).status === 200);
}

function passwords(type: TestServer['type']): void {
  it('follows a rotation without a restart, also in its commands, and shows no password', async () => {
    const node = await startNode();
    await database.rotatePassword();
    await database.cutConnections();
    await untilWorking(node);
    expect(await runCommand(access(), 'migrate')).toMatchObject({ code: 0 });
    const { lines } = await runCommand(access(), 'doctor');
    expect(lines.join()).toContain('migrations are applied');
    expect([...lines, ...log].join()).not.toMatch(/p@ss|outdated/);
  });

  it.each([
    ['spaces at its end', ' \r\n'],
    ['several lines', '\n# rotated in May\n'],
    [undefined, 'x\n'],
  ])('names what is odd about the file of a wrong password: %s', async (oddity, rest) => {
    const path = `${database.passwordFile}.odd`;
    writeFileSync(path, `p@ss${rest}`);
    for (const command of ['migrate', 'doctor']) {
      const output = JSON.stringify(await runCommand({ ...access(), ASSENT_DATABASE_PASSWORD_FILE: path }, command));
      expect(output).toContain('rejected');
      expect(/ASSENT_DATABASE_PASSWORD_FILE has (.+?), which count/.exec(output)?.[1]).toBe(oddity);
      expect(output).not.toMatch(/p@ss|rotated/);
    }
  });

  // On PostgreSQL, the coordinators that are embedded beside a pool use a password function too.
  (type === 'postgres' ? itInMatrix : it)("asks an application's function for the password, and survives its failure", async () => {
    const instances = new Instances(folder);
    stops.push(() => instances.stopAll());
    const password = jest.fn(() => Promise.resolve(database.password)).mockRejectedValueOnce(new Error('the vault is sealed'));
    const { coordinator, log: lines } = await instances.start({}, { database: database.url, password });
    expect(JSON.stringify(lines)).toContain('password function failed: the vault is sealed');
    await database.rotatePassword();
    await database.cutConnections();
    const read = { method: 'GET', path: '/v1/transactions/none', headers: {}, body: null, timeoutMs: 60_000 } as const;
    await until('the coordinator reads', async () => (await coordinator.send(read)).status === 404);
  });
}

function limits(): void {
  it('stays within its connections during a burst of reads', async () => {
    await until('earlier nodes have left', async () => (await database.sessions()).length === 0);
    const node = await startNode({ ASSENT_DATABASE_CONNECTIONS: '3' });
    const answers = await Promise.all(Array.from({ length: 40 }, (_, index) => node.get(`/v1/transactions/missing-${index}`)));
    expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([404]));
    expect((await database.sessions()).length).toBeLessThanOrEqual(3);
  });

  it('takes an exhausted limit at its start for a temporary error', async () => {
    // MariaDB counts only the connections that were opened under a limit.
    await database.limitConnections(100);
    await startNode();
    await database.limitConnections(1);
    stops.push(() => database.limitConnections(100));
    const opening = openTransactionStore({ url: database.url, password: () => Promise.resolve(database.password), leaseMs: 5_000 });
    await expect(opening).rejects.toThrow(StoreUnavailableError);
  });
}

async function cutReaders(): Promise<void> {
  const readers = await queryOnce(
    database.adminUrl,
    `SELECT DISTINCT id FROM information_schema.processlist JOIN mysql.general_log ON thread_id = id
     WHERE argument = 'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ'`,
  );
  await database.cutConnections(readers.map(({ id }) => Number(id)));
}

function mysqlServer(): void {
  it('connects through a socket, and with the TLS parameters of Prisma', async () => {
    const [row] = await queryOnce(database.adminUrl, 'SELECT CONCAT(@@datadir, @@socket) AS path');
    const { right, wrong } = writeFiles(folder, { right: certificate, wrong: renewedCertificate });
    const migrate = (url: string) => runCommand(access(url), 'migrate');
    expect(await migrate(`mysql://tenant@/rented?socket=${String(row?.path)}&connection_limit=1`)).toMatchObject({ complaint: '' });
    expect(await migrate(`${database.url}?sslaccept=strict&sslcert=${right}`)).toMatchObject({ complaint: '' });
    expect(await migrate(`${database.url}?sslaccept=strict&sslcert=${wrong}`)).toMatchObject({ code: 1 });
  });

  itInMatrix('is live but not ready while only its writer has a connection', async () => {
    await queryOnce(database.adminUrl, "SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON");
    const node = await startNode({ ASSENT_LEASE_MS: '60000' });
    await database.changePassword();
    await until('the node is not ready', async () => {
      // A connection that has logged in just before the change shows only later that it is a reader.
      await cutReaders();
      return (await node.get('/health/ready')).status === 503;
    });
    expect(log.join()).toMatch(/store_unreadable.*Access denied/);
    expect((await node.get('/metrics')).body.text).toContain('\nassent_ready 0');
    expect((await node.get('/health/live')).status).toBe(200);
    await database.rotatePassword();
    await until('the node is ready', async () => (await node.get('/health/ready')).status === 200);
  });
}

/** Like the socket of a provider's connector, it ignores the address that the driver gives it. */
function connectorSocket(): Socket {
  const socket = new Socket().connect(database.server.port, '127.0.0.1');
  return Object.assign(socket, { connect: () => socket });
}

async function embedsBesidePool(_title: string, options: pg.PoolConfig): Promise<void> {
  const address = { host: 'localhost', port: database.server.port, user: 'tenant', database: 'rented' };
  const pool = new pg.Pool({ ...address, password: () => database.password, ...options }).on('error', () => undefined);
  const logger = { info: jest.fn(), warn: jest.fn(), error: jest.fn() };
  const shop = createParticipant({
    name: 'shop',
    database: { ...poolDatabase(guardPool(pool)), isolationLevel: 'READ COMMITTED' },
    createTables: true,
    coordinator: { variables: variablesIn(folder) },
    logger,
  });
  stops.push(() => shop.stop().then(() => pool.end()));
  const echo = shop.saga('echo', {}, () => Promise.resolve('x'.repeat(50_000)));
  await shop.start();
  await database.rotatePassword();
  await database.cutConnections();
  const { result } = await echo.run({}, { timeoutMs: 120_000 });
  expect(result).toHaveLength(50_000);
  const sessions = await queryOnce(
    database.adminUrl,
    "SELECT DISTINCT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name = 'assent'",
  );
  expect(sessions).toEqual([{ ssl: options.ssl !== undefined }]);
}

function postgresServer(): void {
  const besidePool = 'is embedded beside a pool with a password function and %s';
  it.each<[string, pg.PoolConfig]>([
    ['TLS options with code', { ssl: { secureContext: createSecureContext({ ca: certificate }), checkServerIdentity: () => undefined } }],
    ["a connector's stream", { stream: connectorSocket, host: folder.path }],
  ])(besidePool, embedsBesidePool);
  itInMatrix.each<[string, pg.PoolConfig]>([['a private authority', { ssl: { ca: Buffer.from(certificate) } }]])(
    besidePool,
    embedsBesidePool,
  );

  it('accepts fsync=off only on Neon', async () => {
    const elsewhere = await runCommand(access(), 'doctor');
    expect(elsewhere.lines.join()).toContain('fsync is off');
    await queryOnce(database.adminUrl, "ALTER DATABASE rented SET neon.timeline_id = 'de200bd42b49cc1814412c7e592dd6e9'");
    const onNeon = await runCommand(access(), 'doctor');
    expect(onNeon).toMatchObject({ code: 0, lines: [expect.stringContaining('on Neon')] });
  });
}

describeOn([mariadb, postgres], 'a coordinator on a rented database', ({ type }) => {
  beforeAll(async () => {
    database = await RentedDatabase.start(type);
  });
  afterAll(() => database.stop());
  passwords(type);
  limits();
  if (type === 'postgres') postgresServer();
  else mysqlServer();
});

it.each([
  ['Max client connections reached', true],
  ['MaxClientsInSessionMode: max clients reached', true],
  ['Tenant or user not found', false],
])('decides whether to wait after a pooler says "%s"', async (message, isTemporary) => {
  const response = Buffer.from(`E....SFATAL\0CXX000\0M${message}\0\0`);
  response.writeInt32BE(response.length - 1, 1);
  const pooler = createServer((socket) => socket.on('error', () => undefined).once('data', () => socket.end(response)));
  stops.push(() => once(pooler.close(), 'close'));
  await once(pooler.listen(0, '127.0.0.1'), 'listening');
  const url = `postgres://tenant@127.0.0.1:${(pooler.address() as AddressInfo).port}/rented`;
  const error = await openTransactionStore({ url, leaseMs: 5_000 }).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ message: expect.stringContaining(message) });
  expect(error instanceof StoreUnavailableError).toBe(isTemporary);
});
