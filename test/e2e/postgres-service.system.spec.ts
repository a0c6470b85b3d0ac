/** A NestJS service on PostgreSQL beside one on SQLite or MariaDB, with a whole coordinator. */
import { randomUUID } from 'node:crypto';
import { BranchCaller, conformance } from '@assent/testing';
import type { INestApplication } from '@nestjs/common';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Column, DataSource, type DataSourceOptions, Entity, MoreThanOrEqual, PrimaryColumn } from 'typeorm';
import { z } from 'zod';
import {
  Action,
  type BranchContext,
  BusinessRejection,
  Cancel,
  Compensate,
  Confirm,
  openDataSource,
  ParticipantModule,
  participantMigrations,
  SagaStep,
  TccBranch,
  Try,
} from '../../libs/participant/src/index.js';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';

const KEY = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;

@Entity()
class Stock {
  @PrimaryColumn({ type: 'varchar', length: 50 })
  sku!: string;

  @Column({ type: 'int' })
  available!: number;

  @Column({ type: 'int' })
  reserved!: number;

  @Column({ type: 'int' })
  sold!: number;
}

const Order = z.object({ sku: z.string(), quantity: z.number().int().positive() });
type Order = z.infer<typeof Order>;

/** The same branches for a service of any name. */
function serviceModule(name: string, options: DataSourceOptions) {
  @TccBranch(`${name}.reserve`, { payload: Order })
  class Reserve {
    @Try()
    async reserve({ sku, quantity }: Order, { manager }: BranchContext) {
      const { affected } = await manager.decrement(Stock, { sku, available: MoreThanOrEqual(quantity) }, 'available', quantity);
      if (affected === 0) throw new BusinessRejection('OUT_OF_STOCK', `fewer than ${quantity} x ${sku} in stock`);
      await manager.increment(Stock, { sku }, 'reserved', quantity);
    }

    @Confirm()
    async sell({ sku, quantity }: Order, { manager }: BranchContext) {
      await manager.decrement(Stock, { sku }, 'reserved', quantity);
      await manager.increment(Stock, { sku }, 'sold', quantity);
    }

    @Cancel()
    async release({ sku, quantity }: Order, { manager }: BranchContext) {
      await manager.decrement(Stock, { sku }, 'reserved', quantity);
      await manager.increment(Stock, { sku }, 'available', quantity);
    }
  }

  @SagaStep(`${name}.take`, { payload: Order })
  class Take {
    @Action()
    async take({ sku, quantity }: Order, { manager }: BranchContext) {
      const { affected } = await manager.decrement(Stock, { sku, available: MoreThanOrEqual(quantity) }, 'available', quantity);
      if (affected === 0) throw new BusinessRejection('OUT_OF_STOCK', `fewer than ${quantity} x ${sku} in stock`);
      await manager.increment(Stock, { sku }, 'sold', quantity);
      return { left: (await manager.findOneByOrFail(Stock, { sku })).available };
    }

    @Compensate()
    async putBack({ sku, quantity }: Order, { manager }: BranchContext) {
      await manager.decrement(Stock, { sku }, 'sold', quantity);
      await manager.increment(Stock, { sku }, 'available', quantity);
    }
  }

  @Module({
    imports: [
      TypeOrmModule.forRootAsync({
        useFactory: () => ({ ...options, entities: [Stock], synchronize: true, migrations: participantMigrations }),
        dataSourceFactory: openDataSource,
      }),
      ParticipantModule.forRoot({ name, isolationLevel: 'READ COMMITTED', keys: KEY }),
    ],
    providers: [Reserve, Take],
  })
  class Service {}
  return Service;
}

async function startService(name: string, options: DataSourceOptions): Promise<INestApplication> {
  // Nest would warn because the data sources of both services share a process.
  const app = await NestFactory.create(serviceModule(name, options), { logger: ['error'] });
  await app.listen(0, '127.0.0.1');
  await app.get(DataSource).getRepository(Stock).save({ sku: 'tea', available: 100, reserved: 0, sold: 0 });
  return app;
}

describeOn(postgres, 'a service', (server) => {
  let database: TestDatabase;
  let folder: TestFolder;
  let hotel: INestApplication;
  let bank: INestApplication;
  let assent: TestCoordinator;
  let caller: BranchCaller;

  beforeAll(async () => {
    database = await server.createDatabase();
    folder = testFolder();
    hotel = await startService('hotel', { type: 'postgres', url: database.url });
    bank = await startService('bank', (await openSqlite()()).options);
    caller = new BranchCaller(await hotel.getUrl(), KEY);
    assent = await startCoordinator(folder, {
      ASSENT_PARTICIPANTS: `hotel=${await hotel.getUrl()},bank=${await bank.getUrl()}`,
      ASSENT_PARTICIPANT_KEYS: `hotel=${KEY},bank=${KEY}`,
    });
  });
  afterAll(async () => {
    await assent.stop();
    await hotel.close();
    await bank.close();
    await database.drop();
    folder.remove();
  });

  const stock = (app: INestApplication) => app.get(DataSource).getRepository(Stock).findOneBy({ sku: 'tea' });
  const order = (pattern: string, contract: string, quantity: number, other = quantity) => ({
    gid: randomUUID(),
    pattern,
    wait: 'final',
    timeoutMs: 20_000,
    branches: [
      { id: 'h', contract: `hotel.${contract}`, payload: { sku: 'tea', quantity } },
      { id: 'b', contract: `bank.${contract}`, payload: { sku: 'tea', quantity: other }, ...(pattern === 'saga' && { after: ['h'] }) },
    ],
  });

  it.each([
    ['tcc', 'reserve'],
    ['saga', 'take'],
  ])('commits and aborts a %s with a service on SQLite', async (pattern, contract) => {
    const before = [await stock(hotel), await stock(bank)];
    expect((await assent.post('/v1/transactions', order(pattern, contract, 3))).body).toMatchObject({ status: 'committed' });
    for (const [n, app] of [hotel, bank].entries())
      expect(await stock(app)).toMatchObject({ available: before[n]!.available - 3, reserved: 0, sold: before[n]!.sold + 3 });
    expect((await assent.post('/v1/transactions', order(pattern, contract, 1, 5_000))).body).toMatchObject({ status: 'aborted' });
    for (const [n, app] of [hotel, bank].entries())
      expect(await stock(app)).toMatchObject({ available: before[n]!.available - 3, reserved: 0, sold: before[n]!.sold + 3 });
  });

  for (const contract of ['hotel.reserve', 'hotel.take'])
    describe(contract, () =>
      conformance({
        caller: () => caller,
        contract,
        payload: { sku: 'tea', quantity: 1 },
        refused: { sku: 'tea', quantity: 5_000 },
        observe: async () => {
          const { available, reserved, sold } = (await stock(hotel)) as Stock;
          return { available, reserved, sold };
        },
      }),
    );
});
