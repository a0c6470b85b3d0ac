/** Runs the two applications of the project `nest-10` with a coordinator, as separate processes. */
import { randomBytes } from 'node:crypto';
import { request } from 'undici';
import { LaunchedProcess } from '../../../libs/runtime/src/processes/index.js';
import { queryOnce } from '../../support/sql-connection.js';

export type Service = 'orders' | 'inventory';

export interface Order {
  readonly id: string;
  readonly customer: string;
  readonly sku: string;
  readonly units: number;
  readonly isGift?: boolean;
}

const newKey = () => `whsec_${randomBytes(32).toString('base64')}`;

export class ExistingShop {
  private readonly keys = { orders: newKey(), inventory: newKey() };
  private readonly ports: Readonly<Record<Service | 'coordinator' | 'tcp', number>>;
  private readonly processes = new Map<string, LaunchedProcess>();

  /** The shop needs four ports in a row. */
  constructor(
    private readonly folder: string,
    firstPort: number,
    readonly databaseUrls: Readonly<Record<Service, string>>,
  ) {
    this.ports = { orders: firstPort, coordinator: firstPort + 1, inventory: firstPort + 2, tcp: firstPort + 3 };
  }

  startCoordinator(): Promise<void> {
    const coordinator = this.launch('coordinator', ['node_modules/.bin/assent', 'start'], {
      ASSENT_AUTH: 'off',
      ASSENT_HTTP_PORT: String(this.ports.coordinator),
      ASSENT_DATABASE_URL: 'sqlite:coordinator.sqlite',
      ASSENT_PARTICIPANTS: `orders=${this.urlOf('orders')},inventory=${this.urlOf('inventory')}`,
      ASSENT_PARTICIPANT_KEYS: `orders=${this.keys.orders},inventory=${this.keys.inventory}`,
    });
    return coordinator.untilOk(`${this.urlOf('coordinator')}/health/ready`);
  }

  async start(service: Service, adapter = 'Express'): Promise<void> {
    const started = this.launch(service, [`dist/apps/${service}/main.js`], {
      ADAPTER: adapter,
      ASSENT_URL: this.urlOf('coordinator'),
      DATABASE_URL: this.databaseUrls[service],
      INVENTORY_TCP_PORT: String(this.ports.tcp),
      PORT: String(this.ports[service]),
      SIGNING_KEY: this.keys[service],
    });
    await started.until(async () => (await request(this.urlOf(service), { method: 'HEAD', reset: true })).statusCode === 404);
  }

  async stop(service: Service, signal: NodeJS.Signals): Promise<void> {
    await this.processes.get(service)?.kill(signal);
  }

  async close(): Promise<void> {
    await Promise.all([...this.processes.values()].map((running) => running.kill()));
  }

  /** Returns `committed` or the code of the rejection, or `null` if the customer has to ask again. */
  async place(order: Order): Promise<string | null> {
    const sent = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(order), reset: true };
    try {
      const { body } = await request(`${this.urlOf('orders')}/orders`, sent);
      const { status, code } = (await body.json()) as { status: string; code?: string };
      return status === 'committed' || status === 'aborted' ? (code ?? status) : null;
    } catch {
      return null;
    }
  }

  /** Runs a statement, and returns the first column of its rows. */
  async query(service: Service, sql: string): Promise<unknown[]> {
    const rows = await queryOnce(this.databaseUrls[service], sql);
    return Array.from(rows, (row) => Object.values(row)[0]);
  }

  private urlOf(name: Service | 'coordinator'): string {
    return `http://127.0.0.1:${this.ports[name]}`;
  }

  private launch(name: string, args: readonly string[], env: NodeJS.ProcessEnv): LaunchedProcess {
    const launched = new LaunchedProcess(process.execPath, args, { name, cwd: this.folder, env: { ...process.env, ...env } });
    this.processes.set(name, launched);
    return launched;
  }
}
