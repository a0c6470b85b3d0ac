/** `POST /orders`. If the inventory rejects the order, the customer gets the status 409 and the reason. */
import { Body, Controller, Module, Post, StandardSchemaValidationPipe } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { GracefulShutdownModule, OutboxModule, type OutgoingEvent } from 'assent/participant/nest';
import { z } from 'zod';
import { HOST, modulesOf, setting } from '../shared/modules.js';
import { CheckoutService } from './checkout.service.js';
import { orderModel } from './order.schema.js';

/** The shop's page makes a random id for each attempt to buy, so a double click sends the same one twice. */
const Cart = z.object({ id: z.uuid().toLowerCase(), sku: z.enum(['tea', 'coffee']), quantity: z.int().min(1).max(1000) });

@Controller('orders')
class OrdersController {
  constructor(private readonly orders: CheckoutService) {}

  @Post()
  async place(@Body({ schema: Cart }) { id, sku, quantity }: z.infer<typeof Cart>) {
    await this.orders.checkout({ _id: id, sku, quantity });
    return { status: 'placed' };
  }
}

/** A real service passes `nats`, or the publisher of its broker. */
async function publish({ messageId }: OutgoingEvent): Promise<void> {
  console.log(`Published ${messageId}`);
}

@Module({
  imports: [...modulesOf('order', [orderModel]), OutboxModule.forRoot({ publish }), GracefulShutdownModule.forRoot({ delayMs: 0 })],
  controllers: [OrdersController],
  providers: [CheckoutService],
})
class OrderModule {}

const app = await NestFactory.create(OrderModule, { logger: ['warn', 'error'] });
app.useGlobalPipes(new StandardSchemaValidationPipe());
app.enableShutdownHooks();
await app.listen(setting('PORT'), HOST);
