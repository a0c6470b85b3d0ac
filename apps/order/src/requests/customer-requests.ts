/**
 * What customers can do with an order after placing it: pay for it, return goods, or cancel it. Each class validates one kind of request,
 * and has `OrderRequests` carry it out.
 */
import { executeSql } from '@assent/service';
import { Injectable } from '@nestjs/common';
import { LocalTransactions, Outbox } from 'assent/participant';
import { DataSource, type EntityManager, Not } from 'typeorm';
import type { ReturnOrder } from '../contracts/index.js';
import { OrderTransactions } from '../order-transactions.js';
import { Order, type OrderLine, refundFor } from '../orders/order.js';
import { databaseNowMs, Orders } from '../orders/orders.js';
import { type Objection, objectionToCancel, objectionToPayment, objectionToReturn, orderExpired, unitsLeft } from './objections.js';
import { type IsSameRequest, OrderRequest, OrderRequests, type RequestOutcome } from './order-requests.js';

/** Carries out `POST /orders/{id}/payments`, by which a customer pays an order that was placed with `pay: later`. */
@Injectable()
export class Payments {
  constructor(
    private readonly dataSource: DataSource,
    private readonly requests: OrderRequests,
    private readonly transactions: OrderTransactions,
  ) {}

  /** Pays for an order. `id` is the `Idempotency-Key`. If the order is not payable, no transaction starts and nothing is stored. */
  async pay(order: Order, id: string, account: string): Promise<RequestOutcome> {
    const isSame: IsSameRequest = (stored) => stored.kind === 'payment' && stored.account === account;
    const present = await this.requests.find(order.id, id, isSame);
    if (present !== null) return this.requests.outcome(present);
    const objection = await this.objection(order);
    if (objection !== null) return { status: 'refused', ...objection };
    const request = { orderId: order.id, id, content: { kind: 'payment', account }, isSame } as const;
    return this.requests.begin(request, (gid) => this.transactions.pay(order, { id, gid }, account));
  }

  /**
   * Returns why the order cannot be paid, or `null`. The payment deadline is checked only here and not in the steps, so a payment that was
   * requested in time may still succeed shortly after the deadline.
   */
  private async objection(order: Order): Promise<Objection | null> {
    const objection = objectionToPayment(order);
    if (objection !== null) return objection;
    return (order.payUntilMs ?? 0) <= (await databaseNowMs(this.dataSource.manager)) ? orderExpired : null;
  }
}

/** Handles returns. Units that have not shipped yet stay in the warehouse, and units that have shipped are inspected by the merchant. */
@Injectable()
export class Returns {
  constructor(
    private readonly requests: OrderRequests,
    private readonly transactions: OrderTransactions,
  ) {}

  /** Returns units of an order. `id` is the `Idempotency-Key`. If they cannot be returned, no transaction starts and nothing is stored. */
  async takeBack(order: Order, id: string, lines: OrderLine[]): Promise<RequestOutcome> {
    const isSame: IsSameRequest = (stored) => stored.kind === 'return' && JSON.stringify(stored.lines) === JSON.stringify(lines);
    const present = await this.requests.find(order.id, id, isSame);
    return present === null ? this.begin(order, { id, kind: 'return', lines, isSame }) : this.requests.outcome(present);
  }

  /** Starts a return that is not stored yet. `Cancels` also uses it to return all remaining units. */
  async begin(
    order: Order,
    { id, kind, lines, isSame }: Pick<ReturnOrder, 'kind' | 'lines'> & { readonly id: string; readonly isSame: IsSameRequest },
  ): Promise<RequestOutcome> {
    const objection = objectionToReturn(order);
    if (objection !== null) return { status: 'refused', ...objection };
    const refund = refundFor(order, lines);
    if (refund === null) return { status: 'refused', code: 'NOT_RETURNABLE', message: 'the order has no price for one of the lines' };
    const request = { orderId: order.id, id, content: { kind, lines }, isSame };
    return this.requests.begin(request, (gid) => {
      const returned = { id, gid, kind };
      return order.shippedAtMs === null
        ? this.transactions.withdraw(order, returned, lines, refund)
        : this.transactions.inspect(order, returned, lines, refund);
    });
  }
}

