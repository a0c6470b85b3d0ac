/** A service on a server whose settings keep it from committing, or from keeping what it has committed. */

import mysql from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { describeOn, mysqlServer } from '../../../../../test/support/databases.js';
import { startMysql } from '../../../../../test/support/mysql.js';
import type { SqlServer } from '../../../../../test/support/sql-server.js';
import { aCall, answer, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { storageOf } from '../../databases/typeorm/storage.js';

describeOn(mysqlServer, 'a service on a member of a cluster', () => {
  let server: SqlServer;
  let dataSource: DataSource;
  let admin: mysql.Connection;

  beforeAll(async () => {
    server = await startMysql();
    admin = await mysql.createConnection({ uri: server.url });
    await admin.query('CREATE DATABASE shop');
    dataSource = await new DataSource({ type: 'mysql', url: `${server.url}/shop`, migrations, migrationsRun: true }).initialize();
  });
  afterAll(async () => {
    await dataSource.destroy();
    await admin.end();
    await server.stop();
  });

  it('answers not_prepared only while its server can write, because a former primary reads old data', async () => {
    const barrier = newBarrier(dataSource);
    const confirm = () => answer(barrier, aCall('confirm', 'tried-elsewhere'));
    expect(await confirm()).toMatchObject({ code: 'not_prepared' });
    expect(await dataSource.query('SELECT gid FROM branch_barrier')).toEqual([]);
    await admin.query('SET GLOBAL super_read_only = ON');
    await expect(confirm()).rejects.toThrow(/read.only/);
  });

  it('warns if the server does not flush its log at each commit', async () => {
    await admin.query('SET GLOBAL innodb_flush_log_at_trx_commit = 0');
    expect(await storageOf(dataSource).findRisks()).toEqual([expect.stringContaining('innodb_flush_log_at_trx_commit is 0')]);
  });
});
