/** One of the three services of a small shop, which writes a line into its own table for each effect. Nothing else deduplicates them. */
import { Body, Controller, Get, Injectable, Module, Param, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { AssentClient } from 'assent/client';
import { AssentModule } from 'assent/client/nest';
import {
  Action,
  type BranchContext,
  BusinessRejection,
  Cancel,
  Compensate,
  Confirm,
  LocalTransactions,
  Outbox,
  OutboxModule,
  openDataSource,
  outboxMigrations,
  ParticipantModule,
  participantMigrations,
  Saga,
  type SagaContext,
  SagaStep,
  TccBranch,
  Try,
} from 'assent/participant';
import type { EntityManager, MigrationInterface, QueryRunner } from 'typeorm';
import { z } from 'zod';

const env = z
  .object({ NAME: z.string(), PORT: z.coerce.number(), DATABASE_URL: z.string(), KEY: z.string(), COORDINATOR_URL: z.string() })
  .parse(process.env);

interface Order {
  readonly isDeclined: boolean;
  /** Its try fails for as long as the table has a row for a stocktaking. */
  readonly waitsForStocktaking?: true;
}

class CreateEffects1767000000000 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    await runner.query('CREATE TABLE effect (gid VARCHAR(64) NOT NULL, op VARCHAR(16) NOT NULL)');
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP TABLE effect');
  }
}

async function write({ manager, gid, op }: { manager: EntityManager; gid: string; op: string }): Promise<void> {
  await manager.createQueryBuilder().insert().into('effect', ['gid', 'op']).values({ gid, op }).execute();
}

function writeUnlessDeclined({ isDeclined }: Order, branch: BranchContext): Promise<void> {
  if (isDeclined && env.NAME === 'payment') throw new BusinessRejection('DECLINED', 'The card was declined');
  return write(branch);
}

async function failDuringStocktaking({ manager }: BranchContext): Promise<void> {
  const rows = await manager.query<unknown[]>("SELECT 1 FROM effect WHERE gid = 'stocktaking'");
  if (rows.length > 0) throw new Error('The stock is being counted');
}

@TccBranch(`${env.NAME}.reserve`)
class Reserve {
  @Try()
  async reserve(order: Order, branch: BranchContext) {
    if (order.waitsForStocktaking) await failDuringStocktaking(branch);
    return writeUnlessDeclined(order, branch);
  }

  @Confirm()
  confirm(_: Order, branch: BranchContext) {
    return write(branch);
  }

  @Cancel()
  cancel(_: Order, branch: BranchContext) {
    return write(branch);
  }
}

@SagaStep(`${env.NAME}.take`)
class Take {
  @Action()
  take(order: Order, branch: BranchContext) {
    return writeUnlessDeclined(order, branch);
  }

  @Compensate()
  giveBack(_: Order, branch: BranchContext) {
    return write(branch);
  }
}

@Injectable()
class Checkout {
  @Saga(`${env.NAME}.checkout`)
  async checkout(order: Order, saga: SagaContext): Promise<void> {
    await saga.try('inventory.reserve', order);
    await saga.signal('pay');
    await saga.step('payment.take', order);
    await saga.step('order.take', order, { pivot: true });
  }
}

@Controller()
class Orders {
  constructor(
    private readonly assent: AssentClient,
    private readonly transactions: LocalTransactions,
    private readonly outbox: Outbox,
  ) {}

  @Get('ready')
  ready(): void {
    // The application listens only once it has started.
  }

  @Post('orders/:gid/pay')
  async pay(@Param('gid') gid: string): Promise<void> {
    await this.transactions.run((manager) => this.outbox.signal(manager, gid, 'pay', {}, { id: 'pay' }));
  }

  @Post('orders/:gid')
  async place(@Param('gid') gid: string, @Body() order: Order): Promise<void> {
    const saga = this.assent.saga('checkout', { gid });
    const start = gid.startsWith('function')
      ? saga.code('order.checkout', order)
      : saga.step('inventory.take', order).step('payment.take', order).step('order.take', order, { pivot: true });
    await this.transactions.run(async (manager) => {
      await write({ manager, gid, op: order.isDeclined ? 'doomed' : 'placed' });
      await this.outbox.begin(manager, start);
    });
  }
}

const database = {
  type: env.DATABASE_URL.startsWith('postgres') ? ('postgres' as const) : ('mysql' as const),
  url: env.DATABASE_URL,
  migrations: [...participantMigrations, ...outboxMigrations, CreateEffects1767000000000],
};

@Module({
  imports: [
    TypeOrmModule.forRootAsync({ useFactory: () => database, dataSourceFactory: openDataSource }),
    ParticipantModule.forRoot({
      name: env.NAME,
      keys: env.KEY,
      isolationLevel: 'READ COMMITTED',
      coordinator: { urls: [env.COORDINATOR_URL] },
    }),
    AssentModule.forRoot({ baseUrl: env.COORDINATOR_URL }),
    OutboxModule.forRoot({ operatorKey: env.KEY }),
  ],
  controllers: [Orders],
  providers: [Reserve, Take, Checkout],
})
class Service {}

const app = await NestFactory.create(Service, { logger: ['error', 'warn'] });
await app.listen(env.PORT, '127.0.0.1');
