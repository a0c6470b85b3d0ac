/** The services of examples/brokers, or their twins on Nest, as processes on one database. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type Broker, clientEnvironment, runClient } from './brokers.js';
import { freePort } from './ports.js';
import { queryOnce } from './sql-connection.js';
import { until } from './until.js';

/** `careless` is a consumer of RabbitMQ that does not follow the recipe, and `hasty` is one that also returns messages quickly. */
export type Style = 'plain' | 'nest' | 'careless' | 'hasty';
type Role = 'accounts' | 'statements';

export const OPERATOR_KEY = 'the-key-of-the-operators';
const WITHIN_MS = 240_000;
/** RabbitMQ refuses the recipes' declaration of a queue that was created with other settings. */
const RECIPE_QUEUE = { 'x-queue-type': 'quorum', 'x-single-active-consumer': true, 'x-delivery-limit': 1_000_000_000 };

export class BankService {
  /** The end of its output. */
  log = '';
  private child: ChildProcess | null = null;
  private ended: Promise<unknown> = Promise.resolve();

  constructor(
    readonly role: Role,
    private readonly env: NodeJS.ProcessEnv,
  ) {}

  get isRunning(): boolean {
    return this.child?.exitCode === null && this.child.signalCode === null;
  }

  get url(): string {
    return `http://127.0.0.1:${this.env.PORT}`;
  }

  start(style: Style): void {
    const files = {
      plain: `examples/brokers/${this.role}.mjs`,
      nest: 'test/brokers/nest-services.ts',
      careless: 'test/brokers/careless.mjs',
      hasty: 'test/brokers/careless.mjs',
    };
    const child = spawn(process.execPath, [files[style], this.role, style], { env: this.env });
    for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (this.log = `${this.log}${text}`.slice(-3_000)));
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    this.child = child;
    this.ended = once(child, 'close').then(() => process.off('exit', kill));
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.child?.kill(signal);
    await this.ended;
  }

  /** Posts if there is a body. The status is 0 if the service is down. */
  async request(path: string, body?: object): Promise<{ readonly status: number; readonly text: string }> {
    const headers = { authorization: `Bearer ${OPERATOR_KEY}`, 'content-type': 'application/json' };
    const options = { method: body === undefined ? 'GET' : 'POST', headers, body: JSON.stringify(body) };
    return fetch(this.url + path, options)
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => ({ status: 0, text: '' }));
  }
}

export class BrokerBank {
  readonly services: BankService[] = [];

  constructor(
    private readonly broker: Pick<Broker, 'url'>,
    private readonly databaseUrl: string,
    readonly topic: string,
    /** The settings of the topic or queue. */
    private readonly settings: object = broker.url.startsWith('amqp') ? RECIPE_QUEUE : {},
  ) {}

  /** Creates the tables, and the topic or queue with these messages in it. */
  async prepare(...messages: readonly string[]): Promise<void> {
    for (const file of ['examples/node/assent.sql', 'examples/brokers/schema.sql']) await this.query(readFileSync(file, 'utf8'));
    await runClient(this.broker, 'prepare.mjs', this.topic, JSON.stringify(this.settings), ...messages);
  }

  async add(role: Role, style: Style, databaseUrl = this.databaseUrl): Promise<BankService> {
    const settings = { DATABASE_URL: databaseUrl, TOPIC: this.topic, PORT: String(await freePort()), OPERATOR_KEY };
    const service = new BankService(role, clientEnvironment(this.broker, settings));
    this.services.push(service);
    service.start(style);
    await this.until(`${role} listens`, async () => {
      if (!service.isRunning) throw new Error(`${role} has ended: ${service.log}`);
      return (await service.request('/assent/outbox')).status !== 0;
    });
    return service;
  }

  query(sql: string) {
    return queryOnce(`${this.databaseUrl}?schema=public`, sql);
  }

  async count(rows: string): Promise<number> {
    return Number((await this.query(`SELECT COUNT(*) AS n FROM ${rows}`))[0]?.n);
  }

  /** The accounts whose lines are not exactly their committed entries, in order. */
  async wrongAccounts(): Promise<readonly string[]> {
    const rows = await this.query(`SELECT COALESCE(id, account) AS id FROM account
      FULL JOIN (SELECT account, array_agg(entry ORDER BY line) AS seen, SUM(amount) AS total FROM statement_line GROUP BY account) s ON s.account = id
      WHERE seen IS DISTINCT FROM ARRAY(SELECT generate_series(1, entries)) OR total IS DISTINCT FROM balance ORDER BY 1`);
    return rows.map(({ id }) => String(id));
  }

  until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const details = () => this.services.map(({ log }) => log).join('\n---\n');
    return until(what, condition, { everyMs: 200, withinMs: WITHIN_MS, details });
  }

  async close(): Promise<void> {
    await Promise.all(this.services.map((service) => service.kill()));
  }
}
