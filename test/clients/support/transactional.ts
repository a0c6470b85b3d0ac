/** The `@Transactional()` libraries as stacks. Their statements ignore `tx`, and find the transaction through the async context. */

import type { AsyncLocalStorage } from 'node:async_hooks';
import type { PrismaClient } from '@generated/postgresql';
import { Module } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { ClsPluginTransactional, TransactionHost } from '@nestjs-cls/transactional';
import { TransactionalAdapterPrisma } from '@nestjs-cls/transactional-adapter-prisma';
import { type Database, guardPool } from 'assent/participant/standalone';
import { ClsModule } from 'nestjs-cls';
import { DataSource } from 'typeorm';
import * as transactional from 'typeorm-transactional';
import { getTransactionalContext } from 'typeorm-transactional/dist/common/index.js';
import { mariadb, postgres, type TestServer } from '../../support/databases.js';
import { openPrisma, openPrismaOnMariadb } from './adapters.js';
import { POOL_SIZE, type Stack, stack } from './stack.js';

interface Service {
  run(sql: string): PromiseLike<unknown>;
}

async function openCls(server: TestServer, url: string) {
  const { database, client, close } = (server === postgres ? openPrisma : openPrismaOnMariadb)(url);
  @Module({ providers: [{ provide: 'prisma', useValue: client }], exports: ['prisma'] })
  class PrismaModule {}
  const adapter = new TransactionalAdapterPrisma({ prismaInjectionToken: 'prisma' });
  const imports = [ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ imports: [PrismaModule], adapter })] })];
  const module = await Test.createTestingModule({ imports }).compile();
  const host = module.get<TransactionHost<TransactionalAdapterPrisma<PrismaClient>>>(TransactionHost);
  const run = (sql: string) => host.withTransaction(async () => host.tx.$executeRawUnsafe(sql));
  const transaction: Database<Service>['transaction'] = (work) => host.withTransaction({ timeout: 60_000 }, () => work({ run }));
  return {
    database: { pool: database.pool, isolationLevel: 'READ COMMITTED' as const, transaction },
    client: { run: (sql: string) => client.$executeRawUnsafe(sql) },
    close,
  };
}

async function openTypeorm({ type }: TestServer, url: string) {
  const { runInTransaction } = transactional;
  transactional.initializeTransactionalContext({ storageDriver: transactional.StorageDriver.ASYNC_LOCAL_STORAGE });
  const dataSource = transactional.addTransactionalDataSource(await new DataSource({ type, url, poolSize: POOL_SIZE }).initialize());
  const member = type === 'postgres' ? 'master' : 'pool';
  const pool = guardPool(Reflect.get(dataSource.driver, member) as object);
  Reflect.set(dataSource.driver, member, pool);
  const run = (sql: string) => runInTransaction(() => dataSource.query(sql));
  const database: Database<Service> = {
    pool,
    isolationLevel: 'READ COMMITTED',
    transaction: (work) => runInTransaction(() => work({ run })),
  };
  const client = {
    run(sql: string) {
      const runner = dataSource.createQueryRunner();
      return runner.query(sql).finally(() => runner.release());
    },
  };
  return { database, client, close: () => dataSource.destroy().then(() => transactional.deleteDataSourceByName('default')) };
}

/**
 * typeorm-transactional gives all code that a transaction has started one mutable store. If that code opens two transactions that overlap,
 * the second tries to join the first, which the participant refuses with an error.
 */
export function inNewTransactionalContext<T>(work: () => T): T {
  const { context } = getTransactionalContext() as unknown as { readonly context: AsyncLocalStorage<unknown> };
  return context.run(undefined, work);
}

const execute = (service: Service, sql: string) => service.run(sql);

export const transactionalLibraries: readonly Stack[] = [postgres, mariadb].flatMap((server) => [
  stack({ name: 'nestjs-cls', server, open: (url) => openCls(server, url), execute }),
  stack({ name: 'typeorm-transactional', server, open: (url) => openTypeorm(server, url), execute }),
]);
