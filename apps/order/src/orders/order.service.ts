/** Places an order: prices it, stores it, runs its transaction, and records the outcome. */
import { Injectable, Optional } from '@nestjs/common';
import { Catalogue } from '../catalogue.js';
import { RpcOrders } from '../rpc/rpc-orders.js';
import { Checkout } from './checkout.js';
import { type Order, OrderModes, type PlaceOrder } from './order.js';
import { OrderIntake } from './order-intake.js';
import { Orders } from './orders.js';

@Injectable()
export class OrderService {
  constructor(
    private readonly modes: OrderModes,
    private readonly intake: OrderIntake,
    private readonly catalogue: Catalogue,
    private readonly orders: Orders,
    private readonly checkout: Checkout,
    @Optional() private readonly rpcOrders?: RpcOrders,
  ) {}

  /** Returns the order, with the status `placed` if the wait ends before its outcome is known. It is safe to retry with the same key. */
  async place(idempotencyKey: string, wanted: PlaceOrder): Promise<Order> {
    this.modes.require(wanted.mode);
    return this.intake.admit(idempotencyKey, wanted, {
      price: async () => this.orders.draft(idempotencyKey, wanted, await this.catalogue.priced(wanted.lines)),
      store: (draft, waitMs) => this.store(draft, waitMs),
      run: (order, waiting) => this.checkout.run(order, waiting),
      record: (order, outcome) => this.orders.setOutcome(order, outcome),
    });
  }

  /** An order with the mode `rpc` is stored by a branch of its transaction, and any other before its transaction starts. */
  private store(draft: Order, waitMs: number): Promise<Order> {
    if (draft.mode !== 'rpc' || this.rpcOrders === undefined) return this.orders.insert(draft);
    return this.rpcOrders.place(draft, waitMs);
  }

  /** Reads the outcome of an undecided order from the coordinator, and stores it. */
  async readOutcome(order: Order): Promise<void> {
    await this.orders.markChecked(order);
    const outcome = await this.checkout.outcome(order);
    if (outcome !== null) await this.orders.setOutcome(order, outcome);
  }
}
