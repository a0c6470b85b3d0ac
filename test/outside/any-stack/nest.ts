import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Action,
  type Branch,
  BusinessRejection,
  Compensate,
  guardPool,
  ParticipantModule,
  poolDatabase,
  Saga,
  type SagaContext,
  SagaStep,
} from 'assent/participant/nest';
import pg from 'pg';
import { placeOrders, take } from './orders.js';

const pool = guardPool(new pg.Pool({ connectionString: process.env.DATABASE_URL }));

@SagaStep('shop.take')
class Take {
  @Action()
  async take(_: unknown, { tx }: Branch<pg.PoolClient>) {
    if (!(await take(tx, 2))) throw new BusinessRejection('OUT_OF_STOCK', 'too few are left');
  }

  @Compensate()
  putBack(_: unknown, { tx }: Branch<pg.PoolClient>) {
    return take(tx, -2);
  }
}

@Injectable()
class Checkout {
  @Saga('shop.checkout')
  async run(_: unknown, saga: SagaContext) {
    await saga.step('shop.take', {}, { id: 'first' });
    await saga.step('shop.take', {}, { id: 'second' });
  }
}

@Module({
  imports: [
    ParticipantModule.forRoot({
      name: 'shop',
      keys: process.env.SHOP_KEY ?? '',
      database: { ...poolDatabase(pool), isolationLevel: 'READ COMMITTED' },
    }),
  ],
  providers: [Take, Checkout],
})
class Shop {}

const app = await NestFactory.create(Shop, { logger: ['error'] });
await app.listen(process.env.PORT ?? 0);
await placeOrders(pool);
