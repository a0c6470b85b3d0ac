/** A coordinator, an order service, two instances of a payment service behind a load balancer, their database server and the provider. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TransactionView } from '@assent/protocol';
import { coordinatorVariables, type Variables } from '../../../support/app-process.js';
import { freePort } from '../../../support/ports.js';
import { queryOnce } from '../../../support/sql-connection.js';
import { campaignShop } from '../campaign/index.js';
import { Balancer, Mariadb, ServiceProcess } from '../stack/index.js';
import { Provider } from './provider.js';

const KEY = `whsec_${randomBytes(32).toString('base64')}`;

export interface PaymentStack {
  readonly isIdempotent: boolean;
  readonly database: Mariadb;
  readonly provider: Provider;
  readonly balancer: Balancer;
  readonly coordinator: ServiceProcess;
  readonly order: ServiceProcess;
  readonly payments: readonly ServiceProcess[];
  /** How often the try or action of an order has started. */
  runsOf(orderId: string): number;
}

const urlOf = (port: number) => `http://127.0.0.1:${port}`;

interface Variant extends Pick<PaymentStack, 'isIdempotent'> {
  /** The program of the order service. */
  readonly program?: 'order' | 'checkout';
}

async function serviceOf(program: 'order' | 'checkout' | 'payment', home: string, variables: Variables): Promise<ServiceProcess> {
  const app = program === 'payment' ? 'payment' : 'order';
  const port = await freePort();
  const env = { ...variables, KEY, PORT: String(port) };
  const entry = `test/faults/src/external/${program}-main.js`;
  return new ServiceProcess({ app, label: `${app}-${port}`, home, env, entry, baseUrl: urlOf(port), readyPath: '/ready' });
}

async function assemble(home: string, database: Mariadb, { isIdempotent, program = 'order' }: Variant): Promise<PaymentStack> {
  const provider = new Provider(await freePort(), isIdempotent ? ['forward', 'end'] : ['end']);
  const port = await freePort();
  const COORDINATOR_URL = urlOf(port);
  const order = await serviceOf(program, home, { COORDINATOR_URL });
  const DATABASE_URL = new URL('/shop_payment', database.url).href;
  const RUNS_FILE = join(home, 'runs.txt');
  const runsOf = (orderId: string) =>
    readFileSync(RUNS_FILE, 'utf8')
      .split('\n')
      .filter((line) => line === orderId).length;
  const shared = { COORDINATOR_URL, DATABASE_URL, RUNS_FILE, PROVIDER_URL: provider.url, IDEMPOTENT: String(isIdempotent) };
  const payments: ServiceProcess[] = [];
  for (const INSTANCE of ['0', '1']) payments.push(await serviceOf('payment', home, { ...shared, INSTANCE }));
  const balancer = await Balancer.open(0);
  balancer.spreadOver(payments.map((one) => one.port));
  const participants = { order: order.baseUrl, payment: balancer.url };
  const env = {
    ...coordinatorVariables({ name: 'faults-1', port, databaseUrl: new URL('/shop_coordinator', database.url).href, home, participants }),
    ...campaignShop.coordinatorEnv,
    ASSENT_PARTICIPANT_KEYS: `order=${KEY},payment=${KEY}`,
  };
  const place = { home, baseUrl: COORDINATOR_URL, readyPath: '/health/ready' };
  const coordinator = new ServiceProcess({ app: 'coordinator', label: 'coordinator', env, ...place });
  return { isIdempotent, database, provider, balancer, coordinator, order, payments, runsOf };
}

export async function withPaymentStack<T>(variant: Variant, work: (stack: PaymentStack) => Promise<T>): Promise<T> {
  const home = mkdtempSync(join(tmpdir(), 'assent-external-'));
  process.once('exit', () => rmSync(home, { recursive: true, force: true }));
  const database = await Mariadb.start();
  const stack = await assemble(home, database, variant);
  const { provider, balancer, coordinator, order, payments } = stack;
  try {
    for (const owner of ['coordinator', 'payment']) await queryOnce(database.url, `CREATE DATABASE shop_${owner}`);
    await Promise.all([provider.open(), coordinator.start()]);
    // The first instance creates the tables.
    await Promise.all([order.start(), payments[0]!.start()]);
    await payments[1]!.start();
    return await work(stack);
  } finally {
    await Promise.all([coordinator, order, ...payments].map((one) => one.killHard()));
    provider.close();
    await balancer.close();
    await database.stop();
  }
}

/** Returns the transaction once it has ended or waits for an operator, and otherwise `null`. */
export async function settledView({ coordinator }: PaymentStack, gid: string): Promise<TransactionView | null> {
  const response = await fetch(`${coordinator.baseUrl}/v1/transactions/${gid}`);
  const body = (await response.json()) as TransactionView & { readonly createdAt: string };
  if (!response.ok) return null;
  // The REST API shows times as text.
  const view = { ...body, createdAtMs: Date.parse(body.createdAt) };
  const isParked = view.branches.some(({ attention }) => attention === 'parked');
  return isParked || view.status === 'committed' || view.status === 'aborted' ? view : null;
}
