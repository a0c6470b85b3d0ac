/** The global transaction. The reservation is confirmed if the order and its event commit, and cancelled otherwise. */
import { ConflictException, Injectable } from '@nestjs/common';
import { InjectModel } from '@nestjs/mongoose';
import { AssentClient, GlobalTransaction } from 'assent/client';
import { Outbox, Transactions } from 'assent/participant/nest';
import type { ClientSession, Model } from 'mongoose';
import { Order } from './order.schema.js';

@Injectable()
export class CheckoutService {
  constructor(
    readonly assent: AssentClient,
    private readonly transactions: Transactions<ClientSession>,
    private readonly outbox: Outbox<ClientSession>,
    @InjectModel(Order.name) private readonly orders: Model<Order>,
  ) {}

  @GlobalTransaction({
    idempotencyKey: (order: Order) => `checkout-${order._id}`,
    onRepeat(this: CheckoutService, order: Order) {
      return this.storedOrder(order);
    },
  })
  async checkout(order: Order) {
    await this.assent.try('inventory.reserve', { sku: order.sku, quantity: order.quantity });
    await this.transactions.commitWith(
      async (tx) => {
        await this.orders.create(order);
        await this.outbox.publish(tx, 'order.placed', { id: order._id });
      },
      { retry: true },
    );
    return order;
  }

  async storedOrder(order: Order) {
    // A secondary may not have the order yet.
    if ((await this.orders.exists(order).read('primary')) === null) throw new ConflictException('This id belongs to another order');
    return order;
  }
}
