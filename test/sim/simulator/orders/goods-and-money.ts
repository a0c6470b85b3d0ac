/** The services behind the order service: stock, accounts and parcels. */
import { BusinessRejection } from '@assent/participant';
import type { LocalTransaction } from '../participant/local-database.js';
import type { Handlers, Purchase } from '../participant/order-steps.js';
import type { GoodsReturn } from './transactions.js';

/** Each unit is in one of these places. */
export interface StockRow {
  readonly available: number;
  readonly reserved: number;
  readonly sold: number;
  readonly inspection: number;
}

export interface Parcel {
  /** Units that shipping was asked to pack. */
  readonly ordered: number;
  /** Units that were returned before the hand-over. */
  readonly withdrawn: number;
  /** Units in the parcel when it was handed over; `null`: it is still here. */
  readonly handedOver: number | null;
}

export const PRICE = 3;

function move(tx: LocalTransaction, sku: string, from: keyof StockRow, to: keyof StockRow, quantity: number): void {
  const row = tx.find<StockRow>(`stock ${sku}`)!;
  if (from === 'available' && row.available < quantity) throw new BusinessRejection('OUT_OF_STOCK', `${row.available} units are left`);
  tx.put(`stock ${sku}`, { ...row, [from]: row[from] - quantity, [to]: row[to] + quantity });
}

function hold(tx: LocalTransaction, { order, quantity }: Purchase): void {
  tx.put(`hold ${order}`, { quantity });
}

function unhold(tx: LocalTransaction, { order }: Purchase): void {
  tx.put(`hold ${order}`, { quantity: 0 });
}

function isHeld(tx: LocalTransaction, { order, quantity }: Purchase): boolean {
  return tx.find<{ readonly quantity: number }>(`hold ${order}`)?.quantity === quantity;
}

export const inventoryHandlers: Handlers = {
  'inventory.hold action': (tx, purchase) => {
    move(tx, purchase.sku, 'available', 'reserved', purchase.quantity);
    hold(tx, purchase);
  },
  'inventory.hold compensate': (tx, purchase) => {
    move(tx, purchase.sku, 'reserved', 'available', purchase.quantity);
    unhold(tx, purchase);
  },
  'inventory.release deliver': (tx, purchase) => {
    move(tx, purchase.sku, 'reserved', 'available', purchase.quantity);
    unhold(tx, purchase);
  },
  'inventory.sellHeld action': (tx, purchase) => {
    if (!isHeld(tx, purchase)) throw new BusinessRejection('HOLD_GONE', 'nothing is held for this order');
    move(tx, purchase.sku, 'reserved', 'sold', purchase.quantity);
    unhold(tx, purchase);
  },
  'inventory.sellHeld compensate': (tx, purchase) => {
    move(tx, purchase.sku, 'sold', 'reserved', purchase.quantity);
    hold(tx, purchase);
  },
  'inventory.takeBack deliver': (tx, payload) => move(tx, payload.sku, 'sold', 'available', (payload as GoodsReturn).returns),
  'inventory.inspect deliver': (tx, payload) => move(tx, payload.sku, 'sold', 'inspection', (payload as GoodsReturn).returns),
};

export interface Account {
  readonly balance: number;
}

/** What an order has cost so far. */
export interface LedgerEntry {
  readonly paid: number;
}

function charge(tx: LocalTransaction, { account, order }: Purchase, amount: number): void {
  const { balance } = tx.find<Account>(`account ${account}`)!;
  if (amount > balance) throw new BusinessRejection('INSUFFICIENT_FUNDS', `the balance is ${balance}`);
  tx.put(`account ${account}`, { balance: balance - amount } satisfies Account);
  const paid = tx.find<LedgerEntry>(`paid ${order}`)?.paid ?? 0;
  tx.put(`paid ${order}`, { paid: paid + amount } satisfies LedgerEntry);
}

export const paymentHandlers: Handlers = {
  'payment.charge action': (tx, purchase) => charge(tx, purchase, purchase.quantity * PRICE),
  'payment.refund deliver': (tx, payload) => charge(tx, payload, -(payload as GoodsReturn).returns * PRICE),
};

export function parcelIn(tx: Pick<LocalTransaction, 'find'>, order: string): Parcel {
  return tx.find<Parcel>(`parcel ${order}`) ?? { ordered: 0, withdrawn: 0, handedOver: null };
}

/** `prepare` and `withdraw` change different numbers, so either may arrive first. */
export const shippingHandlers: Handlers = {
  'shipping.prepare deliver': (tx, { order, quantity }) => tx.put(`parcel ${order}`, { ...parcelIn(tx, order), ordered: quantity }),
  'shipping.withdraw action': (tx, payload) => {
    const parcel = parcelIn(tx, payload.order);
    if (parcel.handedOver !== null) throw new BusinessRejection('HANDED_OVER', 'the parcel is on its way');
    tx.put(`parcel ${payload.order}`, { ...parcel, withdrawn: parcel.withdrawn + (payload as GoodsReturn).returns });
  },
};
