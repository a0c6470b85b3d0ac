/** The truths of a shop after all orders have ended: units kept, sold and paid for agree, and no order is both paid and cancelled. */
import type { LocalDatabase } from '../participant/local-database.js';
import type { Findings } from '../truth/index.js';
import { type Account, type LedgerEntry, type Parcel, PRICE, type StockRow } from './goods-and-money.js';
import type { Order } from './order.js';

/** The databases of the four services. */
export interface Books {
  readonly order: LocalDatabase;
  readonly inventory: LocalDatabase;
  readonly payment: LocalDatabase;
  readonly shipping: LocalDatabase;
}

export interface Opening {
  /** By SKU. */
  readonly units: ReadonlyMap<string, number>;
  /** By account. */
  readonly money: ReadonlyMap<string, number>;
}

export function judgeBooks(books: Books, opening: Opening, findings: Findings): void {
  const orders = rowsOf<Order>(books.order, 'order ');
  const paid = rowsOf<LedgerEntry>(books.payment, 'paid ');
  const parcels = rowsOf<Parcel>(books.shipping, 'parcel ');
  for (const [id, order] of orders) {
    const add = (detail: string) => findings.add('C', id, detail);
    const keeps = unitsKept(order);
    const cost = paid.get(id)?.paid ?? 0;
    if (order.status === 'awaiting_payment' || order.status === 'paying') add(`the order is still ${order.status}`);
    if (order.status === 'cancelled' && cost !== 0) add(`the order is cancelled, and ${cost} is paid for it`);
    if (cost !== keeps * PRICE) add(`the customer keeps ${keeps} units and has paid ${cost} for them`);
    if (order.returned !== order.refunded) add(`${order.returned} units are booked as returned, and ${order.refunded} are refunded`);
    judgeParcel(order, parcels.get(id), add);
  }
  judgeStock(books, opening, orders, findings);
  judgeMoney(books, opening, paid, findings);
}

function unitsKept({ status, purchase, refunded }: Order): number {
  return status === 'confirmed' ? purchase.quantity - refunded : 0;
}

function judgeParcel({ status, purchase }: Order, parcel: Parcel | undefined, add: (detail: string) => void): void {
  if (status === 'confirmed' && parcel?.ordered !== purchase.quantity)
    add(`the order is paid, and ${parcel?.ordered ?? 0} units are packed`);
  if (parcel === undefined || parcel.handedOver === null) return;
  const left = parcel.ordered - parcel.withdrawn;
  if (parcel.handedOver !== left) add(`${parcel.handedOver} units were handed over, and ${left} were left in the parcel`);
}

function judgeStock(books: Books, { units }: Opening, orders: ReadonlyMap<string, Order>, findings: Findings): void {
  for (const [sku, stock] of rowsOf<StockRow>(books.inventory, 'stock ')) {
    const add = (detail: string) => findings.add('C', '', `${sku}: ${detail}`);
    const kept = [...orders.values()].filter(({ purchase }) => purchase.sku === sku).reduce((sum, order) => sum + unitsKept(order), 0);
    const total = stock.available + stock.reserved + stock.sold + stock.inspection;
    if (stock.reserved !== 0) add(`${stock.reserved} units are still reserved`);
    if (stock.sold !== kept) add(`${stock.sold} units are sold, and customers keep ${kept}`);
    if (total !== units.get(sku)) add(`${total} units are there instead of ${units.get(sku)}`);
    if (Math.min(stock.available, stock.reserved, stock.sold, stock.inspection) < 0)
      add(`a quantity is negative: ${JSON.stringify(stock)}`);
  }
}

function judgeMoney(books: Books, { money }: Opening, paid: ReadonlyMap<string, LedgerEntry>, findings: Findings): void {
  const sum = (amounts: Iterable<number>) => [...amounts].reduce((total, amount) => total + amount, 0);
  const left = sum([...rowsOf<Account>(books.payment, 'account ').values()].map(({ balance }) => balance));
  const spent = sum([...paid.values()].map((entry) => entry.paid));
  if (left + spent !== sum(money.values()))
    findings.add('C', '', `accounts hold ${left}, and ${spent} is spent, of ${sum(money.values())}`);
}

function rowsOf<T extends object>(database: LocalDatabase, prefix: string): ReadonlyMap<string, T> {
  return new Map([...database.tables].filter(([key]) => key.startsWith(prefix)).map(([key, row]) => [key.slice(prefix.length), row as T]));
}
