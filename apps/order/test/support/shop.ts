/** Runs the whole shop and a coordinator in the process of the test; they call each other over HTTP. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { format } from 'node:util';
import { type BranchServing, createService, type Faults, readNatsUrl, serverTransport } from '@assent/service';
import type { DynamicModule } from '@nestjs/common';
import type { MicroserviceOptions } from '@nestjs/microservices';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import type { TemporaryDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { STALL_PROOF_LEASE_MS } from '../../../../test/support/lease.js';
import { freePort } from '../../../../test/support/ports.js';
import { startTcpProxy, type TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { until } from '../../../../test/support/until.js';
import { readConfiguration } from '../../../coordinator/src/configuration/index.js';
import { Coordinator } from '../../../coordinator/src/coordinator.js';
import { inventoryWith } from '../../../inventory/src/inventory.module.js';
import { paymentWith } from '../../../payment/src/payment.module.js';
import { shippingWith } from '../../../shipping/src/shipping.module.js';
import type { OrderOptions } from '../../src/configuration.js';
import { orderWith } from '../../src/order.module.js';
import type { OrderView } from '../../src/orders/order.controller.js';
import { keepRows } from './kept-rows.js';

const key = `whsec_${Buffer.from('a key of thirty-two random bytes').toString('base64')}`;
const mode = 'development' as const;
const headers = { 'content-type': 'application/json' };

/** These warnings come from running all services in one process, or from a retry on a slow machine. */
const INCIDENTAL =
  /default name is already registered|Call rejected: (?!contract_unknown)|will retry|not accepted yet|cannot be read|waiting in the outbox: .* due to timeout/;

export interface Answer {
  readonly status: number;
  readonly body: Record<string, unknown>;
}

export class Shop {
  private readonly databases: TemporaryDatabase[] = [];
  private readonly services: NestFastifyApplication[] = [];
  private restoreRows: readonly (() => Promise<void>)[] = [];
  private coordinator: Coordinator | null = null;
  readonly urls = { inventory: '', payment: '', order: '', shipping: '', coordinator: '' };
  /** The warnings that the services have logged. */
  readonly warnings: string[] = [];
  /** By name: further inventories, and the link between the coordinator and each. */
  readonly inventories = new Map<string, { readonly url: string; readonly link: TcpProxy }>();

  /** `natsUrl`: the services announce themselves there, and are called there. */
  constructor(
    private readonly openDatabase: () => Promise<TemporaryDatabase>,
    private readonly natsUrl: string | null = null,
  ) {}

