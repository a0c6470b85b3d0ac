/** Pairs of the shop's requests that use the same data, each in every gap of the other, with the real services on one `TestCoordinator`. */
import type { DynamicModule } from '@nestjs/common';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { COORDINATOR, createSqliteDatabase, FakeCoordinator, type TemporaryDatabase, TestCoordinator } from 'assent/testing';
import { DataSource } from 'typeorm';
import { itInMatrix } from '../../../test/support/databases.js';
import { inventoryWith } from '../../inventory/src/inventory.module.js';
import { paymentWith } from '../../payment/src/payment.module.js';
import { shippingWith } from '../../shipping/src/shipping.module.js';
import { keepRows } from '../test/support/kept-rows.js';
import { orderWith } from './order.module.js';

type Service = NestFastifyApplication;
type Request = () => Promise<unknown>;

const key = `whsec_${Buffer.from('a key of thirty-two random bytes').toString('base64')}`;
const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
/** The order service has a second client, with which it probes the coordinator's URL under overload. */
const probed = new FakeCoordinator({});
const databases: TemporaryDatabase[] = [];
const services: Service[] = [];
const restoreRows: (() => Promise<void>)[] = [];
const ids = { unpaid: '', paid: '' };
let inventory: Service;
let depot: Service;
let payment: Service;
let shipping: Service;
let orders: Service;
let requests = 0;

async function start(
  moduleWith: (options: { databaseUrl: string; key: string; mode: 'development' }) => DynamicModule | Promise<DynamicModule>,
) {
  const database = await createSqliteDatabase();
  databases.push(database);
  const module = await Test.createTestingModule({ imports: [moduleWith({ databaseUrl: database.url, key, mode: 'development' })] })
    .overrideProvider(COORDINATOR)
    .useValue(coordinator)
    .compile();
  const service = await module.createNestApplication<Service>(new FastifyAdapter(), { logger: false }).init();
  services.push(service);
  return service;
}

/** Throws unless the request is done. The status 202 asks the customer to repeat it. */
async function post(service: Service, url: string, body: object = {}): Promise<{ id: string }> {
  const response = await service.inject({ method: 'POST', url, headers: { 'idempotency-key': `k${requests++}` }, body });
  if (response.statusCode > 201) throw new Error(response.body);
  return response.json();
}

const tea = (quantity: number) => ({ lines: [{ sku: 'tea', quantity }] });
const order = (how: object) => () => post(orders, '/orders', { account: 'ann', ...tea(2), ...how });
const pay = (account: string) => () => post(orders, `/orders/${ids.unpaid}/payments`, { account });
const cancel = (which: keyof typeof ids) => () => post(orders, `/orders/${ids[which]}/cancel`);
const giveBack = (quantity: number) => () => post(orders, `/orders/${ids.paid}/returns`, tea(quantity));
const handOver = () => post(shipping, `/shipments/${ids.paid}/hand-over`);
const correct = () => post(inventory, '/stock/tea/corrections', { change: -2, reason: 'counted' });
const transfer = () => post(orders, '/transfers', { from: 'inventory', to: 'depot', ...tea(2) });
const query = (service: Service, sql: string) => service.get(DataSource).query<unknown>(sql);

beforeAll(async () => {
  jest.spyOn(process, 'emitWarning').mockImplementation();
  const coordinatorUrl = await probed.start();
  const settings = { coordinatorUrl, waitMs: 60_000, readOutcomesMs: 3_600_000, soldOutMs: 0, payWithinMs: 86_400_000 };
  inventory = await start(inventoryWith);
  depot = await start((options) => inventoryWith({ ...options, name: 'depot' }));
  payment = await start(paymentWith);
  shipping = await start((options) => shippingWith({ ...options, coordinatorUrl }));
  orders = await start((options) => orderWith({ ...options, ...settings, shipping: 'on' }));
  for (const service of [inventory, depot]) await service.inject({ method: 'PUT', url: '/stock/tea', body: { available: 7 } });
  for (const name of ['ann', 'bob']) await payment.inject({ method: 'PUT', url: `/accounts/${name}`, body: { balance: 5_000 } });
  ids.paid = (await order({ pay: 'later' })()).id;
  ids.unpaid = (await order({ pay: 'later' })()).id;
  await post(orders, `/orders/${ids.paid}/payments`, { account: 'ann' });
  await coordinator.advance(1_000);
  // The expiry of an order follows the real time, so its message must not be sent again.
  await query(orders, 'DELETE FROM outbox_message');
  for (const service of services) restoreRows.push(await keepRows(service.get(DataSource)));
});
afterAll(async () => {
  for (const service of services.toReversed()) await service.close();
  await probed.stop();
  for (const database of databases) await database.drop();
});

async function expectIsolated(run: Request, meanwhile: Request): Promise<void> {
  const report = await coordinator.underEveryFault({
    before: () => Promise.all(restoreRows.map((restore) => restore())),
    run,
    meanwhile,
    state: async () => ({
      stock: await query(inventory, 'SELECT * FROM stock'),
      depot: await query(depot, 'SELECT * FROM stock'),
      holds: await query(inventory, 'SELECT sku, quantity FROM stock_hold'),
      accounts: await query(payment, 'SELECT * FROM account'),
      orders: await query(orders, 'SELECT status, account, amount FROM customer_order'),
      shipments: await query(shipping, 'SELECT status FROM shipment'),
    }),
    without: ['request_lost', 'response_lost', 'rolled_back', 'duplicate', 'late', 'crash', 'rejected'],
  });
  expect(report).toMatchObject({ warnings: [], ignored: [] });
}

it('cancels the whole order, even if a return of one unit is in progress and aborts', () => expectIsolated(giveBack(1), cancel('paid')));

const PAIRS: [string, Request, Request][] = [
  ['a payment from a cancellation', pay('ann'), cancel('unpaid')],
  ['a checkout from a correction of the stock', order({ mode: 'saga' }), correct],
  ['a return from the hand-over', giveBack(1), handOver],
  ['a cancellation from the hand-over', cancel('paid'), handOver],
  ['a transfer from a correction of the stock', transfer, correct],
  ['two returns of the same units', giveBack(2), giveBack(1)],
  ['two payments of one order', pay('ann'), pay('bob')],
  ['two orders for the last units', order({ mode: 'tcc' }), order({ mode: 'code', account: 'bob' })],
];
for (const [name, run, meanwhile] of PAIRS) itInMatrix(`isolates ${name}`, () => expectIsolated(run, meanwhile));
