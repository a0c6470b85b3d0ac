/** Runs the order service with a coordinator whose answers the tests write. */
import { createService } from '@assent/service';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { type TemporaryDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { ScriptedCoordinator } from '../../../../test/support/coordinator/scripted-coordinator.js';
import { until } from '../../../../test/support/until.js';
import type { OrderOptions } from '../../src/configuration.js';
import { orderWith } from '../../src/order.module.js';
import { BegunTransactions } from '../../src/order-transactions.js';
import { keepRows } from './kept-rows.js';

export const orderKey = `whsec_${Buffer.from('a key of thirty-two random bytes').toString('base64')}`;

/** The state 0 of a message: the service has not sent it yet. */
const unsentMessages = 'SELECT id FROM outbox_message WHERE state = 0';

export class RunningOrders {
  readonly coordinator = new ScriptedCoordinator();
  baseUrl = '';
  private coordinatorUrl = '';
  private database: TemporaryDatabase | null = null;
  private running: NestFastifyApplication | null = null;
  /** `null` if a test has stopped the service, so that the next one needs a new one. */
  private restoreRows: (() => Promise<void>) | null = null;

  constructor(
    private readonly openDatabase: () => Promise<TemporaryDatabase>,
    private readonly options: () => Partial<OrderOptions>,
  ) {}

  get app(): NestFastifyApplication {
    if (this.running === null) throw new Error('the order service does not run');
    return this.running;
  }

  get databaseUrl(): string {
    if (this.database === null) throw new Error('the order service has no database');
    return this.database.url;
  }

  /** Starts the service after `stop`, on the same database. */
  async start(options: Partial<OrderOptions> = {}): Promise<void> {
    const { databaseUrl, coordinatorUrl } = this;
    const common = { databaseUrl, key: orderKey, mode: 'development' as const, coordinatorUrl, waitMs: 0, readOutcomesMs: 3_600_000 };
    this.running = await createService(orderWith({ ...common, ...this.options(), ...options }), null);
    await this.running.listen(0, '127.0.0.1');
    this.baseUrl = await this.running.getUrl();
  }

  async stop(): Promise<void> {
    this.restoreRows = null;
    await this.running?.close();
    this.running = null;
  }

  /** Before each test. */
  async prepare(): Promise<void> {
    if (this.coordinatorUrl === '') this.coordinatorUrl = await this.coordinator.start();
    this.coordinator.asked.length = 0;
    this.coordinator.willAnswerFromNowOn({ status: 500, body: { code: 'script_ended' } });
    if (this.restoreRows !== null) return;
    this.database = await this.openDatabase();
    await this.start();
    this.restoreRows = await keepRows(this.app.get(DataSource));
  }

  /** After each test. A service that could still send something for this test is not used again. */
  async clean(): Promise<void> {
    if (this.restoreRows !== null && (await this.hasSentAll())) await this.restoreRows();
    else await this.end();
  }

  async end(): Promise<void> {
    await this.stop();
    await this.database?.drop();
    this.database = null;
  }

  private async hasSentAll(): Promise<boolean> {
    const source = this.app.get(DataSource);
    // Their transactions are sent until they are decided.
    if ((await source.query<object[]>("SELECT id FROM customer_order WHERE status = 'placed'")).length > 0) return false;
    await this.app.get(BegunTransactions).mark();
    await until('the outbox is empty', async () => (await source.query<object[]>(unsentMessages)).length === 0);
    return true;
  }
}

/** The service for the tests of a suite, each of which finds an empty database and a coordinator without a script. `options`: of the service. */
export function runningOrders(
  openDatabase: () => Promise<TemporaryDatabase>,
  options: () => Partial<OrderOptions> = () => ({}),
): RunningOrders {
  const orders = new RunningOrders(openDatabase, options);
  beforeEach(() => orders.prepare());
  afterEach(() => orders.clean());
  afterAll(async () => {
    await orders.end();
    await orders.coordinator.stop();
  });
  return orders;
}
