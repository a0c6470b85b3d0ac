/**
 * The warehouse of the fault campaign as an ordinary Nest application with Prisma, whose `PrismaService` disconnects in `onModuleDestroy`.
 * The decorators are applied as functions, because this file runs without a compiler.
 */
import 'reflect-metadata';
import { setTimeout as pause } from 'node:timers/promises';
import { PrismaClient } from '@generated/postgresql';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { PrismaPg } from '@prisma/adapter-pg';
import pg from 'pg';
import {
  Action,
  Compensate,
  guardPool,
  ParticipantModule,
  prismaDatabase,
  SagaStep,
} from '../../dist/libs/participant/src/bindings/nest-pool/index.js';
import { schemaStatements } from '../../dist/libs/participant/src/databases/schema/index.js';

const { WAREHOUSE_NAME: name, WAREHOUSE_PORT: port, WAREHOUSE_DATABASE_URL: url, WAREHOUSE_KEY: keys, WAREHOUSE_STOCK } = process.env;

const pool = guardPool(new pg.Pool({ connectionString: url }));
if (!(await pool.query('SELECT 1 FROM stock').catch(() => false))) {
  for (const statement of await schemaStatements({ database: 'postgres' })) await pool.query(statement);
  await pool.query(`CREATE TABLE stock (sku VARCHAR(50) PRIMARY KEY, available INT NOT NULL, reserved INT NOT NULL, sold INT NOT NULL)`);
  await pool.query('INSERT INTO stock SELECT key, value::int, 0, 0 FROM json_each_text($1)', [WAREHOUSE_STOCK]);
}

class PrismaService extends PrismaClient {
  constructor() {
    super({ adapter: new PrismaPg(pool) });
  }

  async onModuleDestroy() {
    await this.$disconnect();
  }
}

class PrismaModule {}
Module({ providers: [PrismaService], exports: [PrismaService] })(PrismaModule);

class Sell {
  async sell({ sku, quantity }, { tx }) {
    await tx.stock.update({ where: { sku }, data: { available: { decrement: quantity } } });
    // This keeps handlers between their two statements when the signal arrives.
    await pause(50);
    await tx.stock.update({ where: { sku }, data: { sold: { increment: quantity } } });
  }

  restock({ sku, quantity }, branch) {
    return this.sell({ sku, quantity: -quantity }, branch);
  }
}
Action()(Sell.prototype, 'sell', Object.getOwnPropertyDescriptor(Sell.prototype, 'sell'));
Compensate()(Sell.prototype, 'restock', Object.getOwnPropertyDescriptor(Sell.prototype, 'restock'));
SagaStep('sell')(Sell);

const useFactory = (prisma) => ({ name, keys, database: { ...prismaDatabase(prisma, pool), isolationLevel: 'READ COMMITTED' } });
const participant = ParticipantModule.forRootAsync({ imports: [PrismaModule], inject: [PrismaService], useFactory });
class AppModule {}
Module({ imports: [PrismaModule, participant], providers: [Sell] })(AppModule);

const app = await NestFactory.create(AppModule, { logger: ['warn', 'error'] });
app.getHttpAdapter().get('/stock', async (_, response) => response.json(await app.get(PrismaService).stock.findMany()));
app.enableShutdownHooks();
await app.listen(port, '127.0.0.1');
