/** The services of examples/payments, with two instances of the payment service, a coordinator, their database server and Stripe's imitation. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StripeImitation } from '../../../../examples/payments/src/imitation/stripe/imitation.js';
import { coordinatorVariables, type Variables } from '../../../support/app-process.js';
import { freePort } from '../../../support/ports.js';
import { queryOnce, type Row } from '../../../support/sql-connection.js';
import { campaignShop } from '../campaign/index.js';
import { Balancer, Mariadb, ServiceProcess, TcpProcess } from '../stack/index.js';
import { PRICES } from './audit.js';
import { LaggingPostgres } from './lagging-postgres.js';
import { StripeFront } from './stripe-front.js';

/** How long a checkout waits for its payment. */
export const WAIT_MS = 5_000;
/** The initial stock of each product. */
export const UNITS = 100_000;

const SIGNING_KEY = `whsec_${randomBytes(32).toString('base64')}`;
const SERVICES = ['order', 'inventory', 'payment'] as const;
type Service = (typeof SERVICES)[number];

const urlOf = (port: number | string) => `http://127.0.0.1:${port}`;

async function freePorts() {
  return { PORT: String(await freePort()), BRANCH_PORT: String(await freePort()), MESSAGE_PORT: String(await freePort()) };
}

export class PaymentsShop {
  readonly stripe = new StripeImitation();
  readonly payments: ServiceProcess[] = [];
  front: StripeFront;
  coordinator: ServiceProcess;
  order: ServiceProcess;
  inventory: ServiceProcess;
  private replicaUrl: string | undefined;
  private readonly branchPorts: number[] = [];
  private readonly home = mkdtempSync(join(tmpdir(), 'assent-payments-'));

  private constructor(
    readonly database: Mariadb | LaggingPostgres,
    private readonly balancer: Balancer,
  ) {
    process.once('exit', () => rmSync(this.home, { recursive: true, force: true }));
  }

  /** The coordinator and the services use `database`, by default the chosen MariaDB or MySQL. It ends with the shop. */
  static async run<T>(work: (shop: PaymentsShop) => Promise<T>, database?: LaggingPostgres): Promise<T> {
    const shop = new PaymentsShop(database ?? (await Mariadb.start()), await Balancer.open(0));
    await shop.createDatabases();
    await shop.assemble();
    try {
      await shop.start();
      return await work(shop);
    } finally {
      await shop.stop();
    }
  }

  get processes(): ServiceProcess[] {
    return [this.coordinator, this.order, this.inventory, ...this.payments];
  }

  query(owner: Service | 'coordinator', sql: string, values?: readonly unknown[]): Promise<Row[]> {
    const isInPublicSchema = owner !== 'coordinator' && this.database instanceof LaggingPostgres;
    return queryOnce(`${this.databaseOf(owner)}${isInPublicSchema ? '?schema=public' : ''}`, sql, values);
  }

  /** Sends the coordinator's calls only to this instance of the payment service, or again to both. */
  routeTo(instance: number | 'both'): void {
    this.balancer.spreadOver(instance === 'both' ? this.branchPorts : [this.branchPorts[instance]!]);
    this.balancer.cutAll();
  }

  private async createDatabases(): Promise<void> {
    for (const owner of ['coordinator', ...SERVICES]) await queryOnce(this.database.url, `CREATE DATABASE shop_${owner}`);
    if (this.database instanceof LaggingPostgres) this.replicaUrl = await this.database.addReplica();
  }

  private async assemble(): Promise<void> {
    const { STRIPE_URL, ...secrets } = await this.stripe.start();
    this.front = new StripeFront(STRIPE_URL, [await freePort(), await freePort()]);
    const [order, inventory, first, second] = [await freePorts(), await freePorts(), await freePorts(), await freePorts()];
    const participants = { order: urlOf(order.BRANCH_PORT), inventory: urlOf(inventory.BRANCH_PORT), payment: this.balancer.url };
    this.coordinator = this.coordinatorOf(await freePort(), participants);
    this.order = this.serviceOf('order', { ...order, MESSAGE_PORT: first.MESSAGE_PORT, WAIT_MS: String(WAIT_MS) });
    this.inventory = this.serviceOf('inventory', inventory);
    for (const [instance, ports] of [first, second].entries()) {
      const urls = { STRIPE_URL: this.front.urlFor(instance), THANKS_URL: this.order.baseUrl };
      this.payments.push(this.serviceOf('payment', { ...ports, ...secrets, ...urls }));
      this.branchPorts.push(Number(ports.BRANCH_PORT));
    }
    this.stripe.webhooks.endpoints = this.payments.map(({ baseUrl }) => `${baseUrl}/stripe/webhook`);
    this.routeTo('both');
  }

  private async start(): Promise<void> {
    await Promise.all([this.front.open(), this.coordinator.start()]);
    // The first instance creates the tables.
    await Promise.all([this.order.start(), this.inventory.start(), this.payments[0]!.start()]);
    await this.payments[1]!.start();
    for (const sku of Object.keys(PRICES)) await this.query('inventory', 'INSERT INTO stock (sku, available) VALUES (?, ?)', [sku, UNITS]);
  }

  private async stop(): Promise<void> {
    await Promise.all(this.processes.map((one) => one.killHard()));
    this.front.close();
    await Promise.all([this.stripe.stop(), this.balancer.close(), this.database.stop()]);
  }

  private coordinatorOf(port: number, participants: Variables): ServiceProcess {
    const { home } = this;
    const env = {
      ...coordinatorVariables({ name: 'faults-1', port, databaseUrl: this.databaseOf('coordinator'), home, participants }),
      ...campaignShop.coordinatorEnv,
      ASSENT_PARTICIPANT_KEYS: SERVICES.map((name) => `${name}=${SIGNING_KEY}`).join(),
    };
    return new ServiceProcess({ app: 'coordinator', label: 'coordinator', home, env, baseUrl: urlOf(port), readyPath: '/health/ready' });
  }

  private serviceOf(app: Service, variables: Variables & { readonly PORT: string }): ServiceProcess {
    const replica = this.replicaUrl !== undefined && { REPLICA: new URL(`/shop_${app}`, this.replicaUrl).href };
    const env = { ...variables, ...replica, SIGNING_KEY, ASSENT_URL: this.coordinator.baseUrl, DATABASE: this.databaseOf(app) };
    const addresses = { entry: `examples/payments/src/${app}/main.js`, baseUrl: urlOf(variables.PORT), readyPath: '' };
    return new TcpProcess({ app, label: `${app}-${variables.PORT}`, home: this.home, env, ...addresses });
  }

  private databaseOf(owner: Service | 'coordinator'): string {
    return new URL(`/shop_${owner}`, this.database.url).href;
  }
}
