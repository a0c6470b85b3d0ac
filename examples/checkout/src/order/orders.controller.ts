/** `POST /orders`. A rejected order gets 409 and the reason. After a 503, the outcome is unknown, and the page sends the same cart again. */
import { Body, Controller, Post } from '@nestjs/common';
import { z } from 'zod';
import { CheckoutService } from './checkout.service.js';

const PRICES_IN_CENTS = { tea: 500, coffee: 800 };

/** The shop's page makes a random id for each attempt to pay, so a double click sends the same one twice. */
const Cart = z.object({
  id: z.uuid().toLowerCase(),
  account: z.string().max(40),
  sku: z.enum(['tea', 'coffee']),
  quantity: z.int().min(1).max(1000),
});

@Controller('orders')
export class OrdersController {
  constructor(private readonly orders: CheckoutService) {}

  @Post()
  async place(@Body({ schema: Cart }) cart: z.infer<typeof Cart>) {
    const cents = PRICES_IN_CENTS[cart.sku] * cart.quantity;
    const order = await this.orders.checkout({ ...cart, cents });
    return { status: 'placed', cents: order.cents };
  }
}
