/** Two instances of the order service, two coordinators, the inventory and the payment service, and a broker that records events. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { coordinatorVariables, type Variables } from '../../../support/app-process.js';
import { freePort } from '../../../support/ports.js';
import { connectTo, queryOnce, type Row } from '../../../support/sql-connection.js';
import { Balancer, ServiceProcess } from '../stack/index.js';
import type { DatabaseServer } from './servers.js';
import { MOMENTS, type Moment, Tripwires } from './tripwires.js';

const SIGNING_KEY = `whsec_${randomBytes(32).toString('base64')}`;
const SIDES = [0, 1];
const TABLES = {
  order: [
    'placed_order (number SERIAL PRIMARY KEY, id VARCHAR(40) NOT NULL, request VARCHAR(40) NOT NULL)',
    'order_row (id VARCHAR(40) PRIMARY KEY, status VARCHAR(10) NOT NULL, reason VARCHAR(200), request VARCHAR(40))',
    'cart (id VARCHAR(40) PRIMARY KEY)',
    'opened_run (gid VARCHAR(64) PRIMARY KEY)',
  ],
  inventory: ['stock (sku VARCHAR(40) PRIMARY KEY, available INT NOT NULL, reserved INT NOT NULL)'],
  payment: ['wallet (account VARCHAR(40) PRIMARY KEY, balance INT NOT NULL, frozen INT NOT NULL)'],
};

export type Service = keyof typeof TABLES;
export type Owner = Service | 'coordinator';

/** Whether the order's row is first stored by `commitWith`, or as pending by a branch. */
export type Checkout = 'placed-row' | 'pending-row';

/** A service's main file in the build, and the variables that only this program needs. */
export interface Program {
  readonly entry: string;
  readonly variables?: Variables;
}

interface PublishedEvent {
  readonly topic: string;
  /** The id of the order. */
  readonly key: string;
  /** Only a checkout with a pending row names its run. */
  readonly gid: string | undefined;
}

const urlOf = (port: number) => `http://127.0.0.1:${port}`;

export class OwnWritesStack {
  readonly processes: Record<Owner, ServiceProcess[]> = { coordinator: [], order: [], inventory: [], payment: [] };
  readonly tripwires = new Tripwires();
  /** The moments that the tripwires can see. */
  readonly moments: readonly Moment[] = MOMENTS;
  /** The published events by their ids. An event that is sent again keeps its id. */
  readonly events = new Map<string, PublishedEvent>();
  private readonly home = mkdtempSync(join(tmpdir(), 'assent-own-writes-'));
  private readonly broker = createServer((request, response) => {
    void this.receive(request).then(
      () => response.end(),
      () => response.destroy(),
    );
  });
  private balancer: Balancer | undefined;

  constructor(
    readonly server: DatabaseServer,
    readonly checkout: Checkout,
  ) {
    process.once('exit', () => rmSync(this.home, { recursive: true, force: true }));
  }

  /** Creates the databases, and starts every process. */
  async start(): Promise<void> {
    for (const owner of Object.keys(this.processes)) await queryOnce(this.server.urlOf(0), `CREATE DATABASE shop_${owner}`);
    for (const [service, tables] of Object.entries(TABLES)) {
      for (const table of tables) await this.query(service as Service, `CREATE TABLE ${table}`);
    }
    await once(this.broker.listen(0, '127.0.0.1'), 'listening');
    const nodePorts = [await freePort(), await freePort()];
    await this.addService('inventory', { DATABASE_URL: this.databaseOf('inventory', 0) });
    await this.addService('payment', { DATABASE_URL: this.databaseOf('payment', 1) });
    for (const side of SIDES) await this.addInstance(side, nodePorts);
    this.balancer = await Balancer.open(0);
    this.balancer.spreadOver(this.processes.order.map(({ port }) => port));
    for (const side of SIDES) this.addNode(side, nodePorts[side]!, this.balancer.url);
    // Two instances must not create their tables at the same time.
    for (const side of SIDES) await Promise.all(Object.values(this.processes).flatMap((pair) => pair[side]?.start() ?? []));
  }

