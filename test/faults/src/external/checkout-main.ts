/** An order service on Nest, whose customers get the library's own answer if the payment of their checkout fails. */
import { Body, Controller, Get, Module, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { AssentClient, GlobalTransaction } from 'assent/client';
import { AssentModule } from 'assent/client/nest';
import { z } from 'zod';
import type { Order } from './orders.js';

const env = z.object({ PORT: z.coerce.number(), COORDINATOR_URL: z.string() }).parse(process.env);

@Controller()
class Orders {
  constructor(readonly assent: AssentClient) {}

  @Get('ready')
  ready(): void {
    // The application listens only once it has started.
  }

  @Post('orders')
  @GlobalTransaction({ idempotencyKey: ({ id }: Order) => id, commitsOnReturn: true })
  async checkout(@Body() order: Order): Promise<void> {
    await this.assent.try('payment.card', order);
  }
}

@Module({ imports: [AssentModule.forRoot({ baseUrl: env.COORDINATOR_URL })], controllers: [Orders] })
class OrderModule {}

const app = await NestFactory.create(OrderModule, { logger: ['error', 'warn'] });
await app.listen(env.PORT, '127.0.0.1');
