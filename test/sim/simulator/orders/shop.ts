/** A shop whose orders are paid later, shipped and returned, as traffic of a simulated installation. */
import type { Api } from '../initiator/index.js';
import type { SimRandom, Timeline } from '../kernel/index.js';
import type { Handlers } from '../participant/order-steps.js';
import type { Service } from '../participant/service.js';
import type { Findings, Promises } from '../truth/index.js';
import { type Books, judgeBooks, type Opening } from './books.js';
import { Customer, skus } from './customer.js';
import { Desk } from './desk.js';
import { type Account, inventoryHandlers, paymentHandlers, type StockRow, shippingHandlers } from './goods-and-money.js';
import { orderHandlers } from './order.js';
import { Relay } from './outbox.js';

/** The participants of orders, with the work of their branches. */
export const shopServices: ReadonlyMap<string, Handlers> = new Map([
  ['order', orderHandlers],
  ['inventory', inventoryHandlers],
  ['payment', paymentHandlers],
  ['shipping', shippingHandlers],
]);

/** One SKU is soon sold out, and one account soon empty. */
const opening: Opening = {
  units: new Map(skus.map((sku) => [sku, sku === 'rare' ? 6 : 10_000])),
  money: new Map([
    ['rich', 1_000_000],
    ['poor', 20],
  ]),
};

export interface ShopContext {
  readonly timeline: Timeline;
  readonly random: SimRandom;
  readonly api: Api;
  readonly services: ReadonlyMap<string, Service>;
  readonly promises: Promises;
  readonly findings: Findings;
  /** Database time. */
  readonly nowMs: () => number;
  readonly sagas: 'listed' | 'as code';
}

export class Shop {
  private readonly relays: readonly Relay[];
  private readonly desk: Desk;
  private customersAtWork = 0;

  constructor(private readonly context: ShopContext) {
    const { services, nowMs, random, api, promises, findings, sagas } = context;
    this.desk = new Desk(services.get('order')!, services.get('shipping')!, nowMs, sagas);
    this.relays = [...services].map(
      ([name, { database }]) => new Relay(database, { api, promises, findings, random: random.fork(`relay of ${name}`) }),
    );
    for (const [sku, available] of opening.units)
      this.books.inventory.tables.set(`stock ${sku}`, { available, reserved: 0, sold: 0, inspection: 0 } satisfies StockRow);
    for (const [account, balance] of opening.money) this.books.payment.tables.set(`account ${account}`, { balance } satisfies Account);
  }

  /** True if no customer will do anything more, and the coordinator has accepted every transaction. */
  get isQuiet(): boolean {
    return this.customersAtWork === 0 && this.relays.every(({ isIdle }) => isIdle);
  }

  /** The orders arrive within `withinMs`. */
  open(orders: number, withinMs: number): void {
    const { timeline, random, nowMs } = this.context;
    for (const relay of this.relays) void relay.run();
    this.customersAtWork = orders;
    for (let index = 1; index <= orders; index += 1) {
      const own = random.fork(`order ${index}`);
      const customer = new Customer(`o${index}`, { timeline, random: own, desk: this.desk, nowMs });
      timeline.after(own.between(0, withinMs), () => {
        void customer.run().finally(() => {
          this.customersAtWork -= 1;
        });
      });
    }
  }

  /** After a restore of the coordinators' database: begins every transaction again. */
  sendAgain(): void {
    for (const relay of this.relays) relay.sendAgain();
  }

  /** Call it after all transactions have ended. */
  judge(): void {
    judgeBooks(this.books, opening, this.context.findings);
  }

  private get books(): Books {
    const of = (name: string) => this.context.services.get(name)!.database;
    return { order: of('order'), inventory: of('inventory'), payment: of('payment'), shipping: of('shipping') };
  }
}
