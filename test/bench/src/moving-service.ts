/** A participant with one step of declared movements, on TypeORM or on a plain pool of mysql2. Both run behind Fastify. */
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { TypeOrmModule } from '@nestjs/typeorm';
import { move, ParticipantModule, placesOf, SagaStep } from 'assent/participant';
import * as standalone from 'assent/participant/standalone';
import fastify from 'fastify';
import mysql from 'mysql2/promise';
import { Column, Entity, PrimaryColumn } from 'typeorm';
import { z } from 'zod';
import { isMysql } from '../../support/chosen-server.js';

const [client, port = '', url = '', keys = '', ...urls] = process.argv.slice(2);
const Line = z.object({ sku: z.string() });

async function serveOnTypeOrm(): Promise<void> {
  @Entity('stock')
  class Stock {
    @PrimaryColumn({ type: 'varchar', length: 50 })
    sku: string;

    @Column({ type: 'int' })
    available: number;

    @Column({ type: 'int' })
    sold: number;
  }
  const { available, sold } = placesOf(Stock, { refuse: 'OUT_OF_STOCK' });

  @SagaStep('shop.sell', { payload: Line, action: ({ sku }) => move(1, available(sku), sold(sku)) })
  class Sell {}

  const database = TypeOrmModule.forRoot({ type: isMysql ? 'mysql' : 'mariadb', url, entities: [Stock] });
  @Module({ imports: [database, ParticipantModule.forRoot({ name: 'shop', keys })], providers: [Sell] })
  class Shop {}

  const app = await NestFactory.create(Shop, new FastifyAdapter(), { logger: ['error'] });
  await app.listen(port, '127.0.0.1');
}

async function serveOnPool(): Promise<void> {
  const database = standalone.poolDatabase(standalone.guardPool(mysql.createPool({ uri: url })));
  const stock = standalone.placesOf('stock', { columns: ['available', 'sold'], refuse: 'OUT_OF_STOCK' });
  const shop = standalone.createParticipant({
    name: 'shop',
    keys,
    database,
    places: [stock],
    ...(urls.length > 0 && { coordinator: { urls } }),
  });
  shop.step('sell', { payload: Line, moves: { action: ({ sku }) => move(1, stock.available(sku), stock.sold(sku)) } });
  await shop.start();
  await fastify()
    .addHook('onRequest', (request, reply, done) => shop.listener(request.raw, reply.raw, done))
    .listen({ port: Number(port), host: '127.0.0.1' });
}

await (client === 'typeorm' ? serveOnTypeOrm() : serveOnPool());
process.send?.('listening');
