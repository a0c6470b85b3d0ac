/** The three services of examples/payments inside the test's process, on SQLite, with Stripe's client and the example's imitation. */
import { randomUUID } from 'node:crypto';
import { type INestApplication, Logger, type Type } from '@nestjs/common';
import { Test, type TestingModuleBuilder } from '@nestjs/testing';
import { AssentClient } from 'assent/client';
import type { Payments } from 'assent/payments';
import { EntityManager } from 'typeorm';
import { StripeImitation } from '../../../examples/payments/src/imitation/stripe/imitation.js';
import type { TestCard } from '../../../examples/payments/src/imitation/stripe/payments.js';
import { Stock } from '../../../examples/payments/src/inventory/stock.js';
import { PRICES_IN_CENTS, type Sku } from '../../../examples/payments/src/order/catalogue.js';
import { keptLines, Order } from '../../../examples/payments/src/order/order.entity.js';
import { Customer } from '../../../examples/payments/src/order/orders.js';
import { totalOf } from '../../../examples/payments/src/shared/order.js';
import { paymentMessages } from '../../../examples/payments/src/shared/settings.js';
import { freePort } from '../../support/ports.js';

/** They are loaded at the start, so that a suite can set `WAIT_MS` before. */
const MODULES = {
  inventory: async () => (await import('../../../examples/payments/src/inventory/inventory.module.js')).InventoryModule,
  payment: async () => (await import('../../../examples/payments/src/payment/payment.module.js')).PaymentModule,
  order: async () => (await import('../../../examples/payments/src/order/order.module.js')).OrderModule,
};
export type Service = keyof typeof MODULES;
export const SERVICES = Object.keys(MODULES) as Service[];
export type Quantities = Partial<Record<Sku, number>>;

const IN_STOCK = 1_000;
/** It costs 2,200 cents. */
const CART = { tea: 2, cup: 1 };
const SKUS = Object.keys(PRICES_IN_CENTS) as Sku[];
const initialStockOf = (sku: string) => (sku === 'piano' ? 0 : IN_STOCK);

export const linesOf = (cart: Quantities = CART) => Object.entries(cart).map(([sku, quantity]) => ({ sku, quantity }));

export interface Reply {
  readonly httpStatus: number;
  readonly id?: string;
  readonly status?: string;
  readonly code?: string;
  readonly message?: string;
  readonly progress?: { readonly link?: { readonly url: string } };
}

/** Connects a service to its coordinator, through the builder or through variables. */
export type Connect = (service: Service, builder: TestingModuleBuilder) => void;

export class Shop {
  readonly stripe = new StripeImitation();
  /** The warnings and errors that the services have logged since the last `reset`. */
  readonly logged: string[] = [];
  /** The topic and the key of each event that the order service has published. */
  private readonly events: string[] = [];
  private readonly apps = new Map<Service, INestApplication>();
  private reported = 0;

  async start(connect: Connect): Promise<void> {
    const own = { DATABASE: ':memory:', THANKS_URL: 'http://127.0.0.1/thanks', MESSAGE_PORT: String(await freePort()) };
    Object.assign(process.env, own, await this.stripe.start());
    for (const service of SERVICES) this.apps.set(service, await this.launch(service, connect));
    this.stripe.webhooks.endpoints = [`${await this.apps.get('payment')!.getUrl()}/stripe/webhook`];
    this.stripe.webhooks.delays = () => [];
  }

  async stop(): Promise<void> {
    for (const app of [...this.apps.values()].reverse()) await app.close();
    await this.stripe.stop();
  }

  async reset(): Promise<void> {
    this.stripe.reset();
    this.reported = this.logged.length = this.events.length = 0;
    await this.get('order', EntityManager).clear(Order);
    await this.get('order', EntityManager).clear(Customer);
    const stock = SKUS.map((sku) => ({ sku, available: initialStockOf(sku) }));
    await this.get('inventory', EntityManager).upsert(Stock, stock, ['sku']);
  }

  get<T>(service: Service, token: Type<T>): T {
    return this.apps.get(service)!.get(token);
  }

  /** Sends a request as Ada, who is also staff, unless `headers` says otherwise. */
  async send(method: string, path: string, body?: object, headers: object = {}): Promise<Reply> {
    const response = await fetch(`${await this.apps.get('order')!.getUrl()}${path}`, {
      method,
      headers: { 'content-type': 'application/json', 'x-customer': 'ada', 'x-role': 'staff', ...headers },
      body: JSON.stringify(body),
    });
    return { httpStatus: response.status, ...((await response.json()) as object) };
  }

  post(id: string, route: string, body: object = {}, headers: object = {}): Promise<Reply> {
    return this.send('POST', `/orders/${id}/${route}`, body, headers);
  }

  fill(id: string, cart?: Quantities): Promise<Reply> {
    return this.send('PUT', `/orders/${id}`, { lines: linesOf(cart) });
  }

