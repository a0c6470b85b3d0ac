/** A small service on a database of any kind: its stock is sold by TCC and by saga. */
import { databaseOptions } from '@assent/service';
import { Controller, Get, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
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
} from 'assent/participant';
import { Column, DataSource, Entity, type MigrationInterface, MoreThanOrEqual, PrimaryColumn, type QueryRunner } from 'typeorm';
import { z } from 'zod';

const env = z
  .object({
    WAREHOUSE_NAME: z.string(),
    WAREHOUSE_PORT: z.coerce.number(),
    WAREHOUSE_DATABASE_URL: z.string(),
    WAREHOUSE_KEY: z.string(),
    /** Units of each article at the beginning, as JSON. */
    WAREHOUSE_STOCK: z.string(),
  })
  .parse(process.env);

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

class FillStock1767000000000 implements MigrationInterface {
  readonly name = 'FillStock1767000000000';

  async up({ manager }: QueryRunner): Promise<void> {
    await manager.query(
      'CREATE TABLE stock (sku VARCHAR(50) NOT NULL PRIMARY KEY, available INT NOT NULL, reserved INT NOT NULL, sold INT NOT NULL)',
    );
    const units = z.record(z.string(), z.number()).parse(JSON.parse(env.WAREHOUSE_STOCK));
    await manager.insert(
      Stock,
      Object.entries(units).map(([sku, available]) => ({ sku, available, reserved: 0, sold: 0 })),
    );
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP TABLE stock');
  }
}

const Line = z.object({ sku: z.string(), quantity: z.number().int().positive() });
type Line = z.infer<typeof Line>;

async function take({ sku, quantity }: Line, { manager }: BranchContext, into: 'reserved' | 'sold'): Promise<void> {
  const { affected } = await manager.decrement(Stock, { sku, available: MoreThanOrEqual(quantity) }, 'available', quantity);
  if (affected === 0) throw new BusinessRejection('OUT_OF_STOCK', `fewer than ${quantity} x ${sku} in stock`);
  await manager.increment(Stock, { sku }, into, quantity);
}

async function move({ sku, quantity }: Line, { manager }: BranchContext, from: 'reserved' | 'sold', to: 'available' | 'sold') {
  await manager.decrement(Stock, { sku }, from, quantity);
  await manager.increment(Stock, { sku }, to, quantity);
}

@TccBranch(`${env.WAREHOUSE_NAME}.reserve`, { payload: Line })
class Reserve {
  @Try()
  reserve(line: Line, context: BranchContext) {
    return take(line, context, 'reserved');
  }

  @Confirm()
  sell(line: Line, context: BranchContext) {
    return move(line, context, 'reserved', 'sold');
  }

  @Cancel()
  release(line: Line, context: BranchContext) {
    return move(line, context, 'reserved', 'available');
  }
}

@SagaStep(`${env.WAREHOUSE_NAME}.sell`, { payload: Line })
class Sell {
  @Action()
  sell(line: Line, context: BranchContext) {
    return take(line, context, 'sold');
  }

  @Compensate()
  putBack(line: Line, context: BranchContext) {
    return move(line, context, 'sold', 'available');
  }
}

@Controller('stock')
class StockController {
  constructor(private readonly dataSource: DataSource) {}

  @Get()
  all(): Promise<Stock[]> {
    return this.dataSource.getRepository(Stock).find();
  }
}

function database() {
  const url = env.WAREHOUSE_DATABASE_URL;
  const parts = { entities: [Stock], migrations: [...participantMigrations, FillStock1767000000000] };
  return url.startsWith('postgresql:') ? { type: 'postgres' as const, url, ...parts } : databaseOptions(url, parts);
}

@Module({
  imports: [
    TypeOrmModule.forRootAsync({ useFactory: database, dataSourceFactory: openDataSource }),
    ParticipantModule.forRoot({ name: env.WAREHOUSE_NAME, keys: env.WAREHOUSE_KEY, isolationLevel: 'READ COMMITTED' }),
  ],
  controllers: [StockController],
  providers: [Reserve, Sell],
})
class Warehouse {}

const app = await NestFactory.create(Warehouse, { logger: ['error', 'warn'] });
await app.listen(env.WAREHOUSE_PORT, '127.0.0.1');
