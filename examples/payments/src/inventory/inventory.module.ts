/** The inventory service has no routes of its own, and only answers the coordinator. */
import { Module } from '@nestjs/common';
import { modulesOf } from '../shared/modules.js';
import { Stock } from './stock.js';
import { DeductStock, ReserveStock, Restock } from './stock.steps.js';

@Module({ imports: modulesOf('inventory', [Stock]), providers: [DeductStock, Restock, ReserveStock] })
export class InventoryModule {}
