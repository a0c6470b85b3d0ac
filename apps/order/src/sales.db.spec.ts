/** Sold units, counted from the events of a real inventory. */
import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { describeOnNats, type NatsServer, startNats } from '../../../test/support/nats.js';
import { until } from '../../../test/support/until.js';
import { Shop } from '../test/support/shop.js';
import type { SoldUnits } from './sales.js';

function theSales(openDatabase: () => Promise<TemporaryDatabase>): void {
  let server: NatsServer;
  let shop: Shop;

  beforeEach(async () => {
    server = await startNats();
    shop = new Shop(openDatabase);
    await shop.open(null, { nats: { servers: [`127.0.0.1:${server.port}`] } });
  });
  afterEach(async () => {
    await shop.close();
    await server.stop();
  });

  it('count the units of confirmed orders', async () => {
    await shop.seed({ tea: 10, cup: 10 }, { ann: 10_000, bob: 100 });
    const lines = [
      { sku: 'tea', quantity: 2 },
      { sku: 'cup', quantity: 1 },
    ];
    expect(await shop.place('k1', { mode: 'saga', account: 'ann', lines })).toMatchObject({ status: 201 });
    expect(await shop.place('k2', { mode: 'tcc', account: 'ann', lines })).toMatchObject({ status: 201 });
    // Sold for a moment, until the payment is refused.
    expect(await shop.place('k3', { mode: 'saga', account: 'bob', lines })).toMatchObject({ status: 409 });
    const sales = async () => JSON.stringify(await shop.read<SoldUnits[]>('order', '/sales'));
    const expected = JSON.stringify([
      { sku: 'cup', sold: 2 },
      { sku: 'tea', sold: 4 },
    ]);
    await until('all sales are counted', async () => (await sales()) === expected);
  });
}

describeOnNats('sales on SQLite', () => theSales(createSqliteDatabase));
describeOn(inMatrix(mariadb, mysqlServer), 'sales', (server) => describeOnNats('from events', () => theSales(server.reuseDatabase)));
