/**
 * The whole shop as real processes on one database server (or on SQLite files), each with a database of its own, the coordinator behind a
 * proxy of which scenarios can lose acknowledgements, and, where a scenario asks for it, the participants behind proxies that misbehave.
 * With `--server postgres`, the coordinator has a PostgreSQL server to itself.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import mysql from 'mysql2/promise';
import { isMysql, isPostgres } from '../../../support/chosen-server.js';
import type { MariadbOptions } from '../../../support/mariadb.js';
import { type NatsServer, startNats } from '../../../support/nats.js';
import { freePort } from '../../../support/ports.js';
import { seededRandom } from '../../../support/random.js';
import { queryOnce } from '../../../support/sql-connection.js';
import { startTcpProxy, type TcpProxy } from '../../../support/tcp-proxy.js';
import { Balancer } from './balancer.js';
import { BranchProxy } from './branch-proxy.js';
import { Gateway } from './gateway.js';
import { Mariadb } from './mariadb.js';
import type { NetworkNamespace } from './network-namespace.js';
import { type CoordinatorPostgresOptions, Postgres } from './postgres.js';
import {
  type Addresses,
  coordinatorEnvironment,
  type Differences,
  type ParticipantName,
  participantEnvironment,
  participantNames,
  type ServiceName,
} from './processes.js';
import { ServiceProcess } from './service-process.js';
import { readSqlite } from './sqlite-reader.js';

export type Dialect = 'mariadb' | 'sqlite';

export interface StackOptions extends Differences {
  readonly dialect: Dialect;
  /** Puts a `BranchProxy` before each participant. */
  readonly hasBranchProxies?: boolean;
  readonly mariadb?: MariadbOptions;
  /** Puts the coordinator on PostgreSQL, whichever server was chosen. */
  readonly postgres?: CoordinatorPostgresOptions;
  /** Runs a NATS server, so that the inventory publishes its sales and the order service counts them. */
  readonly hasNats?: boolean;
  /** Where the first coordinator lives; everything else stays on this machine. */
  readonly namespace?: NetworkNamespace;
  /** The `dist` from which the first coordinator and the services start. By default, this build runs. */
  readonly build?: string;
}

/** What customers and the audit see of a shop. */
export interface ShopFront {
  /** Whether orders can be placed by XA. */
  readonly hasXa: boolean;
  /** Whether orders can be placed with the mode `rpc`, whose transaction begins before the order is stored. */
  readonly hasRpc?: boolean;
  readonly order: { readonly baseUrl: string };
  readonly inventory: { readonly baseUrl: string };
  readonly payment: { readonly baseUrl: string };
  /** Runs a query on the database of a service, past all proxies. */
  read(service: ServiceName, sql: string, values?: readonly string[]): Promise<readonly Record<string, unknown>[]>;
}

/** A coordinator that can be cut off by itself. */
export interface IndependentNode {
  readonly process: ServiceProcess;
  /** Between this node and its database. */
  readonly database: TcpProxy;
  /** Between this node and the participants. */
  readonly branches: BranchProxies;
}

export type BranchProxies = Readonly<Record<ParticipantName, BranchProxy>>;

/** What surrounds the processes; `null` where a scenario goes without. */
interface Parts {
  readonly balancer: Balancer;
  readonly server: Mariadb | null;
  readonly postgres: Postgres | null;
  readonly nats: NatsServer | null;
  readonly databaseProxy: TcpProxy | null;
  readonly branchProxies: BranchProxies | null;
  readonly gateway: Gateway | null;
}

const loopback = '127.0.0.1';
/** A reader must not wait for a server that is stopped. */
const readWithinMs = 5_000;

export class ShopStack implements ShopFront {
  /** Further coordinators on the same database, by the node name. */
  private readonly others: ServiceProcess[] = [];
  private readonly closeWithOthers: { close(): Promise<void> }[] = [];
  private readonly removeHome = () => rmSync(this.home, { recursive: true, force: true });

  private constructor(
    private readonly options: StackOptions,
    private readonly addresses: Addresses,
    private readonly parts: Parts,
    private readonly processes: Readonly<Record<ServiceName, ServiceProcess>>,
  ) {
    process.once('exit', this.removeHome);
  }

