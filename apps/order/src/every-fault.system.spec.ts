/** The checkout in all its modes under every single fault, with the three real services on one `TestCoordinator`. */
import { serverTransport } from '@assent/service';
import type { DynamicModule } from '@nestjs/common';
import type { MicroserviceOptions } from '@nestjs/microservices';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { COORDINATOR, createSqliteDatabase, FakeCoordinator, type TemporaryDatabase, TestCoordinator } from 'assent/testing';
import { DataSource } from 'typeorm';
import { describeInMatrix, describeOn, itInMatrix, mysqlServer } from '../../../test/support/databases.js';
import { freePortsInARow } from '../../../test/support/ports.js';
import { captureWarnings } from '../../../test/support/warnings.js';
import { inventoryWith } from '../../inventory/src/inventory.module.js';
import { paymentWith } from '../../payment/src/payment.module.js';
import { keepRows } from '../test/support/kept-rows.js';
import { orderWith } from './order.module.js';

captureWarnings('These handlers never ran in the scenario');

const key = `whsec_${Buffer.from('a key of thirty-two random bytes').toString('base64')}`;

function theCheckout(openDatabase: () => Promise<TemporaryDatabase>, modes: readonly string[]): void {
  const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
  /** The order service has a second client, with which it probes the coordinator's URL under overload. */
  const probed = new FakeCoordinator({});
  const databases: TemporaryDatabase[] = [];
  const restoreRows: (() => Promise<void>)[] = [];
  let inventory: NestFastifyApplication;
  let payment: NestFastifyApplication;
  let orders: NestFastifyApplication;

  async function start(
    moduleWith: (options: { databaseUrl: string; key: string; mode: 'development' }) => DynamicModule | Promise<DynamicModule>,
    microservice?: MicroserviceOptions,
  ) {
    const database = await openDatabase();
    databases.push(database);
    const module = await Test.createTestingModule({ imports: [moduleWith({ databaseUrl: database.url, key, mode: 'development' })] })
      .overrideProvider(COORDINATOR)
      .useValue(coordinator)
      .compile();
    const app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter(), { logger: false });
    if (microservice !== undefined) app.connectMicroservice(microservice);
    await app.init();
    return app.startAllMicroservices();
  }

  const totalsOf = async (service: NestFastifyApplication) => (await service.inject({ url: '/totals' })).json<object>();

  beforeAll(async () => {
    const coordinatorUrl = await probed.start();
    const rpc = { url: `tcp://127.0.0.1:${await freePortsInARow(2)}`, key, coordinator: { urls: [coordinatorUrl] } };
    inventory = await start((options) => inventoryWith({ ...options, rpc }), serverTransport('inventory', rpc));
    payment = await start((options) => paymentWith({ ...options, rpc }), serverTransport('payment', rpc));
    const settings = { coordinatorUrl, rpc, waitMs: 60_000, readOutcomesMs: 3_600_000, soldOutMs: 0 };
    orders = await start((options) => orderWith({ ...options, ...settings }));
    await inventory.inject({ method: 'PUT', url: '/stock/tea', body: { available: 3 } });
    await payment.inject({ method: 'PUT', url: '/accounts/ann', body: { balance: 5_000 } });
    await payment.inject({ method: 'PUT', url: '/accounts/bob', body: { balance: 100 } });
    for (const service of [inventory, payment, orders]) restoreRows.push(await keepRows(service.get(DataSource)));
  });
  afterAll(async () => {
    for (const service of [orders, payment, inventory]) await service.close();
    await probed.stop();
    for (const database of databases) await database.drop();
  });

  // Bob cannot pay, so the compensations get faults in his runs. Outside the matrix, one mode stands for all.
  describe.each(['ann', 'bob'])('for %s', (account) => {
    const test = async (mode: string) => {
      const outcomes = new Set<string>();
      const body = { mode, account, lines: [{ sku: 'tea', quantity: 2 }] };
      await coordinator.underEveryFault({
        before: async () => {
          for (const restore of restoreRows) await restore();
        },
        run: () => orders.inject({ method: 'POST', url: '/orders', headers: { 'idempotency-key': 'k1' }, body }),
        check: async ({ transactions: [{ status }] }) => {
          const [sold, earned] = status === 'committed' ? [2, 1_200] : [0, 0];
          expect(await totalsOf(inventory)).toMatchObject({ available: 3 - sold, reserved: 0, sold });
          expect(await totalsOf(payment)).toMatchObject({ wallets: 5_100 - earned, frozen: 0, earned });
          outcomes.add(status);
        },
      });
      expect([...outcomes]).toEqual(account === 'ann' ? ['committed', 'aborted'] : ['aborted']);
    };
    for (const mode of modes) {
      const declare = account === 'ann' || mode === 'code' ? it : itInMatrix;
      declare(`moves goods and money together, or not at all (${mode})`, () => test(mode));
    }
  });
}

describe('the checkout under every fault on SQLite', () => theCheckout(createSqliteDatabase, ['tcc', 'code']));
describeInMatrix('the other modes under every fault on SQLite', () => theCheckout(createSqliteDatabase, ['saga', 'rpc']));
describeOn(mysqlServer, 'the checkout under every fault', (server) => theCheckout(server.reuseDatabase, ['xa']));
