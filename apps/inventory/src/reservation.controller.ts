/** Reserves stock for the order service. The message brings the order's transaction with it, and the handler adds a branch to that. */
import { Controller } from '@nestjs/common';
import { MessagePattern, Payload } from '@nestjs/microservices';
import { AssentClient } from 'assent/client';
import type { OrderLines } from './contracts/index.js';
import { ReserveStock } from './stock/stock.js';

/** The service's module adds a guard that admits only the order service. */
@Controller()
export class ReservationController {
  constructor(private readonly assent: AssentClient) {}

  @MessagePattern('inventory.reserve')
  async reserve(@Payload('body') goods: OrderLines) {
    await this.assent.try(ReserveStock, goods);
    return { status: 'reserved' };
  }
}