  static async start(options: StackOptions): Promise<ShopStack> {
    const home = mkdtempSync(join(tmpdir(), 'assent-faults-'));
    const { namespace } = options;
    const host = namespace?.hostAddress ?? loopback;
    const server = options.dialect === 'mariadb' ? await Mariadb.start(options.mariadb) : null;
    const postgres = server !== null && (isPostgres || options.postgres !== undefined) ? await Postgres.start(options.postgres) : null;
    const database = postgres ?? server;
    const databaseProxy = database === null ? null : await startTcpProxy(database.port, { host, port: 0 });
    if (server !== null) await createDatabases(server.url);
    const nats = options.hasNats === true || options.branchesOver === 'nats' ? await startNats() : null;
    const free = await Promise.all(services.map(() => freePort()));
    const ports = recordOf(services, (_, index) => free[index]!);
    const branchProxies = options.hasBranchProxies === true ? await proxiesBefore(ports, host) : null;
    const participants = participantsOf(ports, options.branchesOver ?? branchProxies);
    const databases = databasesOf(home, server, database?.coordinatorUrl(`${host}:${databaseProxy?.port}`));
    const balancer = await Balancer.open(ports.coordinator);
    const addresses = { home, ports, databases, coordinatorUrl: balancer.url, participants, natsUrl: nats?.url };
    const gateway = namespace === undefined ? null : await Gateway.open(namespace, ports.coordinator);
    const parts = { balancer, server, postgres, nats, databaseProxy, branchProxies, gateway };
    const stack = new ShopStack(options, addresses, parts, processesOf(addresses, options));
    try {
      // It writes the keys for which the others wait, though not for long.
      await stack.coordinator.start();
      await Promise.all(participantNames.map((name) => stack.processes[name].start()));
    } catch (error) {
      await stack.stop();
      throw error;
    }
    return stack;
  }

  get home(): string {
    return this.addresses.home;
  }

  get coordinator(): ServiceProcess {
    return this.processes.coordinator;
  }

  get order(): ServiceProcess {
    return this.processes.order;
  }

  get inventory(): ServiceProcess {
    return this.processes.inventory;
  }

  get payment(): ServiceProcess {
    return this.processes.payment;
  }

  get shipping(): ServiceProcess {
    return this.processes.shipping;
  }

  get hasXa(): boolean {
    return this.parts.server !== null && isMysql;
  }

  get hasRpc(): boolean {
    return this.options.hasRpc === true;
  }

  /** The server of the services. */
  get mariadb(): Mariadb {
    return present(this.parts.server, 'MariaDB');
  }

  get postgres(): Postgres {
    return present(this.parts.postgres, 'PostgreSQL');
  }

  /** The server of the coordinator. */
  get database(): Mariadb | Postgres {
    return this.parts.postgres ?? this.mariadb;
  }

  /** Between the first coordinator and its database. */
  get proxy(): TcpProxy {
    return present(this.parts.databaseProxy, 'proxy before the database');
  }

  get branches(): BranchProxies {
    return present(this.parts.branchProxies, 'proxy before the participants');
  }

  get nats(): NatsServer {
    return present(this.parts.nats, 'NATS server');
  }

  /** Counts of all calls, or `null` if they are not counted. */
  get duplicatesAbsorbed(): number | null {
    if (this.parts.branchProxies === null) return null;
    return Object.values(this.parts.branchProxies).reduce((sum, { traffic }) => sum + traffic.duplicates, 0);
  }

  /** A further coordinator on the same database, past the proxy before it, not started yet. Orders go to the first one, unless `spreadOrders` is called. */
  addCoordinator(nodeName: string, build?: string): Promise<ServiceProcess> {
    return this.addNode(nodeName, { ASSENT_DATABASE_URL: this.database.coordinatorUrl() }, build);
  }

  /** A further coordinator with proxies of its own before the database and the participants, not started yet. */
  async addIndependentNode(nodeName: string): Promise<IndependentNode> {
    const database = await startTcpProxy(this.database.port);
    const branches = await proxiesBefore(this.addresses.ports, loopback);
    this.closeWithOthers.push(database, ...Object.values(branches));
    const environment = {
      ASSENT_DATABASE_URL: this.database.coordinatorUrl(`${loopback}:${database.port}`),
      ASSENT_PARTICIPANTS: participantsOf(this.addresses.ports, branches),
    };
    return { process: await this.addNode(nodeName, environment), database, branches };
  }

  /** From now on orders go to all coordinators in turn. */
  spreadOrders(): void {
    this.parts.balancer.spreadOver([this.coordinator, ...this.others].map(({ port }) => port));
    this.parts.balancer.cutAll();
  }

  /** Stops the further coordinators in order: what they drove rests, for the first one to take. */
  async removeOthers(): Promise<void> {
    this.parts.balancer.spreadOver([this.coordinator.port]);
    await Promise.all(this.others.splice(0).map((other) => other.stop()));
    await Promise.all(this.closeWithOthers.splice(0).map((part) => part.close()));
  }