  async query(owner: Owner, sql: string, values: readonly unknown[] = []): Promise<Row[]> {
    const url = this.databaseOf(owner, 0);
    const connection = await connectTo(url.startsWith('postgres') && owner !== 'coordinator' ? `${url}?schema=public` : url);
    try {
      if (this.server.catchUp !== undefined) await connection.query(this.server.catchUp);
      return (await connection.query(sql, values))[0];
    } finally {
      connection.close();
    }
  }

  async addStock(sku: string, available: number): Promise<void> {
    await this.query('inventory', 'INSERT INTO stock VALUES (?, ?, 0)', [sku, available]);
  }

  stock(): Promise<Row[]> {
    return this.query('inventory', 'SELECT sku AS name, available AS free, reserved AS held FROM stock');
  }

  placedOrders(): Promise<Row[]> {
    const placed = this.checkout === 'pending-row' ? "order_row WHERE status = 'placed'" : 'placed_order';
    return this.query('order', `SELECT id, request FROM ${placed}`);
  }

  async stop(): Promise<void> {
    await Promise.all(Object.values(this.processes).flatMap((pair) => pair.map((one) => one.killHard())));
    this.tripwires.close();
    this.broker.close();
    await this.balancer?.close();
    await this.server.stop();
  }

  protected programOf(_service: Service): Program {
    return { entry: 'test/faults/src/own-writes/main.js' };
  }

  private async receive(request: IncomingMessage): Promise<void> {
    const { id, key, payload } = (await json(request)) as { id: string; key: string; payload: { gid?: string } };
    this.events.set(id, { topic: request.url!.slice(1), key, gid: payload.gid });
  }

  private databaseOf(owner: Owner, side: number): string {
    return new URL(`/shop_${owner}`, this.server.urlOf(side)).href;
  }

  private async addInstance(instance: number, nodePorts: readonly number[]): Promise<void> {
    const { tripwires } = this;
    const nodes = [instance, 1 - instance].map((node) => tripwires.before(urlOf(nodePorts[node]!), 'coordinator', { instance, node }));
    await this.addService('order', {
      COORDINATOR_URLS: (await Promise.all(nodes)).join(),
      DATABASE_URL: await tripwires.before(this.databaseOf('order', instance), 'database', { instance, node: instance }),
    });
  }

  private async addService(service: Service, addresses: Variables): Promise<void> {
    const port = await freePort();
    const BROKER_URL = urlOf((this.broker.address() as AddressInfo).port);
    const { entry, variables } = this.programOf(service);
    const env = { SERVICE: service, CHECKOUT: this.checkout, PORT: String(port), SIGNING_KEY, BROKER_URL, ...addresses, ...variables };
    const place = { home: this.home, entry, baseUrl: urlOf(port), readyPath: '/ready' };
    this.processes[service].push(new ServiceProcess({ app: service, label: `${service}-${port}`, env, ...place }));
  }

  private addNode(side: number, port: number, order: string): void {
    const { home, processes } = this;
    const name = `node-${side + 1}`;
    const participants = { order, inventory: processes.inventory[0]!.baseUrl, payment: processes.payment[0]!.baseUrl };
    const keys = Object.keys(participants).map((participant) => `${participant}=${SIGNING_KEY}`);
    const variables = coordinatorVariables({ name, port, databaseUrl: this.databaseOf('coordinator', side), home, participants });
    const env = { ...variables, ASSENT_PARTICIPANT_KEYS: keys.join(), ASSENT_LOG_LEVEL: 'warn', ...this.server.variables };
    const place = { home, baseUrl: urlOf(port), readyPath: '/health/ready' };
    processes.coordinator.push(new ServiceProcess({ app: 'coordinator', label: name, env, ...place }));
  }
}
