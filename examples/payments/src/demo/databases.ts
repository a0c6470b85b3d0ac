/** Creates and fills one SQLite file for each service, and reads the stock. */
import { join } from 'node:path';
import { DataSource, type EntityManager } from 'typeorm';
import { Stock } from '../inventory/stock.js';
import { PRICES_IN_CENTS } from '../order/catalogue.js';
import { Customer } from '../order/orders.js';
import { databaseOptions } from '../shared/database.js';

export const SERVICES = ['order', 'inventory', 'payment'] as const;
export type Service = (typeof SERVICES)[number];

export const IN_STOCK = 100;
const ENTITIES = { order: [Customer], inventory: [Stock] };

export class Databases {
  constructor(private readonly folder: string) {}

  locationOf(service: Service): string {
    return join(this.folder, `${service}.sqlite`);
  }

  async fill(customers: Customer[]): Promise<void> {
    const stock = Object.keys(PRICES_IN_CENTS).map((sku) => ({ sku, available: sku === 'piano' ? 0 : IN_STOCK }));
    await this.use('inventory', (manager) => manager.insert(Stock, stock));
    await this.use('order', (manager) => manager.insert(Customer, customers));
  }

  async available(sku: string): Promise<number> {
    return (await this.use('inventory', (manager) => manager.findOneByOrFail(Stock, { sku }))).available;
  }

  private async use<T>(service: keyof typeof ENTITIES, work: (manager: EntityManager) => Promise<T>): Promise<T> {
    const database = await new DataSource(databaseOptions(this.locationOf(service), ENTITIES[service])).initialize();
    try {
      return await work(database.manager);
    } finally {
      await database.destroy();
    }
  }
}
