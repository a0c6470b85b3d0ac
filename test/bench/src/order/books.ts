/** The orders that a benchmark places, and the check that the three databases show exactly those. */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { comesTrue } from '../../../support/until.js';
import { type Carts, fillCart } from '../cart/forms.js';
import type { Database } from '../ground.js';
import { type LongOrder, type Order, type Role, SLOW_SKU } from './business.js';

/** So many articles and accounts that concurrent orders do not wait for one another's rows. */
const ROWS = 1_000;
const IDS = [...Array.from({ length: ROWS }, (_, id) => String(id)), SLOW_SKU];
const OPENING_BALANCE = 1_000_000;
const PRICE = 100;
/** The last service declines one order in so many, which the other two must then undo. */
const DECLINED_EVERY = 10;

/** With `hot`, every order takes the same article. With `steps`, it is a long saga. */
export type Purchases = 'spread' | 'hot' | Pick<LongOrder, 'steps'> | Carts;

/** Tells whether the order has committed. */
type Place = (order: Order | LongOrder) => Promise<boolean>;

export class Books {
  private started = 0;
  private committed = 0;
  /** The units of stock that the committed orders and the long sagas have taken. */
  private units = 0;

  constructor(private readonly databases: Readonly<Record<Role, Database>>) {}

  /** Adds the articles and accounts, unless they exist. */
  async open(): Promise<void> {
    const rows = IDS.map((id) => `('${id}', ${OPENING_BALANCE}, 0, 0)`);
    for (const { connection } of [this.databases.inventory, this.databases.payment]) {
      const [present] = await connection.query('SELECT id FROM balance LIMIT 1');
      if (present.length === 0) await connection.query(`INSERT INTO balance (id, available, held, spent) VALUES ${rows.join(', ')}`);
    }
  }

  /** Places the next order, and throws if it has the wrong outcome. */
  async enter(purchases: Purchases, place: Place): Promise<void> {
    this.started += 1;
    const row = String(this.started % ROWS);
    if (typeof purchases === 'object' && 'steps' in purchases)
      return this.enterLong({ id: randomUUID(), sku: row, account: row, cents: PRICE, ...purchases }, place);
    const isAffordable = this.started % DECLINED_EVERY !== 0;
    const cents = isAffordable ? PRICE : OPENING_BALANCE + 1;
    const cart = typeof purchases === 'object' ? fillCart(purchases) : undefined;
    const hasCommitted = await place({
      id: randomUUID(),
      sku: purchases === 'hot' ? '0' : row,
      account: row,
      cents,
      ...(cart && { cart }),
    });
    if (hasCommitted !== isAffordable) throw new Error(`an order of ${cents} cents was ${hasCommitted ? 'placed' : 'declined'}`);
    if (hasCommitted) this.count(cart?.skus.length ?? 1);
  }

  /** Places an order for the slow article, which may fail in a burst. Tells whether it has committed. */
  async enterSlow(place: Place): Promise<boolean> {
    this.started += 1;
    const hasCommitted = await place({ id: randomUUID(), sku: SLOW_SKU, account: String(this.started % ROWS), cents: PRICE });
    if (hasCommitted) this.count(1);
    return hasCommitted;
  }

  private count(lines: number): void {
    this.committed += 1;
    this.units += lines;
  }

  private async enterLong(order: LongOrder, place: Place): Promise<void> {
    if (!(await place(order))) throw new Error(`a saga of ${order.steps} steps has not committed`);
    this.units += order.steps;
  }

  /**
   * Throws unless every committed order has taken effect once in each service, and nothing is still reserved. It waits for that, because
   * a response can precede the confirms or cancels, and returns the `performance.now()` at which it found the books exact.
   */
  async check(): Promise<number> {
    let readAtMs = 0;
    const readsExact = async () => {
      readAtMs = performance.now();
      return isDeepStrictEqual(await this.read(), this.expected());
    };
    const areExact = await comesTrue(readsExact, { everyMs: 20, withinMs: 60_000 });
    if (!areExact) throw new Error(`the books show ${JSON.stringify(await this.read())} instead of ${JSON.stringify(this.expected())}`);
    return readAtMs;
  }

  private expected(): Record<Role, object> {
    const orders = this.committed;
    const balance = (spent: number) => ({ available: IDS.length * OPENING_BALANCE - spent, held: 0, spent });
    return { order: { placed: orders, pending: 0 }, inventory: balance(this.units), payment: balance(orders * PRICE) };
  }

  private async read(): Promise<Record<Role, object>> {
    const countOf = (status: string) => `COUNT(CASE WHEN status = '${status}' THEN 1 END) AS ${status}`;
    const balance = 'SELECT SUM(available) AS available, SUM(held) AS held, SUM(spent) AS spent FROM balance';
    return {
      order: await this.sums('order', `SELECT ${countOf('placed')}, ${countOf('pending')} FROM purchase`),
      inventory: await this.sums('inventory', balance),
      payment: await this.sums('payment', balance),
    };
  }

  private async sums(role: Role, sql: string): Promise<object> {
    const [[row = {}]] = await this.databases[role].connection.query(sql);
    return Object.fromEntries(Object.entries(row).map(([name, sum]) => [name, Number(sum)]));
  }
}
