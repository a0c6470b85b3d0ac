/** The inventory service serves only its branch. */
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { HOST, modulesOf, setting } from '../shared/modules.js';
import { ReserveStock } from './reserve-stock.branch.js';
import { stockModel } from './stock.schema.js';

@Module({ imports: modulesOf('inventory', [stockModel]), providers: [ReserveStock] })
class InventoryModule {}

const app = await NestFactory.create(InventoryModule, { logger: ['warn', 'error'] });
app.enableShutdownHooks();
await app.listen(setting('PORT'), HOST);
