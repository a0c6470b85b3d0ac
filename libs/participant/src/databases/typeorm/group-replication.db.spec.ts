import mysql from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { describeOn, mysqlServer } from '../../../../../test/support/databases.js';
import { startMysql } from '../../../../../test/support/mysql.js';
import type { SqlServer } from '../../../../../test/support/sql-server.js';
import { LocalTransactions } from '../../index.js';
import { storageOf } from './storage.js';

/** A server with the settings of a group that it has not joined yet, which is enough to read them. */
describeOn(mysqlServer, 'a service on a member of a replication group', () => {
  let server: SqlServer;
  let dataSource: DataSource;
  let admin: mysql.Connection;

  beforeAll(async () => {
    const group = ['--plugin-load-add=group_replication.so', '--loose-group-replication-group-name=aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee'];
    server = await startMysql({ args: group });
    admin = await mysql.createConnection({ uri: server.url });
    await admin.query('CREATE DATABASE shop');
  });
  afterEach(() => dataSource.destroy());
  afterAll(async () => {
    await admin.end();
    await server.stop();
  });

  /** That of the sessions of a service that starts now. */
  const consistency = async () => {
    dataSource = await new DataSource({ type: 'mysql', url: `${server.url}/shop` }).initialize();
    const sql = 'SELECT @@SESSION.group_replication_consistency AS now';
    const [row] = await LocalTransactions.of(dataSource).run((manager) => manager.query<{ now: string }[]>(sql));
    return row?.now;
  };

  it('waits for nothing at the only primary, unless that has to catch up', async () => {
    expect([await consistency(), await storageOf(dataSource).findRisks()]).toEqual(['BEFORE_ON_PRIMARY_FAILOVER', []]);
  });

  it('waits until its primary is up to date if there are several, and warns of savepoints with the remedy', async () => {
    await admin.query('SET GLOBAL group_replication_single_primary_mode = OFF');
    expect(await consistency()).toBe('BEFORE');
    expect(await storageOf(dataSource).findRisks()).toEqual([expect.stringMatching(/savepoints.*switch_to_single_primary_mode\(\)$/)]);
  });

  it('keeps what its operator has set if that is stricter', async () => {
    await admin.query("SET GLOBAL group_replication_consistency = 'BEFORE_AND_AFTER'");
    expect(await consistency()).toBe('BEFORE_AND_AFTER');
  });
});
