/** Three small services, one each on PostgreSQL, MariaDB and SQLite, and a coordinator on MariaDB, all as processes of their own. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import mysql from 'mysql2/promise';
import { coordinatorVariables } from '../../../support/app-process.js';
import { freePort } from '../../../support/ports.js';
import { PostgresCluster } from '../../../support/postgres-cluster.js';
import { answerOf } from './answer-of.js';
import { Mariadb } from './mariadb.js';
import { ServiceProcess } from './service-process.js';

/** Each is named after its database. */
export const warehouseNames = ['postgres', 'mariadb', 'sqlite'] as const;
export type WarehouseName = (typeof warehouseNames)[number];

export interface Article {
  readonly sku: string;
  readonly available: number;
  readonly reserved: number;
  readonly sold: number;
}

/** Units of each article. */
export type Units = Readonly<Record<string, number>>;

/** The services that do not use TypeORM. `mixed`: Prisma on PostgreSQL and Drizzle on MariaDB. `nest`: Nest with Prisma on PostgreSQL. */
const ENTRIES: Readonly<Record<Clients, Partial<Record<WarehouseName, string>>>> = {
  typeorm: {},
  mixed: { postgres: '../test/clients/warehouse.mjs', mariadb: '../test/clients/warehouse.mjs' },
  nest: { postgres: '../test/clients/nest-warehouse.mjs' },
};

type Clients = 'typeorm' | 'mixed' | 'nest';

const key = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;

export class Warehouses {
  private readonly removeHome = () => rmSync(this.home, { recursive: true, force: true });

  private constructor(
    private readonly home: string,
    readonly postgres: PostgresCluster,
    readonly mariadb: Mariadb,
    readonly coordinator: ServiceProcess,
    readonly services: Readonly<Record<WarehouseName, ServiceProcess>>,
  ) {
    process.once('exit', this.removeHome);
  }

  static async start(
    stockOf: (name: WarehouseName) => Units,
    coordinatorEnv: Readonly<Record<string, string>>,
    clients: Clients,
  ): Promise<Warehouses> {
    const home = mkdtempSync(join(tmpdir(), 'assent-warehouses-'));
    const [postgres, mariadb] = await Promise.all([new PostgresCluster().start(), Mariadb.start()]);
    const connection = await mysql.createConnection({ uri: mariadb.url });
    for (const name of ['assent', 'warehouse']) await connection.query(`CREATE DATABASE ${name} CHARACTER SET utf8mb4`);
    await connection.end();
    const databases = {
      postgres: postgres.primary.url,
      mariadb: `${mariadb.url}/warehouse`,
      sqlite: `sqlite:${join(home, 'warehouse.sqlite')}`,
    };
    const service = async (name: WarehouseName) => {
      const port = await freePort();
      const env = {
        WAREHOUSE_NAME: name,
        WAREHOUSE_PORT: String(port),
        WAREHOUSE_DATABASE_URL: databases[name],
        WAREHOUSE_KEY: key,
        WAREHOUSE_STOCK: JSON.stringify(stockOf(name)),
      };
      const entry = ENTRIES[clients][name] ?? 'test/faults/src/warehouse/main.js';
      return new ServiceProcess({ app: name, label: name, home, env, entry, baseUrl: `http://127.0.0.1:${port}`, readyPath: '/stock' });
    };
    const services = { postgres: await service('postgres'), mariadb: await service('mariadb'), sqlite: await service('sqlite') };
    const port = await freePort();
    const env = {
      ...coordinatorVariables({ name: 'faults-1', port, databaseUrl: `${mariadb.url}/assent`, home }),
      ASSENT_PARTICIPANTS: warehouseNames.map((name) => `${name}=${services[name].baseUrl}`).join(),
      ASSENT_PARTICIPANT_KEYS: warehouseNames.map((name) => `${name}=${key}`).join(),
      ...coordinatorEnv,
    };
    const names = { app: 'coordinator', label: 'coordinator', home, readyPath: '/health/ready' };
    const coordinator = new ServiceProcess({ ...names, env, baseUrl: `http://127.0.0.1:${port}` });
    const warehouses = new Warehouses(home, postgres, mariadb, coordinator, services);
    try {
      await Promise.all([coordinator, ...Object.values(services)].map((one) => one.start()));
    } catch (error) {
      await warehouses.stop();
      throw error;
    }
    return warehouses;
  }

  async stockOf(name: WarehouseName): Promise<readonly Article[]> {
    return (await answerOf(`${this.services[name].baseUrl}/stock`)) as Article[];
  }

  /** Ends everything at once and removes its data. */
  async stop(): Promise<void> {
    await Promise.all([this.coordinator, ...Object.values(this.services)].map((one) => one.killHard()));
    await Promise.all([this.postgres.stop(), this.mariadb.stop()]);
    process.removeListener('exit', this.removeHome);
    this.removeHome();
  }
}
