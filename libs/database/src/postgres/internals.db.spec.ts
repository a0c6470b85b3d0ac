/** Checks that the internals of the installed `pg` still behave as their accessors assume. */
import { Socket } from 'node:net';
import pg from 'pg';
import { describeOn, postgres, type TestDatabase } from '../../../../test/support/databases.js';
import {
  acceptPlainText,
  acceptsPreamble,
  activityOf,
  backendIdOf,
  clientClassOf,
  clientsOf,
  isPgPool,
  listsClients,
  sendWithPreamble,
  setClientClass,
  socketOf,
} from './index.js';

/** The messages Parse, Bind and Execute for `SELECT 7`. */
const SELECT_7 = Buffer.from(['P\0\0\0\x10\0SELECT 7\0\0\0', `B\0\0\0\x0c${'\0'.repeat(8)}`, `E\0\0\0\x09${'\0'.repeat(5)}`].join(''));

describeOn(postgres, 'the internals of pg', () => {
  let database: TestDatabase;
  let pool: pg.Pool;
  let client: pg.PoolClient;

  beforeAll(async () => {
    database = await postgres.createDatabase();
    pool = new pg.Pool({ connectionString: database.url }).on('error', () => undefined);
    client = await pool.connect();
  });
  afterAll(async () => {
    client.release();
    await pool.end();
    await database.drop();
  });

  it('tell a pool from a client, and list the clients of a pool', () => {
    expect([pool, client].map(isPgPool)).toEqual([true, false]);
    expect([pool, client].map(listsClients)).toEqual([true, false]);
    expect(clientsOf(pool)).toContain(client);
  });

  it('replace the class of later clients', async () => {
    class Later extends clientClassOf(pool) {}
    setClientClass(pool, Later);
    const later = await pool.connect();
    later.release();
    expect(later).toBeInstanceOf(Later);
  });

  it("show a client's socket, its session, and whether a statement is running", async () => {
    expect(socketOf(client)).toBeInstanceOf(Socket);
    const answered = client.query('SELECT pg_backend_pid() AS id');
    expect(activityOf(client)).toBe('busy');
    expect((await answered).rows).toEqual([{ id: backendIdOf(client) }]);
    expect(activityOf(client)).toBe('idle');
  });

  it("tell the driver's own query method from a wrapper", () => {
    expect(acceptsPreamble(client)).toBe(true);
    const wrapper = jest.spyOn(client, 'query');
    expect(acceptsPreamble(client)).toBe(false);
    wrapper.mockRestore();
  });

  const send = (bytes: Buffer, onRow: jest.Mock) =>
    new Promise((resolve) => {
      sendWithPreamble(client, { bytes, unanswered: 1, onRow }, 'SELECT 8 AS n', undefined, (error, result) => resolve(error ?? result));
    });

  it('keep the rows of a preamble from the result of its statement', async () => {
    const onRow = jest.fn();
    expect(await send(SELECT_7, onRow)).toMatchObject({ rows: [{ n: 8 }] });
    expect(onRow.mock.calls).toMatchObject([[{ fields: ['7'] }]]);
  });

  it('end a statement without parameters with a Sync message, so that the session outlives a failed preamble', async () => {
    const invalid = Buffer.from(SELECT_7.toString().replace('7', 'x'));
    expect(await send(invalid, jest.fn())).toMatchObject({ code: '42703' });
    expect((await client.query('SELECT 9 AS n')).rows).toEqual([{ n: 9 }]);
  });

  it('continue without TLS if the server declines it', async () => {
    const preferring = new pg.Client({ connectionString: database.url, ssl: true });
    acceptPlainText(preferring);
    await preferring.connect();
    const { rows } = await preferring.query('SHOW ssl');
    await preferring.end();
    expect(rows).toEqual([{ ssl: 'off' }]);
  });
});
