/** The order service: each change of an order is a step, and one row decides its races. */
import { BusinessRejection } from '@assent/participant';
import type { LocalTransaction } from '../participant/local-database.js';
import type { Handlers, Purchase } from '../participant/order-steps.js';
import { beginWith } from './outbox.js';
import { expire, type GoodsReturn, release, ship } from './transactions.js';

export interface Order {
  /** `placed`: held by its transaction alone, which may still be refused. */
  readonly status: 'placed' | 'awaiting_payment' | 'paying' | 'confirmed' | 'cancelled';
  readonly purchase: Purchase;
  /** Units that are returned or on their way back. */
  readonly returned: number;
  /** Units whose return is complete. */
  readonly refunded: number;
  readonly isShipped: boolean;
}

export function orderIn(tx: Pick<LocalTransaction, 'find'>, id: string): Order | undefined {
  return tx.find<Order>(`order ${id}`);
}

export function changeOrder(tx: LocalTransaction, order: Order): void {
  tx.put(`order ${order.purchase.order}`, order);
}

export function newOrder(purchase: Purchase): Order {
  return { status: 'placed', purchase, returned: 0, refunded: 0, isShipped: false };
}

/** Cancels an order that waits for its payment, and gives its units back. */
export function cancelUnpaid(tx: LocalTransaction, order: Order): void {
  changeOrder(tx, { ...order, status: 'cancelled' });
  beginWith(tx, release(order.purchase));
}

/** A restore may have lost the order; the payload holds all of it. */
function orderOf(tx: LocalTransaction, purchase: Purchase): Order {
  return orderIn(tx, purchase.order) ?? newOrder(purchase);
}

export const orderHandlers: Handlers = {
  'order.open action': (tx, purchase) => {
    changeOrder(tx, { ...orderOf(tx, purchase), status: 'awaiting_payment' });
    beginWith(tx, expire(purchase));
  },
  'order.expire deliver': (tx, purchase, nowMs) => {
    const order = orderOf(tx, purchase);
    // A restored database may have lost `order.open`.
    if (order.status === 'placed' || order.status === 'paying' || nowMs < purchase.payUntilMs) return 'pending';
    if (order.status === 'awaiting_payment') cancelUnpaid(tx, order);
    return null;
  },
  'order.pay action': (tx, purchase) => {
    const order = orderOf(tx, purchase);
    if (order.status !== 'awaiting_payment') throw new BusinessRejection('NOT_PAYABLE', `the order is ${order.status}`);
    changeOrder(tx, { ...order, status: 'paying' });
  },
  'order.pay compensate': (tx, purchase) => changeOrder(tx, { ...orderOf(tx, purchase), status: 'awaiting_payment' }),
  'order.confirm deliver': (tx, purchase) => {
    changeOrder(tx, { ...orderOf(tx, purchase), status: 'confirmed' });
    beginWith(tx, ship(purchase));
  },
  'order.return action': (tx, payload) => {
    const { returns } = payload as GoodsReturn;
    const order = orderOf(tx, payload);
    const left = payload.quantity - order.returned;
    if (returns > left) throw new BusinessRejection('RETURN_TOO_LARGE', `${left} units are left`);
    changeOrder(tx, { ...order, returned: order.returned + returns });
  },
  'order.return compensate': (tx, payload) => {
    const order = orderOf(tx, payload);
    changeOrder(tx, { ...order, returned: order.returned - (payload as GoodsReturn).returns });
  },
  'order.returned deliver': (tx, payload) => {
    const order = orderOf(tx, payload);
    const refunded = order.refunded + (payload as GoodsReturn).returns;
    const isCancelled = refunded === payload.quantity && !order.isShipped;
    changeOrder(tx, { ...order, refunded, status: isCancelled ? 'cancelled' : order.status });
  },
  'order.shipped deliver': (tx, purchase) => changeOrder(tx, { ...orderOf(tx, purchase), isShipped: true }),
};
