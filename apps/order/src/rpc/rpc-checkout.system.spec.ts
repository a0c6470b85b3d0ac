/** Orders with the mode `rpc` in the whole shop, over both of its transports. */
import { clientTransport, type RpcOptions } from '@assent/service';
import { ClientProxyFactory } from '@nestjs/microservices';
import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { lastValueFrom } from 'rxjs';
import { createTestDatabase, describeOn, mariadb } from '../../../../test/support/databases.js';
import { describeOnNats, type NatsServer, startNats } from '../../../../test/support/nats.js';
import { freePortsInARow } from '../../../../test/support/ports.js';
import { openShops, type Shop } from '../../test/support/shop.js';

const tea = (quantity: number, account = 'ann') => ({ mode: 'rpc', account, lines: [{ sku: 'tea', quantity }] });
const json = { 'content-type': 'application/json' };
const untouched = { stock: { available: 5, reserved: 0, sold: 0 }, money: { frozen: 0, earned: 0 } };
const twoSold = { stock: { available: 3, reserved: 0, sold: 2 }, money: { frozen: 0, earned: 1_200 } };

function theCheckout(openDatabase: () => Promise<TemporaryDatabase>, urlOf: () => Promise<string>): void {
  const open = openShops(openDatabase);
  let rpc: RpcOptions;
  let shop: Shop;
  beforeAll(async () => {
    rpc = { url: await urlOf(), key: 'the-key-of-the-order-service' };
  });
  beforeEach(async () => {
    shop = await open(null, { rpc });
    await shop.seed({ tea: 5 }, { ann: 10_000, bob: 100 });
  });

  it('commits a branch of each service', async () => {
    const placed = await shop.place('k1', tea(2));
    expect(placed).toMatchObject({ status: 201, body: { status: 'confirmed', mode: 'rpc', amount: 1_200 } });
    expect(await shop.totals()).toMatchObject(twoSold);
    expect(await shop.read('coordinator', `/v1/transactions/${String(placed.body.gid)}`)).toMatchObject({
      name: 'checkout',
      key: placed.body.id,
      driver: 'initiator',
      branches: [{ contract: 'order.create' }, { contract: 'inventory.reserve' }, { contract: 'payment.freeze' }],
    });
  });

  it.each([
    ['OUT_OF_STOCK', tea(6)],
    ['INSUFFICIENT_FUNDS', tea(2, 'bob')],
  ])('refuses an order and its repetition with %s, and keeps nothing', async (code, order) => {
    const refused = await shop.place('k1', order);
    expect(refused).toMatchObject({ status: 409, body: { code, order: { status: 'refused' } } });
    expect(await shop.place('k1', order)).toEqual(refused);
    expect(await shop.totals()).toMatchObject(untouched);
  });

  it('sells once to concurrent requests with one key, and refuses that key for another order', async () => {
    const answers = await Promise.all(Array.from({ length: 4 }, () => shop.place('k1', tea(2))));
    for (const answer of answers) expect(answer).toMatchObject({ status: 201, body: { id: answers[0]?.body.id } });
    expect(await shop.place('k1', tea(1))).toMatchObject({ status: 422, body: { code: 'idempotency_key_reused' } });
    expect(await shop.totals()).toMatchObject(twoSold);
  });

  it('keeps concurrent orders apart', async () => {
    const answers = await Promise.all(['bob', 'ann', 'bob', 'ann'].map((account, n) => shop.place(`k${n}`, tea(1, account))));
    expect(answers.map(({ status }) => status)).toEqual([409, 201, 409, 201]);
    expect(await shop.totals()).toMatchObject(twoSold);
  });

  it('does not join a transaction that the customer names', async () => {
    const headers = { ...json, 'idempotency-key': 'k1', 'assent-gid': 'of-the-customer' };
    const response = await fetch(`${shop.urls.order}/orders`, { method: 'POST', headers, body: JSON.stringify(tea(2)) });
    expect(await response.json()).toMatchObject({ status: 'confirmed' });
  });

  it('refuses goods of another inventory', async () => {
    await shop.orderDatabase.query("UPDATE product SET inventory = 'north' WHERE sku = 'tea'");
    expect(await shop.place('k1', tea(2))).toMatchObject({ status: 422, body: { code: 'rpc_needs_default_inventory' } });
  });

  it.each([
    ['inventory', 'inventory.reserve'],
    ['payment', 'payment.freeze'],
  ] as const)('admits no message to %s without the key of the order service', async (receiver, pattern) => {
    const client = ClientProxyFactory.create(clientTransport(receiver, rpc));
    try {
      for (const message of [{ body: {} }, { key: 'another', body: {} }, { key: [rpc.key] }, 'text'])
        await expect(lastValueFrom(client.send(pattern, message))).rejects.toMatchObject({ message: 'Forbidden resource' });
    } finally {
      await client.close();
    }
  });
}

describe('The checkout over TCP', () => theCheckout(createSqliteDatabase, async () => `tcp://127.0.0.1:${await freePortsInARow(2)}`));

describeOnNats('The checkout over NATS', () => {
  let nats: NatsServer;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(() => nats.stop());
  describeOn(mariadb, 'with a database server', () => theCheckout(createTestDatabase, async () => nats.url));
});

describe('A checkout that meets a pause behind a message', () => {
  const open = openShops(createSqliteDatabase);

  it('aborts, and names the pause as the reason', async () => {
    const shop = await open(null, { rpc: { url: `tcp://127.0.0.1:${await freePortsInARow(2)}`, key: 'the-key-of-the-order-service' } });
    await shop.seed({ tea: 5 }, { ann: 10_000 });
    const body = JSON.stringify({ reason: 'a migration' });
    await fetch(`${shop.urls.coordinator}/v1/participants/payment/pause`, { method: 'POST', headers: json, body });
    const placed = await shop.place('k1', tea(2));
    expect(placed).toMatchObject({
      status: 409,
      body: { detail: expect.stringContaining('An operator has paused the calls to payment.') },
    });
    expect(shop.warnings.splice(0)).toContainEqual(expect.stringContaining('has failed'));
  });
});

describe('A shop without a transport', () => {
  const open = openShops(createSqliteDatabase);

  it('refuses the mode, and stores no order', async () => {
    const shop = await open();
    expect(await shop.place('k1', tea(2))).toMatchObject({ status: 422, body: { code: 'rpc_needs_transport' } });
    expect(await shop.read('order', '/orders')).toEqual([]);
  });
});
