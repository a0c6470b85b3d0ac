/** Serves the shop's page, stores carts, and lists orders. */
import { Body, Controller, Get, Header, Param, Put, Query } from '@nestjs/common';
import { z } from 'zod';
import { totalOf } from '../shared/order.js';
import { CustomerId } from './access.js';
import { Cart, OrderId, priced } from './catalogue.js';
import { amountOf, keptLines, type Order } from './order.entity.js';
import { Orders } from './orders.js';
import { SHOP_PAGE } from './shop-page.js';

const Page = z.coerce.number().int().min(0).max(100_000).default(0);

@Controller()
export class ShopController {
  constructor(private readonly orders: Orders) {}

  @Get()
  @Header('content-type', 'text/html; charset=utf-8')
  page() {
    return SHOP_PAGE;
  }

  @Put('orders/:id')
  async fill(@Param('id', { schema: OrderId }) id: string, @Body({ schema: Cart }) cart: Cart, @CustomerId() customerId: string) {
    return viewOf(await this.orders.fill(id, customerId, priced(cart)));
  }

  @Get('orders/:id')
  async show(@Param('id', { schema: OrderId }) id: string, @CustomerId() customerId: string) {
    return viewOf(await this.orders.find({ id, customerId }));
  }

  @Get('orders')
  async list(@Query('page', { schema: Page }) page: number, @CustomerId() customerId: string) {
    const { orders, hasOlder } = await this.orders.pageOf(customerId, page);
    return { orders: orders.map(viewOf), hasOlder };
  }
}

function viewOf(order: Order) {
  const { id, status, lines, returns, payment } = order;
  const kept = status === 'cancelled' ? [] : keptLines(order);
  const refundCents = status === 'cancelled' ? (payment?.amount ?? 0) : amountOf(returns);
  return { id, status, lines, returns, kept, totalCents: totalOf(lines), refundCents };
}