  /** Starts everything; the shipping service only if `options.shipping` is `on`. `others`: names of further inventories. */
  async open(faults: Faults | null, options: Partial<OrderOptions> = {}, others: readonly string[] = []): Promise<void> {
    const [stock, money, orders, state, parcels] = await Promise.all(Array.from({ length: 5 }, () => this.newDatabase()));
    const serving = this.serving();
    const coordinatorPort = await freePort();
    const rpc = options.rpc && { ...options.rpc, coordinator: { urls: [`http://127.0.0.1:${coordinatorPort}`] } };
    const inventory = inventoryWith({ databaseUrl: String(stock), key, nats: options.nats, mode, serving, rpc });
    this.urls.inventory = await this.serve(inventory, faults, 0, rpc && serverTransport('inventory', rpc));
    const payment = paymentWith({ databaseUrl: String(money), key, mode, serving, rpc });
    this.urls.payment = await this.serve(payment, faults, 0, rpc && serverTransport('payment', rpc));
    for (const name of others) await this.openInventory(name, options);
    const [orderPort, shippingPort] = [await freePort(), await freePort()];
    const local = [`order=http://127.0.0.1:${orderPort}`, `shipping=http://127.0.0.1:${shippingPort}`];
    for (const [name, { link }] of this.inventories) local.push(`${name}=http://127.0.0.1:${link.port}`);
    this.coordinator = await Coordinator.start(
      readConfiguration({
        ASSENT_MODE: 'development',
        ASSENT_HTTP_PORT: String(coordinatorPort),
        ASSENT_LOG_LEVEL: 'silent',
        ASSENT_DATABASE_URL: state,
        ASSENT_LEASE_MS: STALL_PROOF_LEASE_MS,
        ASSENT_KEYS_FILE: join(tmpdir(), `assent-shop-${process.pid}-${Date.now()}.json`),
        ...(this.natsUrl === null
          ? { ASSENT_PARTICIPANTS: `inventory=${this.urls.inventory},payment=${this.urls.payment},${local.join()}` }
          : {
              ASSENT_PARTICIPANTS: 'inventory=registry:,payment=registry:,order=registry:,shipping=registry:',
              ASSENT_NATS_URL: this.natsUrl,
            }),
        ASSENT_PARTICIPANT_KEYS: ['inventory', 'payment', 'order', 'shipping', ...others].map((name) => `${name}=${key}`).join(),
      }),
    );
    this.urls.coordinator = this.coordinator.url;
    const settings = {
      databaseUrl: String(orders),
      key,
      mode,
      coordinatorUrl: this.coordinator.url,
      // Longer than any machine needs.
      waitMs: 60_000,
      readOutcomesMs: 5_000,
      acceptsMessages: true,
      // A test finds the goods of its own.
      soldOutMs: 0,
      serving,
      ...options,
    };
    this.urls.order = await this.serve(orderWith(settings), null, orderPort);
    if (options.shipping === 'on') {
      const shipping = shippingWith({ databaseUrl: String(parcels), key, mode, coordinatorUrl: this.coordinator.url });
      this.urls.shipping = await this.serve(shipping, faults, shippingPort);
    }
    await until('the coordinator is ready', async () => (await fetch(`${this.urls.coordinator}/health/ready`)).ok);
    await this.giveTimeToXa();
    this.restoreRows = await Promise.all(this.services.map((service) => keepRows(service.get(DataSource))));
  }

  /** Removes what a test has stored in the services, as soon as they have sent their messages and all transactions have ended. */
  async clear(): Promise<void> {
    await until('nothing is under way', async () => !(await this.isBusy()));
    for (const restore of this.restoreRows) await restore();
  }

  private serving(): BranchServing {
    const address = this.natsUrl === null ? null : readNatsUrl(this.natsUrl);
    return address !== null && 'value' in address
      ? { http: 'off', nats: address.value, announce: { endpoints: ['nats:'] } }
      : { http: 'served' };
  }

  private async isBusy(): Promise<boolean> {
    for (const service of ['order', 'shipping'] as const) {
      if (this.urls[service] === '') continue;
      const { messages } = await this.read<{ messages: unknown[] }>(service, '/assent/outbox?state=waiting');
      if (messages.length > 0) return true;
    }
    const unfinished = '/v1/transactions?status=active,committing,aborting&counts=no';
    const { items } = await this.read<{ items: { name: string }[] }>('coordinator', unfinished);
    // An order's message `expire` waits for the end of the time to pay.
    return items.some(({ name }) => name !== 'expire');
  }

  /** With the built-in policy `xa`, branches that take longer than 0.7 seconds are refused, which happens on a busy machine. */
  private async giveTimeToXa(): Promise<void> {
    const body = JSON.stringify({ reason: 'tests', deadlineMs: 60_000, forwardTimeoutMs: 10_000, endTimeoutMs: 5_000 });
    const answer = await fetch(`${this.urls.coordinator}/v1/policies/xa/versions`, { method: 'POST', headers, body });
    if (!answer.ok) throw new Error(await answer.text());
  }

  async close(): Promise<void> {
    for (const service of this.services.reverse()) await service.close();
    await this.coordinator?.stop();
    for (const { link } of this.inventories.values()) await link.close();
    for (const database of this.databases) await database.drop();
  }

  async seed(stock: Record<string, number>, wallets: Record<string, number>): Promise<void> {
    const put = (url: string, body: object) => fetch(url, { method: 'PUT', headers, body: JSON.stringify(body) });
    for (const [sku, available] of Object.entries(stock)) await put(`${this.urls.inventory}/stock/${sku}`, { available });
    for (const [id, balance] of Object.entries(wallets)) await put(`${this.urls.payment}/accounts/${id}`, { balance });
  }

