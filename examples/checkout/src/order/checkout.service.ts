/** The global transaction. All three branches are confirmed if the method returns, and cancelled if it throws or its process dies. */
import { Inject, Injectable } from '@nestjs/common';
import { ClientProxy } from '@nestjs/microservices';
import { AssentClient, GlobalTransaction } from 'assent/client';
import { lastValueFrom } from 'rxjs';
import type { Order } from '../shared/order.js';

@Injectable()
export class CheckoutService {
  constructor(
    private readonly assent: AssentClient,
    @Inject('INVENTORY') private readonly inventory: ClientProxy,
    @Inject('PAYMENT') private readonly payment: ClientProxy,
  ) {}

  @GlobalTransaction({ idempotencyKey: (order: Order) => `checkout-${order.id}` })
  async checkout(order: Order) {
    await this.assent.try('order.create', order);
    await lastValueFrom(this.inventory.send('reserve', order));
    await lastValueFrom(this.payment.send('freeze', order));
  }
}
