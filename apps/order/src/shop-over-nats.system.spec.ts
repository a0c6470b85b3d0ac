/** The shop over NATS, whose services announce themselves to the coordinator: orders by a saga as code. */
import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { describeOn, mysqlServer } from '../../../test/support/databases.js';
import { describeOnNats, type NatsServer, startNats } from '../../../test/support/nats.js';
import { until } from '../../../test/support/until.js';
import { Shop } from '../test/support/shop.js';

function theShop(openDatabase: () => Promise<TemporaryDatabase>): void {
  let nats: NatsServer;
  let shop: Shop;
  beforeAll(async () => {
    nats = await startNats();
    shop = new Shop(openDatabase, nats.url);
    await shop.open(null);
    const missing = async () => (await shop.read<{ missing: string[] }>('coordinator', '/v1/registry')).missing;
    await until('the services are known', async () => (await missing()).join() === 'shipping');
  });
  afterAll(async () => {
    await shop.close();
    await nats.stop();
  });

  it('sells to customers who can pay, and puts the goods of others back', async () => {
    await shop.seed({ tea: 5 }, { ann: 100, bob: 2_000 });
    const order = { mode: 'code', account: 'ann', otherAccount: 'bob', lines: [{ sku: 'tea', quantity: 2 }] };
    expect(await shop.place('k1', order)).toMatchObject({ status: 201, body: { status: 'confirmed', account: 'bob', amount: 1_200 } });
    expect(await shop.place('k2', order)).toMatchObject({ status: 409, body: { code: 'INSUFFICIENT_FUNDS' } });
    expect(await shop.totals()).toMatchObject({ stock: { available: 3, reserved: 0, sold: 2 }, money: { wallets: 900, earned: 1_200 } });
  });
}

describeOnNats('A shop over NATS', () => {
  describe('on SQLite', () => theShop(createSqliteDatabase));
  describeOn(mysqlServer, 'with its databases', (server) => theShop(() => server.createDatabase()));
});