  async place(cart?: Quantities): Promise<string> {
    return (await this.fill(randomUUID(), cart)).id!;
  }

  /** Places an order and asks for its payment page. `url` is empty if there is none. */
  async checkout(cart?: Quantities): Promise<{ id: string; url: string }> {
    const id = await this.place(cart);
    const { progress } = await this.post(id, 'checkout');
    return { id, url: progress?.link?.url ?? '' };
  }

  /** Orders with a card, and returns the shop's reply to the payment. */
  async charge(pattern: 'saga' | 'TCC', paymentMethod: string, cart?: Quantities, id: string = randomUUID()): Promise<Reply> {
    if (pattern === 'TCC') return this.send('POST', '/purchases', { id, lines: linesOf(cart), paymentMethod });
    await this.fill(id, cart);
    return this.post(id, 'charge', { paymentMethod });
  }

  async saveCard(card: TestCard): Promise<string> {
    const { customer, paymentMethod } = this.stripe.saveCard(card);
    await this.get('order', EntityManager).save(Customer, { id: 'ada', stripeId: customer });
    return paymentMethod;
  }

  /** Sends the webhooks that have not been sent yet, and returns the statuses of their responses. Until then, they are as good as lost. */
  async report(): Promise<number[]> {
    const events = this.stripe.webhooks.events.slice(this.reported);
    this.reported += events.length;
    return Promise.all(events.map((event) => this.stripe.webhooks.send(event)));
  }

  payments(): Payments {
    return this.apps.get('payment')!.get('payment.stripe');
  }

  sagaOf(orderId: string) {
    return this.get('order', AssentClient).get(`checkout-${orderId}`);
  }

  orders(): Promise<Order[]> {
    return this.get('order', EntityManager).find(Order);
  }

  /** Describes each place where the orders' rows disagree with the stock, with the money at Stripe, or with the events. */
  async disagreements(): Promise<string[]> {
    const orders = await this.orders();
    const books = this.stripe.books();
    const sold = orders.filter(({ status }) => status === 'paid' || status === 'shipped');
    const stock = await this.get('inventory', EntityManager).find(Stock);
    const goods = sold.flatMap(keptLines);
    const sumOf = (numbers: number[]) => numbers.reduce((sum, number) => sum + number, 0);
    const compare = (what: string, found: unknown, expected: unknown) =>
      found === expected ? [] : `${what}: ${found} instead of ${expected}`;
    return [
      ...stock.flatMap(({ sku, available }) =>
        compare(`${sku} taken`, initialStockOf(sku) - available, sumOf(goods.map((line) => (line.sku === sku ? line.quantity : 0)))),
      ),
      ...compare('money kept', sumOf(books.map(({ kept }) => kept)), totalOf(goods)),
      ...compare('holds', books.filter(({ money }) => money === 'held').length, 0),
      ...orders.flatMap((order) => {
        const kept = sumOf(books.filter(({ description }) => description.endsWith(order.id)).map((entry) => entry.kept));
        const topics = this.events.filter((event) => event.endsWith(order.id)).map((event) => event.split(' ')[0]);
        const expected = [order.payment !== null && 'order.sold', order.status === 'cancelled' && 'order.cancelled'].filter(Boolean);
        return [
          compare(`money of a ${order.status} order`, kept, sold.includes(order) ? totalOf(keptLines(order)) : 0),
          compare(`events of a ${order.status} order`, topics.join(), expected.join()),
        ].flat();
      }),
    ];
  }

  /** What has become of the only order: `sold`, `released`, `refunded` or `pending`. Any other text describes books that do not match. */
  async end(): Promise<string> {
    const disagreements = await this.disagreements();
    if (disagreements.length > 0) return disagreements.join('; ');
    const [{ status } = { status: 'cancelled' }] = await this.orders();
    if (status === 'paid' || status === 'shipped') return 'sold';
    if (status === 'pending') return status;
    return this.stripe.books().some(({ money }) => money === 'taken') ? 'refunded' : 'released';
  }

  private async launch(service: Service, connect: Connect): Promise<INestApplication> {
    const note = (message: unknown) => void this.logged.push(String(message));
    // Loading a module warns that the three services share the name of their data source.
    Logger.overrideLogger(false);
    const log = (message: unknown, context: unknown) => void (context === 'Events' && this.events.push(String(message)));
    const builder = Test.createTestingModule({ imports: [await MODULES[service]()] }).setLogger({ log, warn: note, error: note });
    connect(service, builder);
    const app = (await builder.compile()).createNestApplication({ rawBody: true });
    if (service === 'payment') app.connectMicroservice(paymentMessages(), { inheritAppConfig: true });
    await app.init();
    await app.startAllMicroservices();
    await app.listen(0, '127.0.0.1');
    return app;
  }
}
