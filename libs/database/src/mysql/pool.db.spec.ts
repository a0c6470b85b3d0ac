import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createPool, type PoolConnection, type RowDataPacket } from 'mysql2';
import { createTestDatabase, describeOn, mariadb, type TestDatabase } from '../../../../test/support/databases.js';
import { startTcpProxy } from '../../../../test/support/tcp-proxy.js';
import { readDatabaseUrl } from './database-url.js';
import { interruptSession, openSession, replaceUnfitConnections, SESSION_DEFAULTS, setUpSession } from './pool.js';
import { isServerUnavailable } from './server.js';

describeOn(mariadb, 'a pool', () => {
  let database: TestDatabase;
  beforeAll(async () => {
    database = await createTestDatabase();
  });
  afterAll(() => database.drop());

  const silenceMs = 300_000;
  const open = (address: object = {}) => {
    const pool = createPool({ ...readDatabaseUrl(database.url).server, connectionLimit: 1, ...address });
    const session = async () => {
      const [[row]] = await pool.promise().query<RowDataPacket[]>('SELECT CONNECTION_ID() AS id');
      return row?.id as number;
    };
    return { pool, session };
  };

  it.each([{ longestLifeMs: 0 }, { longestIdleMs: 0 }])('returns a new connection with %j', async (care) => {
    const { pool, session } = open();
    replaceUnfitConnections(pool, { silenceMs, ...care });
    const first = await session();
    expect(await session()).not.toBe(first);
    await pool.promise().end();
  });

  it('keeps a connection after a wrong statement, but not to a read-only server', async () => {
    const { pool, session } = open();
    const prepared: unknown[] = [];
    const tended = replaceUnfitConnections(pool, { silenceMs, opened: (connection) => prepared.push(connection) });
    const first = await session();
    await expect(pool.promise().query('SELECT nothing')).rejects.toThrow('Unknown column');
    expect(await session()).toBe(first);
    await pool.promise().query('SET SESSION TRANSACTION READ ONLY');
    await expect(pool.promise().query(`CREATE TABLE ${database.name}.t (n INT)`)).rejects.toThrow('READ ONLY');
    const second = await session();
    expect(second).not.toBe(first);
    tended.renew();
    expect(await session()).not.toBe(second);
    expect(prepared).toHaveLength(3);
    await pool.promise().end();
  });

  it('replaces all connections once one of them meets a read-only server', async () => {
    const { pool, session } = open({ connectionLimit: 3 });
    replaceUnfitConnections(pool, { silenceMs });
    const sessions = () => Promise.all([1, 2, 3].map(() => session()));
    const before = await sessions();
    const readOnly = "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1290, MESSAGE_TEXT = 'read-only'";
    await expect(pool.promise().query(readOnly)).rejects.toThrow('read-only');
    for (const id of await sessions()) expect(before).not.toContain(id);
    await pool.promise().end();
  });

  it('does not use a session whose setup the server has refused', async () => {
    const { pool, session } = open();
    const setups = ['SET SESSION nothing = 1', 'SET SESSION wait_timeout = 60'];
    replaceUnfitConnections(pool, { silenceMs, opened: (connection) => setUpSession(connection, setups.shift() ?? '') });
    await expect(session()).rejects.toThrow('nothing');
    expect(await session()).toEqual(expect.any(Number));
    await pool.promise().end();
  });

  it('reports a full queue as an unavailable server', async () => {
    const { pool } = open({ queueLimit: 1 });
    const results = await Promise.allSettled([1, 2, 3].map(() => pool.promise().query('DO 0')));
    const refused = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
    expect(refused.map(isServerUnavailable)).toEqual([true]);
    await pool.promise().end();
  });

  it('keeps every letter with another charset, even if the server reports no changes of sessions', async () => {
    const { pool } = open({ charset: 'latin1' });
    const opened = (connection: PoolConnection) => {
      setUpSession(connection, "SET SESSION session_track_system_variables = ''");
      openSession(connection, `SET SESSION ${SESSION_DEFAULTS}`);
    };
    replaceUnfitConnections(pool, { silenceMs, opened });
    const [rows] = await pool.promise().query("SELECT 'Łódź 🍵' AS town");
    expect(rows).toEqual([{ town: 'Łódź 🍵' }]);
    await pool.promise().end();
  });

  it('writes at once and reads tables of every size, whatever the defaults of the server are', async () => {
    const { pool } = open({});
    const opened = (connection: PoolConnection) => {
      setUpSession(connection, 'SET SESSION autocommit = OFF, max_join_size = 1, sql_safe_updates = ON');
      openSession(connection, `SET SESSION ${SESSION_DEFAULTS}`);
    };
    replaceUnfitConnections(pool, { silenceMs, opened });
    const [rows] = await pool.promise().query('SELECT @@autocommit AS autocommit, @@sql_big_selects AS big, @@sql_safe_updates AS safe');
    expect(rows).toEqual([{ autocommit: 1, big: 1, safe: 0 }]);
    await pool.promise().end();
  });

  it('does not use a session in which text does not arrive unchanged', async () => {
    const { pool, session } = open({ charset: 'latin1' });
    // As behind a proxy that answers such statements itself.
    replaceUnfitConnections(pool, { silenceMs, opened: (connection) => openSession(connection, 'SET SESSION wait_timeout = 60') });
    await expect(session()).rejects.toThrow('Set the option charset to utf8mb4');
    await pool.promise().end();
  });

  it('keeps a quiet connection that awaits no answer, and with it the locks of its user', async () => {
    const { pool } = open();
    replaceUnfitConnections(pool, { silenceMs: 1_000 });
    const held = await pool.promise().getConnection();
    await held.query("DO GET_LOCK('leader', 0)");
    await once((held.connection as unknown as { readonly stream: Socket }).stream, 'timeout');
    expect((await held.query("SELECT IS_USED_LOCK('leader') = CONNECTION_ID() AS held"))[0]).toEqual([{ held: 1 }]);
    await expect(held.query('DO SLEEP(5)')).rejects.toThrow('no response within 1000 ms; the statement may still take effect');
    await pool.promise().end();
  });

  it('interrupts a statement only through a connection to the same server', async () => {
    const toNode = (server: string) => {
      const query = (sql: unknown, answer?: (error: null, rows: object[]) => void) => {
        answer?.(null, [{ text: 'Łħ京🍵', bytes: Buffer.from('Łħ京🍵').toString('hex').toUpperCase(), server }]);
        return { sql, on: () => undefined };
      };
      const connection = { threadId: 7, query } as unknown as PoolConnection;
      openSession(connection, 'DO 0');
      return connection;
    };
    const sent: string[] = [];
    for (const node of ['a', 'b']) await interruptSession(toNode('a'), toNode(node), async (sql) => sent.push(`${node}: ${sql}`));
    expect(sent).toEqual(['a: KILL QUERY 7']);
  });

  describe('behind a firewall that silently drops its connection', () => {
    const openBehindFirewall = async () => {
      const { server } = readDatabaseUrl(database.url);
      const firewall = await startTcpProxy(server.port);
      return { firewall, ...open({ host: '127.0.0.1', port: firewall.port }) };
    };

    it('replaces it before the next statement if it was idle', async () => {
      const { firewall, pool, session } = await openBehindFirewall();
      replaceUnfitConnections(pool, { silenceMs });
      const first = await session();
      const later = jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 1_001);
      expect(await session()).toBe(first);
      later.mockReturnValue(Date.now() + 1_001);
      firewall.forget();
      expect(await session()).not.toBe(first);
      later.mockRestore();
      await pool.promise().end();
      await firewall.close();
    });

    it('ends the statement that waits for an answer', async () => {
      const { firewall, pool, session } = await openBehindFirewall();
      replaceUnfitConnections(pool, { silenceMs: 1_000 });
      await session();
      const asked = pool.promise().query('DO SLEEP(0.5)');
      const lost = expect(asked).rejects.toThrow('no response within 1000 ms');
      firewall.forget();
      await lost;
      expect(await session()).toEqual(expect.any(Number));
      await pool.promise().end();
      await firewall.close();
    });
  });
});
