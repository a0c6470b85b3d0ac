/** One side of a comparison: three services, their coordinator nodes and four databases, which can be rearranged between measurements. */
import type { Pool } from 'undici';
import { isMysql } from '../../../support/chosen-server.js';
import { freePort } from '../../../support/ports.js';
import { cpuUs, residentMb, serverStatus } from '../gauges.js';
import type { Database, Ground } from '../ground.js';
import { type Asked, startAsked } from '../processes.js';
import { apiKeyOf } from '../production.js';
import { Books } from './books.js';
import { type Order, type Role, roles } from './business.js';
import { loopback, type Network } from './network.js';
import { type CoordinatorNode, nodeCommand, type Product, signingKeyOf } from './products.js';
import type { Setup } from './setup.js';

/** Unlike `Com_commit`, this counter includes single statements that commit by themselves, as those of dtm do. */
const WRITING_COMMITS = 'trx_rw_commits';

export const costUnits = { requests: 'count', statements: 'count', commits: 'count', node_cpu_us: 'us', services_cpu_us: 'us' } as const;
/** Only MariaDB and MySQL count statements and commits. */
export type Costs = Readonly<Partial<Record<keyof typeof costUnits, number>>>;

/** The number of nodes, and the one that the inventory service uses. The other two services always use the first. */
const layouts = {
  one_node: { nodes: 1, ofInventory: 0 },
  two_nodes: { nodes: 2, ofInventory: 1 },
  one_of_two_nodes: { nodes: 2, ofInventory: 0 },
};
export type Layout = keyof typeof layouts;

type ByRole<Value> = Readonly<Record<Role, Value>>;

interface Service {
  readonly program: Asked;
  readonly port: number;
  readonly endpointPort: number;
  readonly url: string;
  readonly pool: Pool;
}

async function byRole<Value>(create: (role: Role) => Promise<Value>): Promise<ByRole<Value>> {
  return { order: await create('order'), inventory: await create('inventory'), payment: await create('payment') };
}

export async function startAll<Name extends string>(ground: Ground, products: Record<Name, Product>): Promise<Record<Name, OrderSystem>> {
  for (const { dbms } of Object.values<Product>(products)) await (dbms === 'postgres' ? ground.postgres() : ground.mariadb());
  const starts = Object.entries<Product>(products).map(async ([name, product]) => [name, await OrderSystem.start(ground, product)]);
  // If one fails, the others must not start processes after the scenario has ended.
  await Promise.allSettled(starts);
  return Object.fromEntries(await Promise.all(starts)) as Record<Name, OrderSystem>;
}

async function prepareMysql({ connection }: Database): Promise<void> {
  const [[log]] = await connection.query('SELECT @@log_bin AND @@sync_binlog = 1 AS flushed');
  if (isMysql && Number(log?.flushed) !== 1) throw new Error('MySQL does not flush a binary log, as it would in production');
  await connection.query(`SET GLOBAL innodb_monitor_enable = '${WRITING_COMMITS}'`);
}

async function countsOfMysql({ connection }: Database): Promise<Costs> {
  const [[commits]] = await connection.query('SELECT `count` AS n FROM information_schema.innodb_metrics WHERE name = ?', [
    WRITING_COMMITS,
  ]);
  return { statements: await serverStatus(connection, 'Questions'), commits: Number(commits?.n) };
}

export class OrderSystem {
  readonly books: Books;
  private readonly nodes: CoordinatorNode[] = [];
  private network: Network | undefined;

  private constructor(
    private readonly product: Product,
    private readonly services: ByRole<Service>,
    private readonly databases: ByRole<Database>,
    private readonly storeUrl: string,
  ) {
    this.books = new Books(databases);
  }

  /** Starts with one node on loopback. */
  static async start(ground: Ground, product: Product): Promise<OrderSystem> {
    const createDatabase = () => (product.dbms === 'postgres' ? ground.postgresDatabase() : ground.mariadbDatabase());
    const store = await (product.server === 'own' ? ground.databaseOnOwnServer() : createDatabase());
    if (product.dbms !== 'postgres') await prepareMysql(store);
    await product.createTables?.(store.url);
    const databases = await byRole(createDatabase);
    // The connections would otherwise look in the schema of a coordinator.
    if (product.dbms === 'postgres') await byRole((role) => databases[role].connection.query('SET search_path = public'));
    const startProcess = async () => ground.started(await startAsked('order/service', [product.library], product.build, nodeCommand()));
    const programs = await Promise.all(roles.map(startProcess));
    const services = await byRole(async (role) => {
      const program = programs[roles.indexOf(role)]!;
      const port = await freePort();
      const url = `http://127.0.0.1:${port}`;
      return { program, port, endpointPort: await freePort(), url, pool: ground.pool(url) };
    });
    const system = new OrderSystem(product, services, databases, store.url);
    await system.arrange(loopback, 'one_node');
    return system;
  }

  /** Keeps the nodes that it can, which are warm. */
  async arrange(network: Network, layout: Layout): Promise<void> {
    const { nodes, services, product } = this;
    const wanted = layouts[layout];
    for (const role of roles) await services[role].program.ask({});
    const kept = network === this.network ? wanted.nodes : 0;
    for (const node of nodes.splice(kept)) await node.stop?.();
    this.network = network;

    const serviceUrls = await byRole((role) => network(services[role].url));
    const { library, platform = 'fastify' } = product;
    const sharesPort = library === 'assent' && platform === 'express';
    const endpointUrls = sharesPort ? serviceUrls : await byRole((role) => network(`http://127.0.0.1:${services[role].endpointPort}`));
    while (nodes.length < wanted.nodes) nodes.push(await product.startNode(await network(this.storeUrl), endpointUrls));
    for (const role of roles) {
      const node = nodes[role === 'inventory' ? wanted.ofInventory : 0]!;
      const setup: Setup = {
        role,
        platform,
        port: services[role].port,
        endpointPort: services[role].endpointPort,
        databaseUrl: await network(this.databases[role].url),
        coordinatorUrl: node.baseUrl && (await network(node.baseUrl)),
        serviceUrls,
        options: { keys: signingKeyOf(role), ...product.options },
        ...(product.accessControl !== 'off' && { apiKey: apiKeyOf(role) }),
        ...product.setup,
      };
      await services[role].program.ask({ setup });
    }

    await product.deploy?.(endpointUrls.order);
    await this.books.open();
  }

  /** Sends an order to a route of the order service, and tells whether it has committed. Throws unless it is placed or declined. */
  async place(path: string, order: Order): Promise<boolean> {
    const request = { method: 'POST', path, headers: { 'content-type': 'application/json' }, body: JSON.stringify(order) } as const;
    const { statusCode, body } = await this.services.order.pool.request(request);
    const text = await body.text();
    if (statusCode !== 201 && statusCode !== 409) throw new Error(`${path} of ${this.product.library} answered ${statusCode}: ${text}`);
    return statusCode === 201;
  }

  /** The totals so far. The statements and commits include what the idle installations do meanwhile. */
  async costs(): Promise<Costs> {
    const requests = await byRole(async (role) => Number(await this.services[role].program.ask({ count: 'requests' })));
    return {
      requests: requests.order + requests.inventory + requests.payment,
      ...(this.product.dbms !== 'postgres' && (await countsOfMysql(this.databases.order))),
      node_cpu_us: cpuUs(this.nodes[0]?.process?.pid),
      services_cpu_us: roles.reduce((sum, role) => sum + cpuUs(this.services[role].program.pid), 0),
    };
  }

  peakMbOfNode(): number {
    return residentMb(this.nodes[0]?.process?.pid, 'VmHWM');
  }
}
