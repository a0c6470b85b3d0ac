/** The shop's requests: each is one local transaction that stores what it has begun, so that a repeat changes nothing. */
import type { BeginRequest } from '@assent/engine';
import type { LocalTransaction } from '../participant/local-database.js';
import type { Purchase } from '../participant/order-steps.js';
import type { Service } from '../participant/service.js';
import { parcelIn } from './goods-and-money.js';
import { cancelUnpaid, changeOrder, newOrder, orderIn } from './order.js';
import { beginWith, hasBegun } from './outbox.js';
import { asCode, type GoodsReturn, gidOf, handedOver, pay, reserve, returnAfterHandOver, returnBeforeHandOver } from './transactions.js';

export class Desk {
  constructor(
    private readonly orders: Service,
    private readonly shipping: Service,
    private readonly nowMs: () => number,
    private readonly sagas: 'listed' | 'as code',
  ) {}

  /** Every request resolves to false if its outcome is unknown, so that the customer has to repeat it. */
  place(purchase: Purchase): Promise<boolean> {
    return this.orders.request((tx) => {
      if (this.begin(tx, reserve(purchase))) changeOrder(tx, newOrder(purchase));
    });
  }

  pay({ order: id, payUntilMs }: Purchase, payment: string): Promise<boolean> {
    return this.orders.request((tx) => {
      const order = orderIn(tx, id);
      if (order?.status === 'awaiting_payment' && this.nowMs() < payUntilMs) this.begin(tx, pay(order.purchase, payment));
    });
  }

  /** An unpaid order ends at once, a paid one by the return of all that is left. */
  cancel(purchase: Purchase): Promise<boolean> {
    return this.orders.request((tx) => {
      const order = orderIn(tx, purchase.order);
      if (order?.status === 'awaiting_payment') cancelUnpaid(tx, order);
      else this.beginReturn(tx, { ...purchase, returnId: 'cancel', returns: purchase.quantity - (order?.returned ?? 0) });
    });
  }

  giveBack(goods: GoodsReturn): Promise<boolean> {
    return this.orders.request((tx) => this.beginReturn(tx, goods));
  }

  /** The warehouse hands over what is left in the parcel. */
  handOver(purchase: Purchase): Promise<boolean> {
    return this.shipping.request((tx) => {
      const parcel = parcelIn(tx, purchase.order);
      const units = parcel.ordered - parcel.withdrawn;
      if (parcel.handedOver !== null || units <= 0) return;
      tx.put(`parcel ${purchase.order}`, { ...parcel, handedOver: units });
      beginWith(tx, handedOver(purchase));
    });
  }

  private beginReturn(tx: LocalTransaction, goods: GoodsReturn): void {
    const order = orderIn(tx, goods.order);
    if (order?.status !== 'confirmed' || goods.returns <= 0 || hasBegun(tx, gidOf(goods))) return;
    this.begin(tx, order.isShipped ? returnAfterHandOver(goods) : returnBeforeHandOver(goods));
  }

  private begin(tx: LocalTransaction, saga: BeginRequest): boolean {
    return beginWith(tx, this.sagas === 'as code' ? asCode(saga) : saga);
  }
}
