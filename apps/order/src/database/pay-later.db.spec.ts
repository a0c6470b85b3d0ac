/** The upgrade of a database with orders. */
import { databaseOptions } from '@assent/service';
import { openDataSource, resumable } from 'assent/participant';
import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../../test/support/databases.js';
import { CreateOrders1764000000003, FollowOrders1764000000101, PayLater1767200000003 } from './tables.migration.js';

const before = [CreateOrders1764000000003, FollowOrders1764000000101];
const columns = 'id, gid, idempotency_key, content_hash, mode, status, account, amount, order_lines, created_at, updated_at';

function theUpgrade(openDatabase: () => Promise<TemporaryDatabase>): void {
  it('keeps the orders, accepts new statuses, and can run again', async () => {
    const database = await openDatabase();
    const open = (migrations: readonly (new () => object)[]) =>
      openDataSource(databaseOptions(database.url, { entities: [], migrations: [...migrations] }));
    const old = await open(resumable(before));
    const row = ['o1', 'g1', 'k1', 'h1', 'tcc', 'confirmed', 'ann', 600, '[{"sku":"tea","quantity":1}]', 1, 2];
    await old.query(`INSERT INTO customer_order (${columns}) VALUES (${row.map(() => '?').join()})`, row);
    await old.destroy();

    const upgraded = await open(resumable([...before, PayLater1767200000003]));
    expect(await upgraded.query('SELECT id, status, pay_until, shipped_at FROM customer_order')).toEqual([
      { id: 'o1', status: 'confirmed', pay_until: null, shipped_at: null },
    ]);
    const later = ['o2', 'g2', 'k2', 'h2', null, 'awaiting_payment', ...row.slice(6)];
    await upgraded.query(`INSERT INTO customer_order (${columns}) VALUES (${row.map(() => '?').join()})`, later);
    await expect(upgraded.query(`INSERT INTO customer_order (${columns}) VALUES (${row.map(() => '?').join()})`, later)).rejects.toThrow();
    await upgraded.query("DELETE FROM migrations WHERE name LIKE 'PayLater%'");
    await upgraded.destroy();

    if (!database.url.startsWith('sqlite:')) {
      const again = await open(resumable([...before, PayLater1767200000003]));
      expect(await again.query('SELECT id FROM customer_order ORDER BY id')).toEqual([{ id: 'o1' }, { id: 'o2' }]);
      await again.destroy();
    }
    await database.drop();
  });
}

describe('the upgrade to orders that are paid later on SQLite', () => theUpgrade(createSqliteDatabase));
describeOn([mariadb, inMatrix(mysqlServer)], 'the upgrade to orders that are paid later', (server) => theUpgrade(server.createDatabase));
