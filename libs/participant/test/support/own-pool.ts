/** Starts Nest applications on a data source that a test has prepared, for the suites on `ownConnections`. */
import type { DynamicModule, INestApplication, Provider } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource, type DataSourceOptions } from 'typeorm';
import { outcomeMigrations } from '../../src/bindings/nest-typeorm/outcomes.js';
import { outboxMigrations, ParticipantModule } from '../../src/index.js';
import { migrations, type OpenDatabase } from './data-sources.js';

export const allMigrations = [...migrations, ...outboxMigrations, ...outcomeMigrations];

export function participant(options: Partial<Parameters<typeof ParticipantModule.forRoot>[0]> = {}): DynamicModule {
  return ParticipantModule.forRoot({ name: 'shop', keys: [], ownConnections: 2, isolationLevel: 'READ COMMITTED', ...options });
}

const initialize = (options: DataSourceOptions) => new DataSource(options).initialize();

/** The tests of a suite share one database. Each data source has one connection by default, so that a test sees all of its sessions. */
export function useApplications(open: OpenDatabase) {
  let database: Awaited<ReturnType<OpenDatabase>>;
  const apps: INestApplication[] = [];
  const sources: DataSource[] = [];

  async function connect(more: object = {}, factory = initialize): Promise<DataSource> {
    const dataSource = await factory({ ...database.options, migrationsRun: false, ...more });
    sources.push(dataSource);
    return dataSource;
  }

  async function start(dataSource: DataSource, modules = [participant()], providers: Provider[] = []): Promise<INestApplication> {
    const orm = TypeOrmModule.forRootAsync({ useFactory: () => dataSource.options, dataSourceFactory: async () => dataSource });
    const module = await Test.createTestingModule({ imports: [orm, ...modules], providers }).compile();
    const app = module.createNestApplication(new FastifyAdapter(), { logger: false });
    apps.push(app);
    return app.init();
  }

  async function stop(): Promise<void> {
    for (const app of apps.splice(0)) await app.close();
    for (const source of sources.splice(0)) if (source.isInitialized) await source.destroy();
  }

  beforeAll(async () => {
    database = await open({ migrations: allMigrations, poolSize: 1 });
    await connect({ migrationsRun: true });
  });
  afterEach(stop);
  afterAll(() => database.drop());
  return { connect, start, stop };
}
