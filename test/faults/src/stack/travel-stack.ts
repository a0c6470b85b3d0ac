/** The services of examples/travel, a payment provider and one or two coordinators, as separate processes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { coordinatorVariables } from '../../../support/app-process.js';
import { isPostgres } from '../../../support/chosen-server.js';
import { startNats } from '../../../support/nats.js';
import { freePort } from '../../../support/ports.js';
import { queryOnce } from '../../../support/sql-connection.js';
import { SIGNING_KEY, type TravelRole, type TravelSettings, travelRoles } from '../travel/settings.js';
import { Balancer } from './balancer.js';
import { Mariadb } from './mariadb.js';
import { Postgres } from './postgres.js';
import { ServiceProcess } from './service-process.js';

/** Only `two-nodes` uses a database server. The others have one coordinator and SQLite files. */
export type TravelSetup = 'sqlite' | 'two-nodes' | 'nats';

const participants = ['flight', 'hotel', 'agency'] as const;
const freeUrl = async () => `http://127.0.0.1:${await freePort()}`;

export class TravelStack {
  readonly nodes: ServiceProcess[] = [];
  readonly services = new Map<TravelRole, ServiceProcess>();
  private readonly home = mkdtempSync(join(tmpdir(), 'assent-travel-'));
  private readonly servers: { stop(): Promise<void> }[] = [];
  private readonly removeHome = () => rmSync(this.home, { recursive: true, force: true });

  private constructor(
    private readonly balancer: Balancer,
    readonly urls: TravelSettings['urls'],
  ) {
    process.once('exit', this.removeHome);
  }

  static async start(setup: TravelSetup): Promise<TravelStack> {
    const balancer = await Balancer.open(0);
    const urls = { flight: await freeUrl(), hotel: await freeUrl(), agency: await freeUrl(), provider: await freeUrl() };
    const stack = new TravelStack(balancer, { ...urls, coordinator: balancer.url });
    try {
      await stack.startProcesses(setup);
    } catch (error) {
      await stack.stop();
      throw error;
    }
    return stack;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.nodes, ...this.services.values()].map((one) => one.killHard()));
    await this.balancer.close();
    await Promise.all(this.servers.map((server) => server.stop()));
    process.removeListener('exit', this.removeHome);
    this.removeHome();
  }

  private async startProcesses(setup: TravelSetup): Promise<void> {
    const { home, urls } = this;
    const file = (name: string) => `sqlite:${join(home, `${name}.sqlite`)}`;
    const databases =
      setup === 'two-nodes' ? await this.startDatabases() : { coordinator: file('assent'), flight: file('flight'), hotel: file('hotel') };
    const natsUrl = setup === 'nats' ? this.own(await startNats()).url : undefined;
    const TRAVEL = JSON.stringify({ urls, databases, natsUrl } satisfies TravelSettings);
    for (const role of travelRoles) {
      const addresses = { baseUrl: urls[role], readyPath: '/ready', entry: 'test/faults/src/travel/main.js' };
      this.services.set(role, new ServiceProcess({ app: role, label: role, home, env: { TRAVEL, TRAVEL_ROLE: role }, ...addresses }));
    }
    for (const label of setup === 'two-nodes' ? ['travel-1', 'travel-2'] : ['travel-1']) {
      const baseUrl = await freeUrl();
      const env = {
        ...coordinatorVariables({ name: label, port: Number(new URL(baseUrl).port), databaseUrl: databases.coordinator, home }),
        ASSENT_LOG_LEVEL: 'warn',
        ASSENT_PARTICIPANTS: participants.map((name) => `${name}=${natsUrl === undefined ? urls[name] : 'nats:'}`).join(','),
        ASSENT_PARTICIPANT_KEYS: participants.map((name) => `${name}=${SIGNING_KEY}`).join(','),
        ...(natsUrl !== undefined && { ASSENT_NATS_URL: natsUrl }),
      };
      this.nodes.push(new ServiceProcess({ app: 'coordinator', label, home, env, baseUrl, readyPath: '/health/ready' }));
    }
    this.balancer.spreadOver(this.nodes.map(({ port }) => port));
    await Promise.all([...this.nodes, ...this.services.values()].map((one) => one.start()));
  }

  private async startDatabases() {
    const server = this.own(await Mariadb.start());
    for (const name of ['assent', 'flight', 'hotel']) await queryOnce(server.url, `CREATE DATABASE ${name} CHARACTER SET utf8mb4`);
    const coordinator = (isPostgres ? this.own(await Postgres.start()) : server).coordinatorUrl();
    return { coordinator, flight: `${server.url}/flight`, hotel: `${server.url}/hotel` };
  }

  private own<Server extends { stop(): Promise<void> }>(server: Server): Server {
    this.servers.push(server);
    return server;
  }
}