/** The result of a cancellation. `lines` lists the units that it returns, and is empty if the order was not paid. */
interface Cancelled {
  readonly outcome: RequestOutcome;
  readonly lines: readonly OrderLine[];
}

/** Any stored cancellation counts as the same request, because its lines come from earlier returns and not from the customer. */
const isCancel: IsSameRequest = ({ kind }) => kind === 'cancel';
const nothingReturned: Cancelled = { outcome: { status: 'done' }, lines: [] };

/** Cancels orders: an unpaid one with a single UPDATE, and a confirmed one by returning all units that have not been returned yet. */
@Injectable()
export class Cancels {
  constructor(
    private readonly dataSource: DataSource,
    private readonly outbox: Outbox,
    private readonly orders: Orders,
    private readonly requests: OrderRequests,
    private readonly returns: Returns,
    private readonly transactions: OrderTransactions,
  ) {}

  /** Cancels an order. `key` is the `Idempotency-Key`. Throws a `ServiceProblem` if a payment or return of this order has the same key. */
  async cancel(id: string, key: string): Promise<Cancelled> {
    const isRepeated = (await this.requests.find(id, key, isCancel)) !== null;
    if (!isRepeated && (await this.cancelUnpaid(id))) return nothingReturned;
    const order = await this.orders.require(id);
    if (!isRepeated && order.status !== 'confirmed') {
      const objection = objectionToCancel(order);
      return objection === null ? nothingReturned : { outcome: { status: 'refused', ...objection }, lines: [] };
    }
    const first = await this.returnRest(order, key);
    // If another return has taken some of the units in the meantime, try once more. The rejected attempt has used the id `key`, so the
    // second attempt uses the order's id, under which a retried cancellation finds it again.
    return isTooLarge(first) ? this.returnRest(order, order.id) : first;
  }

  /** Cancels an order that is awaiting payment. Returns false if the order has any other status. */
  private cancelUnpaid(id: string): Promise<boolean> {
    return LocalTransactions.of(this.dataSource).run(
      async (manager) => {
        if ((await executeSql(manager, setCancelled, [Date.now(), id])) === 0) return false;
        await this.outbox.begin(manager, this.transactions.release(await manager.findOneByOrFail(Order, { id })));
        return true;
      },
      { retry: true },
    );
  }

  /** Starts a return of all remaining units with the id `id`. If that return already exists, only reads its outcome. */
  private async returnRest(order: Order, id: string): Promise<Cancelled> {
    const present = await this.requests.find(order.id, id, isCancel);
    if (present?.content.kind === 'cancel') return { outcome: await this.requests.outcome(present), lines: present.content.lines };
    if (order.shippedAtMs !== null) return { outcome: { status: 'refused', ...handedOver }, lines: [] };
    // A return in progress may still abort, and its units would then be shipped although the order was reported as cancelled.
    await Promise.all((await returnsInProgress(this.dataSource.manager, order)).map((other) => this.requests.outcome(other)));
    const lines = await this.unitsToCancel(order);
    if (lines.length === 0) return { outcome: { status: 'under_way' }, lines };
    return { outcome: await this.returns.begin(order, { id, lines, kind: 'cancel', isSame: isCancel }), lines };
  }

  /** The units that have not been returned, or none while a return is in progress. The steps of returns take the same row lock. */
  private unitsToCancel(order: Order): Promise<OrderLine[]> {
    return LocalTransactions.of(this.dataSource).run(
      async (manager) => {
        await executeSql(manager, 'UPDATE customer_order SET status = status WHERE id = ?', [order.id]);
        return (await returnsInProgress(manager, order)).length > 0 ? [] : unitsLeft(manager, order);
      },
      { retry: true },
    );
  }
}

function returnsInProgress(manager: EntityManager, order: Order): Promise<OrderRequest[]> {
  return manager.findBy(OrderRequest, { orderId: order.id, kind: Not('payment'), state: 'begun' });
}

const setCancelled = `UPDATE customer_order SET status = 'cancelled', updated_at = ? WHERE id = ? AND status = 'awaiting_payment'`;

const handedOver = { code: 'HANDED_OVER', message: 'the goods have left the warehouse; return them after they have arrived' };

function isTooLarge({ outcome }: Cancelled): boolean {
  return outcome.status === 'refused' && outcome.code === 'RETURN_TOO_LARGE';
}
