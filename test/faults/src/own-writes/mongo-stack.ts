/** The same shop with its orders and its stock on a MongoDB replica set. The payment service and the coordinators stay on SQL. */
import { MONGOOSE_PROJECT, type MongoSet } from '../../../support/mongodb.js';
import type { Row } from '../../../support/sql-connection.js';
import type { Blow } from './harms.js';
import type { DatabaseServer } from './servers.js';
import { OwnWritesStack, type Program, type Service } from './stack.js';
import type { Moment } from './tripwires.js';

/** More than any of these collections holds, so that one response has all documents. */
const BATCH = 1_000_000;

export class MongoStack extends OwnWritesStack {
  /** The driver finds the members itself, so no proxy sees its commit. */
  override readonly moments: readonly Moment[] = ['pivot', 'submit'];

  readonly stepDown: Blow = {
    kind: 'primary of MongoDB stepped down',
    strike: async () => {
      await this.set.command({ replSetStepDown: 5, secondaryCatchUpPeriodSecs: 4, force: true }, await this.set.primary());
      return () => this.set.primary();
    },
  };

  /** The member comes back only after the election, so that it has to roll back what the others lack. */
  readonly killPrimary: Blow = {
    kind: 'primary of MongoDB killed',
    strike: async () => {
      const primary = await this.set.primary();
      await primary.kill();
      return () => this.set.primary().then(() => primary.restart());
    },
  };

  constructor(
    server: DatabaseServer,
    private readonly set: MongoSet,
  ) {
    super(server, 'placed-row');
  }

  override async addStock(sku: string, available: number): Promise<void> {
    await this.command('inventory', { insert: 'stock', documents: [{ sku, available, reserved: 0 }], writeConcern: { w: 'majority' } });
  }

  override stock(): Promise<Row[]> {
    return this.find('inventory', 'stock', { name: '$sku', free: '$available', held: '$reserved' });
  }

  override placedOrders(): Promise<Row[]> {
    return this.find('order', 'placed_order', { id: 1, request: 1 });
  }

  override async stop(): Promise<void> {
    await super.stop().finally(() => this.set.stop());
  }

  protected override programOf(service: Service): Program {
    if (service === 'payment') return super.programOf(service);
    // The transactions must override this write concern.
    const MONGODB_URL = this.set.urlOf(`shop_${service}`, 'w=1');
    return { entry: 'test/faults/src/own-writes/mongo-main.js', variables: { MONGODB_URL, MONGOOSE_PROJECT } };
  }

  private async find(service: Service, collection: string, projection: object): Promise<Row[]> {
    const { cursor } = await this.command(service, { find: collection, projection, batchSize: BATCH });
    return (cursor as { readonly firstBatch: Row[] }).firstBatch;
  }

  private async command(service: Service, command: object): Promise<Record<string, unknown>> {
    return this.set.command(command, await this.set.primary(), `shop_${service}`);
  }
}
