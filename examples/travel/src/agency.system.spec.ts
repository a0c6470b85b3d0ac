/** All three services with their real handlers and databases, under every fault that can hit one of their calls. */
import { sqliteOptions } from '@assent/database/sqlite';
import type { DynamicModule, INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { TestCoordinator } from 'assent/testing';
import { DataSource } from 'typeorm';
import { itInMatrix } from '../../../test/support/databases.js';
import { AgencyController, agencyModule } from './agency.js';
import { DAY_MS } from './contracts.js';
import { MockPaymentProvider, type PaymentEvent } from './providers.js';
import { Offer, OffersController, supplierModule } from './supplier.js';

const offers = {
  flight: [{ id: 'TP533', price: 180, available: 1 }],
  hotel: [
    { id: 'harbour', price: 240, available: 1 },
    { id: 'palace', price: 420, available: 0 },
  ],
};
const departsAt = new Date(Date.now() + 30 * DAY_MS).toISOString();
const trip = { flight: 'TP533', hotel: 'palace', secondHotel: 'harbour', card: 'visa', departsAt };

const coordinator = new TestCoordinator();
const payments = new MockPaymentProvider((event) => sendWebhook(event));
let sendWebhook: (event: PaymentEvent) => unknown;
const apps: INestApplication[] = [];
const suppliers = new Map<keyof typeof offers, INestApplication>();
const warn = jest.fn();
let agency: AgencyController;
let trips = 0;

async function start(module: DynamicModule): Promise<INestApplication> {
  const logger = { log: jest.fn(), error: jest.fn(), warn };
  const app = (await Test.createTestingModule({ imports: [module] }).compile()).createNestApplication({ logger });
  apps.push(app);
  return app.init();
}

beforeAll(async () => {
  for (const name of ['flight', 'hotel'] as const) {
    const options = { participant: { name, coordinator }, database: sqliteOptions(':memory:'), offers: offers[name] };
    suppliers.set(name, await start(supplierModule(options)));
  }
  const mailer = { send: async () => undefined };
  agency = (await start(agencyModule({ participant: { coordinator }, payments, mailer }))).get(AgencyController);
});
beforeEach(() => {
  sendWebhook = (event) => agency.paid(event);
});
afterEach(() => expect(warn.mock.calls.splice(0)).toEqual([]));
afterAll(async () => {
  for (const app of apps.reverse()) await app.close();
});

async function restore(): Promise<void> {
  payments.charges.clear();
  for (const [name, app] of suppliers) await app.get(DataSource).manager.upsert(Offer, offers[name], ['id']);
}

async function available(): Promise<number[]> {
  const lists = await Promise.all([...suppliers.values()].map((app) => app.get(OffersController).list()));
  return lists.flat().map((offer) => offer.available);
}

async function expectAllOrNothing(card: string, possible: readonly string[]): Promise<void> {
  const seen = new Set<string>();
  await coordinator.underEveryFault({
    before: restore,
    run: async () => {
      const id = `trip-${trips++}`;
      await agency.book(id, { ...trip, card });
      await agency.approve(id, { approved: true });
    },
    check: async ({ transactions }) => {
      const status = transactions[0]?.status ?? 'missing';
      const charged = [...payments.charges.values()].filter((charge) => !charge.isRefunded).map((charge) => charge.amount);
      expect([charged, await available()]).toEqual(status === 'committed' ? [[420], [0, 0, 0]] : [[], [1, 1, 0]]);
      seen.add(status);
    },
    lateSignals: false,
  });
  expect(possible).toEqual(expect.arrayContaining([...seen]));
  expect(seen).toContain(possible.at(-1));
}

it('books and charges a trip with the card visa completely or not at all', () => expectAllOrNothing('visa', ['aborted', 'committed']));
itInMatrix('books and charges a trip with the card bouncing completely or not at all', () => expectAllOrNothing('bouncing', ['aborted']));

it('releases the seat and the room if the payment bounces', async () => {
  await coordinator.reset();
  await restore();
  await agency.book('bounced', { ...trip, card: 'bouncing' });
  await agency.approve('bounced', { approved: true });
  await coordinator.settle();
  expect(await agency.show('bounced')).toMatchObject({ status: 'aborted' });
  expect([...payments.charges.values()].filter((charge) => !charge.isRefunded)).toEqual([]);
  expect(await available()).toEqual([1, 1, 0]);
});

it('keeps a room that the hotel adds during a booking', async () => {
  const { manager } = suppliers.get('hotel')!.get(DataSource);
  const report = await coordinator.underEveryFault({
    before: restore,
    run: async () => {
      const id = `trip-${trips++}`;
      await agency.book(id, trip);
      await agency.approve(id, { approved: true });
    },
    meanwhile: () => manager.increment(Offer, { id: 'harbour' }, 'available', 1),
    state: async () => ({
      rooms: await manager.find(Offer),
      charges: [...payments.charges.values()].map(({ amount, isRefunded }) => ({ amount, isRefunded })),
    }),
    // The test above covers these faults.
    without: ['request_lost', 'response_lost', 'rolled_back', 'duplicate', 'late', 'crash', 'rejected'],
    lateSignals: false,
  });
  expect(report.warnings).toEqual([]);
});

it('keeps no money if the approval or the webhook is late', async () => {
  const events: PaymentEvent[] = [];
  const ends = new Set<string | undefined>();
  sendWebhook = (event) => events.push(event);
  await coordinator.underEveryFault({
    before: restore,
    run: async () => {
      const id = `trip-${trips++}`;
      await agency.book(id, trip);
      await agency.approve(id, { approved: true });
      await coordinator.advance(60_000);
      for (const event of events.splice(0)) await agency.paid(event);
    },
    check: ({ transactions: [{ status, rejection }] }) => {
      expect([...payments.charges.values()].filter((charge) => !charge.isRefunded)).toHaveLength(status === 'committed' ? 1 : 0);
      ends.add(rejection?.code);
    },
    // The first test covers these faults.
    without: ['request_lost', 'response_lost', 'rolled_back', 'duplicate', 'late', 'crash', 'abort'],
  });
  expect(ends).toEqual(new Set([undefined, 'APPROVAL_EXPIRED', 'NOT_PAID']));
});

it('acknowledges a webhook that arrives after the trip has aborted, but rejects a late approval', async () => {
  await coordinator.reset();
  await restore();
  await agency.book('late', trip);
  await coordinator.settle();
  expect(await agency.show('late')).toMatchObject({ status: 'aborted', rejection: 'APPROVAL_EXPIRED' });
  await expect(agency.paid({ reference: 'late', paid: true })).resolves.toEqual({});
  await expect(agency.approve('late', { approved: true })).rejects.toMatchObject({ status: 409 });
});

it('rejects a trip whose reminder is further away than a saga can sleep', async () => {
  await expect(agency.book('far', { ...trip, departsAt: '2999-01-01T00:00:00Z' })).rejects.toThrow('within a year');
});