  get orderDatabase(): DataSource {
    const sources = this.services.map((service) => service.get(DataSource));
    return sources.find((source) => source.hasMetadata('customer_order')) as DataSource;
  }

  place(idempotencyKey: string, order: object): Promise<Answer> {
    return this.post('/orders', idempotencyKey, order);
  }

  /** A request to the order service. */
  async post(path: string, idempotencyKey: string, body: object = {}): Promise<Answer> {
    const answer = await fetch(this.urls.order + path, {
      method: 'POST',
      headers: { ...headers, 'idempotency-key': idempotencyKey },
      body: JSON.stringify(body),
    });
    return { status: answer.status, body: (await answer.json()) as Record<string, unknown> };
  }

  async read<T>(service: keyof Shop['urls'], path: string): Promise<T> {
    return (await (await fetch(this.urls[service] + path)).json()) as T;
  }

  /** Waits until the transactions of all orders have ended, and returns the totals of stock and money. */
  async totals(): Promise<{ readonly stock: Record<string, number>; readonly money: Record<string, number> }> {
    for (const { gid } of await this.read<OrderView[]>('order', '/orders?limit=500')) {
      const wait = `${this.urls.coordinator}/v1/transactions/${gid}/wait?until=final&timeoutMs=20000`;
      await until(`transaction ${gid} has ended`, async () => (await fetch(wait)).status === 200);
    }
    return {
      stock: await this.read<Record<string, number>>('inventory', '/totals'),
      money: await this.read<Record<string, number>>('payment', '/totals'),
    };
  }

  private async openInventory(name: string, { nats }: Partial<OrderOptions>): Promise<void> {
    const url = await this.serve(inventoryWith({ name, databaseUrl: await this.newDatabase(), key, nats, mode }), null);
    this.inventories.set(name, { url, link: await startTcpProxy(Number(new URL(url).port)) });
  }

  private async newDatabase(): Promise<string> {
    const database = await this.openDatabase();
    this.databases.push(database);
    return database.url;
  }

  private async serve(
    module: DynamicModule | Promise<DynamicModule>,
    faults: Faults | null,
    port = 0,
    microservice?: MicroserviceOptions,
  ): Promise<string> {
    const app = await createService(module, faults);
    app.useLogger({ log: () => undefined, error: () => undefined, warn: (message: unknown) => this.warnings.push(format(message)) });
    if (microservice !== undefined) app.connectMicroservice(microservice);
    await app.listen(port, '127.0.0.1');
    await app.startAllMicroservices();
    this.services.push(app);
    return app.getUrl();
  }
}

/**
 * Opens one shop after another for the tests of a suite. A test gets the shop of the test before it, without its goods, accounts and orders,
 * unless it needs other faults or options. A test without faults fails if a service logs a warning.
 */
export function openShops(
  openDatabase: () => Promise<TemporaryDatabase>,
): (faults?: Faults | null, options?: Partial<OrderOptions>) => Promise<Shop> {
  let shop: Shop | null = null;
  let openedAs = '';
  let hasFaults = false;
  const close = async () => {
    const closing = shop;
    shop = null;
    await closing?.close();
  };
  afterAll(close);
  // Injected faults are worth a warning.
  afterEach(() => expect(hasFaults ? [] : (shop?.warnings.splice(0) ?? []).filter((line) => !INCIDENTAL.test(line))).toEqual([]));
  return async (faults = null, options = {}) => {
    hasFaults = faults !== null;
    const wanted = JSON.stringify([faults, options]);
    if (shop !== null && openedAs === wanted) {
      try {
        await shop.clear();
        return shop;
      } catch (error) {
        // What a failed test has left may never end, so the next test gets a new shop.
        await close();
        throw error;
      }
    }
    await close();
    openedAs = wanted;
    shop = new Shop(openDatabase);
    await shop.open(faults, options);
    return shop;
  };
}
