/** `POST /purchases` orders and pays in one request. A declined card gets the status 409. */
import { Body, Controller, Post } from '@nestjs/common';
import { z } from 'zod';
import { CustomerId } from './access.js';
import { Cart, ChosenCard, OrderId, priced } from './catalogue.js';
import { Orders } from './orders.js';
import { Purchases } from './purchases.js';

const Wish = z.object({ id: OrderId, ...Cart.shape, ...ChosenCard.shape });

@Controller('purchases')
export class PurchasesController {
  constructor(
    private readonly orders: Orders,
    private readonly purchases: Purchases,
  ) {}

  @Post()
  async buy(@Body({ schema: Wish }) wish: z.infer<typeof Wish>, @CustomerId() customerId: string) {
    await this.purchases.buy({ id: wish.id, customerId, lines: priced(wish) }, await this.orders.cardOf(customerId, wish));
    return { status: 'committed' };
  }
}
