/**
 * The shop of the build a1c1f12c, ported to today's API. It had left one saga asleep, one between its steps because the printer was jammed,
 * and two reservations that are neither confirmed nor cancelled.
 */
import { AssentClient } from '@assent/client';
import {
  Action,
  move,
  openDataSource,
  ParticipantModule,
  participantMigrations,
  placesOf,
  Saga,
  type SagaContext,
  SagaStep,
  TccBranch,
} from '@assent/participant';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule, type TypeOrmModuleOptions } from '@nestjs/typeorm';
import { Column, DataSource, Entity, type MigrationInterface, PrimaryColumn, type QueryRunner } from 'typeorm';
import { z } from 'zod';
import type { Surroundings } from '../program.js';

@Entity()
class Stock {
  @PrimaryColumn({ type: 'varchar', length: 50 })
  sku: string;

  @Column({ type: 'int' })
  available: number;

  @Column({ type: 'int' })
  reserved: number;

  @Column({ type: 'int' })
  sold: number;
}

class CreateStock1767000000900 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    await runner.query(
      'CREATE TABLE stock (sku VARCHAR(50) PRIMARY KEY, available INT NOT NULL, reserved INT NOT NULL, sold INT NOT NULL)',
    );
    await runner.query("INSERT INTO stock VALUES ('tea', 100, 0, 0)");
  }
  async down(): Promise<void> {}
}

const { available, reserved, sold } = placesOf(Stock, { refuse: 'OUT_OF_STOCK' });
const Order = z.object({ sku: z.string(), quantity: z.number().int().positive() });
type Order = z.infer<typeof Order>;

@TccBranch('shop.reserve', {
  payload: Order,
  try: ({ sku, quantity }) => move(quantity, available(sku), reserved(sku)),
  confirm: ({ sku, quantity }) => move(quantity, reserved(sku), sold(sku)),
})
class ReserveStock {}

@SagaStep('shop.take', { payload: Order, action: ({ sku, quantity }) => move(quantity, available(sku), sold(sku)) })
class TakeStock {}

@SagaStep('shop.print', { compensate: 'none' })
class PrintLabel {
  @Action()
  print() {
    return { label: 'L1' };
  }
}

const SLEEP_MS = 60_000;

@Injectable()
class Flows {
  @Saga('shop.checkout', { payload: Order })
  async checkout(order: Order, saga: SagaContext) {
    const wasJammed = await saga.value('jammed', () => false);
    await saga.step('shop.take', order);
    const printed = await saga.step('shop.print', {});
    await saga.step('shop.take', order);
    return { wasJammed, printed };
  }

  @Saga('shop.subscription', { payload: Order })
  async subscription(order: Order, saga: SagaContext) {
    await saga.step('shop.take', order);
    await saga.sleep(SLEEP_MS);
    await saga.step('shop.take', order);
    return { deliveries: 2 };
  }
}

/** Runs `work` while the shop is serving calls. Returns its result together with the stock. */
async function withShop(setting: Surroundings, work: (assent: AssentClient) => Promise<object>): Promise<object> {
  const { coordinator, key, port, file, logger } = setting;
  const database: TypeOrmModuleOptions = { type: 'better-sqlite3', database: file, enableWAL: true, entities: [Stock] };
  const migrations = [...participantMigrations, CreateStock1767000000900];
  @Module({
    imports: [
      TypeOrmModule.forRootAsync({
        useFactory: () => ({ ...database, migrations, migrationsRun: true }),
        dataSourceFactory: openDataSource,
      }),
      ParticipantModule.forRoot({ name: 'shop', keys: key, isolationLevel: 'READ COMMITTED' }),
    ],
    providers: [ReserveStock, TakeStock, PrintLabel, Flows],
  })
  class AppModule {}
  const app = await NestFactory.create(AppModule, { logger });
  const assent = new AssentClient({ baseUrl: coordinator });
  try {
    await app.listen(port, '127.0.0.1');
    return { ...(await work(assent)), stock: await app.get(DataSource).getRepository(Stock).find() };
  } finally {
    await assent.close();
    await app.close();
  }
}

async function post(url: string, body: object): Promise<void> {
  const response = await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
}

export function resume(setting: Surroundings): Promise<object> {
  const { coordinator, until } = setting;
  return withShop(setting, async (assent) => {
    await post(`${coordinator}/v1/transactions/to-confirm/submit`, { branches: ['stock'] });
    await post(`${coordinator}/v1/transactions/to-cancel/abort`, { reason: 'no longer needed' });
    const ends: Record<string, unknown> = {};
    for (const gid of ['asleep', 'halfway', 'to-confirm', 'to-cancel']) {
      await until(`${gid} has ended`, async () => /^(committed|aborted)$/.test((await assent.get(gid))?.status ?? ''));
      const ended = await assent.get(gid);
      ends[gid] = [ended?.status, ended?.result ?? null];
    }
    return ends;
  });
}
