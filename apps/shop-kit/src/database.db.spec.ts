import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import mysql from 'mysql2/promise';
import { DataSource } from 'typeorm';
import { createTestDatabase, describeOn, mariadb } from '../../../test/support/databases.js';
import { databaseOptions, ensureDatabase, executeSql, isSqlite } from './database.js';

describe('the database of a service in a file', () => {
  it('creates its folder, or reports in one line why it cannot', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'assent-folder-'));
    await ensureDatabase(`sqlite:${join(folder, 'a', 'b', 'shop.sqlite')}`);
    expect(existsSync(join(folder, 'a', 'b'))).toBe(true);
    writeFileSync(join(folder, 'taken'), '');
    await expect(ensureDatabase(`sqlite:${join(folder, 'taken', 'shop.sqlite')}`)).rejects.toThrow('cannot create the folder');
    rmSync(folder, { recursive: true });
  });
});

describeOn(mariadb, 'the database of a service', () => {
  it('is created if it is missing, and otherwise unchanged', async () => {
    const database = await createTestDatabase();
    await database.drop();
    await ensureDatabase(database.url);
    const connection = await mysql.createConnection({ uri: database.url });
    await connection.query('CREATE TABLE kept AS SELECT 7 AS n');
    await ensureDatabase(database.url);
    expect((await connection.query('SELECT n FROM kept'))[0]).toEqual([{ n: 7 }]);
    await connection.end();
    await database.drop();
  });

  it('is requested in one line if this user may not create it, but not after other errors', async () => {
    const server = await mariadb.start();
    const root = await mysql.createConnection({ uri: server });
    await root.query(`CREATE OR REPLACE USER 'shopkeeper'@'%'`);
    const url = `${server.replace('root@', 'shopkeeper@')}/assent_shop_forbidden`;
    await expect(ensureDatabase(url)).rejects.toThrow('CREATE DATABASE `assent_shop_forbidden`');
    await root.query(`CREATE OR REPLACE USER 'shopkeeper'@'%' WITH MAX_QUERIES_PER_HOUR 1`);
    await expect(ensureDatabase(url)).rejects.toThrow('max_queries_per_hour');
    await root.query(`DROP USER 'shopkeeper'@'%'`);
    await root.end();
  });

  it('returns integers as numbers, and the number of changed rows', async () => {
    const database = await createTestDatabase();
    const dataSource = await new DataSource(databaseOptions(database.url, { entities: [], migrations: [] })).initialize();
    await dataSource.query('CREATE TABLE n (n BIGINT PRIMARY KEY)');
    const changed = await dataSource.transaction((manager) =>
      executeSql(manager, 'INSERT INTO n VALUES (?), (?)', [1, 9_007_199_254_740_991]),
    );
    expect([changed, await dataSource.query('SELECT n FROM n ORDER BY n')]).toEqual([2, [{ n: 1 }, { n: 9_007_199_254_740_991 }]]);
    expect(isSqlite(dataSource.createQueryRunner())).toBe(false);
    await dataSource.destroy();
    await database.drop();
  });
});
