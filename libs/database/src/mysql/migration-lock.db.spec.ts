import mysql from 'mysql2/promise';
import { type ClusterDatabase, createClusterDatabase, galera } from '../../../../test/support/clusters.js';
import { describeOn } from '../../../../test/support/databases.js';
import { type Migrating, migrateAlone } from './migration-lock.js';

describeOn(galera, 'the turn to migrate at a cluster that refuses GET_LOCK', () => {
  let database: ClusterDatabase;
  const connections: mysql.Connection[] = [];

  beforeEach(async () => {
    database = await createClusterDatabase();
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    for (const connection of connections.splice(0)) await connection.end();
    await database.drop();
  });

  async function connect(uri: string): Promise<mysql.Connection> {
    const connection = await mysql.createConnection({ uri });
    connections.push(connection);
    await connection.query('SET SESSION wsrep_sync_wait = 1');
    return connection;
  }

  /** A process at this node. */
  async function migrating(uri: string): Promise<Migrating> {
    const queryOf = (connection: mysql.Connection) => async (sql: string, values?: unknown[]) => {
      if (/GET_LOCK|RELEASE_LOCK/.test(sql))
        throw Object.assign(new Error('Percona-XtraDB-Cluster prohibits use of GET_LOCK'), { errno: 1105 });
      return (await connection.query(sql, values))[0];
    };
    const openSecond = async () => ({ query: queryOf(await connect(uri)), close: async () => undefined });
    return { lockName: "'any'", query: queryOf(await connect(uri)), openSecond } as Migrating;
  }

  it('belongs to one process at a time', async () => {
    let [running, most, runs] = [0, 0, 0];
    const migrate = async () => {
      runs += 1;
      running += 1;
      most = Math.max(most, running);
      await new Promise((resolve) => setImmediate(resolve));
      running -= 1;
    };
    const processes = await Promise.all([...database.urls, ...database.urls].map(migrating));
    expect(await Promise.all(processes.map((one) => migrateAlone(one, migrate)))).toEqual(Array(6).fill(true));
    expect({ runs, most }).toEqual({ runs: 6, most: 1 });
  });

  it('passes on when a process has ended without leaving it', async () => {
    const migrate = jest.fn(async () => undefined);
    const dead = await migrating(database.urls[0]);
    await migrateAlone(dead, migrate);
    await (await connect(database.urls[0])).query("UPDATE assent_migration_turn SET holder = 'dead'");
    let laterMs = 0;
    const now = performance.now.bind(performance);
    jest.spyOn(performance, 'now').mockImplementation(() => {
      laterMs += 1_000;
      return now() + laterMs;
    });
    expect(await migrateAlone(await migrating(database.urls[1]), migrate)).toBe(true);
    expect(migrate).toHaveBeenCalledTimes(2);
  });
});