  private async addNode(nodeName: string, differing: Readonly<Record<string, string>>, build?: string): Promise<ServiceProcess> {
    const port = await freePort();
    const { addresses, options } = this;
    const env = {
      ...coordinatorEnvironment(addresses, options),
      ASSENT_HTTP_PORT: String(port),
      ASSENT_NODE_NAME: nodeName,
      ...differing,
    };
    const names = { app: 'coordinator', label: nodeName, home: this.home, readyPath: '/health/ready' } as const;
    const other = new ServiceProcess({ ...names, env, baseUrl: urlOf(port), build });
    this.others.push(other);
    return other;
  }

  async read(service: ServiceName, sql: string, values: readonly string[] = []): Promise<readonly Record<string, unknown>[]> {
    if (this.parts.server === null) return readSqlite(`${this.home}/${service}.sqlite`, sql, values);
    if (service === 'coordinator' && this.parts.postgres !== null) return queryOnce(this.postgres.primaryUrl, sql, values, readWithinMs);
    const uri = `${this.parts.server.url}/${databaseName(service)}`;
    const connection = await mysql.createConnection({ uri, connectTimeout: readWithinMs });
    // A driver that has lost its server says so twice: to the query, and to whoever listens here.
    connection.on('error', () => undefined);
    try {
      const [rows] = await connection.query({ sql, values: [...values], timeout: readWithinMs });
      return rows as Record<string, unknown>[];
    } finally {
      connection.destroy();
    }
  }

  /** For transactions that are not decided, while no coordinator runs: it becomes so much later at once, without anybody waiting for it. */
  async letTimePass(ms: number): Promise<void> {
    await this.read('coordinator', `UPDATE global_transaction SET created_at = created_at - ${ms} WHERE status = 'active'`);
  }

  /** Ends everything at once and removes its data. */
  async stop(): Promise<void> {
    await Promise.all([...this.others, ...Object.values(this.processes)].map((one) => one.killHard()));
    await this.parts.gateway?.close();
    const { balancer, branchProxies, databaseProxy, nats, server, postgres } = this.parts;
    const own = [balancer, ...Object.values(branchProxies ?? {}), databaseProxy];
    await Promise.all([...own, ...this.closeWithOthers].map(async (part) => part?.close()));
    await nats?.stop();
    await server?.stop();
    await postgres?.stop();
    process.removeListener('exit', this.removeHome);
    this.removeHome();
  }
}

function present<T>(part: T | null, name: string): T {
  if (part === null) throw new Error(`this stack has no ${name}`);
  return part;
}

function urlOf(port: number): string {
  return `http://${loopback}:${port}`;
}

/** The database of a service on the server. */
export function databaseName(service: ServiceName): string {
  return service === 'coordinator' ? 'assent' : `assent_${service}`;
}

const services = ['coordinator', ...participantNames] as const;

function recordOf<Name extends string, T>(names: readonly Name[], make: (name: Name, index: number) => T): Readonly<Record<Name, T>> {
  return Object.fromEntries(names.map((name, index) => [name, make(name, index)])) as Record<Name, T>;
}

export async function createDatabases(url: string): Promise<void> {
  const connection = await mysql.createConnection({ uri: url });
  for (const service of services) await connection.query(`CREATE DATABASE ${databaseName(service)} CHARACTER SET utf8mb4`);
  await connection.end();
}

/** `via`: what is before them. */
function participantsOf(ports: Addresses['ports'], via: BranchProxies | 'nats' | null): string {
  return participantNames.map((name) => `${name}=${via === 'nats' ? 'nats:' : (via?.[name].url ?? urlOf(ports[name]))}`).join(',');
}

async function proxiesBefore(ports: Addresses['ports'], host: string): Promise<BranchProxies> {
  const proxies = await Promise.all(
    participantNames.map((name, index) => BranchProxy.start(urlOf(ports[name]), host, seededRandom(21 + index))),
  );
  return recordOf(participantNames, (_, index) => proxies[index]!);
}

function databasesOf(home: string, server: Mariadb | null, coordinatorUrl: string | undefined): Addresses['databases'] {
  return recordOf(services, (service) => {
    if (server === null) return `sqlite:${join(home, `${service}.sqlite`)}`;
    if (service === 'coordinator' && coordinatorUrl !== undefined) return coordinatorUrl;
    return `${server.url}/${databaseName(service)}`;
  });
}

function processesOf(addresses: Addresses, options: StackOptions): Readonly<Record<ServiceName, ServiceProcess>> {
  const { home, ports } = addresses;
  return recordOf(services, (app) => {
    const common = { app, label: app, home, baseUrl: urlOf(ports[app]), build: options.build };
    if (app !== 'coordinator')
      return new ServiceProcess({ ...common, env: participantEnvironment(app, addresses, options), readyPath: '/health' });
    const commandPrefix = options.namespace?.commandPrefix ?? [];
    return new ServiceProcess({ ...common, env: coordinatorEnvironment(addresses, options), readyPath: '/health/ready', commandPrefix });
  });
}
