/** Freezes money for the order service. The message brings the order's transaction with it, and the handler adds a branch to that. */
import { Controller } from '@nestjs/common';
import { MessagePattern, Payload } from '@nestjs/microservices';
import { AssentClient } from 'assent/client';
import { FreezePayment } from './accounts.js';
import type { Payment } from './contracts/index.js';

/** The service's module adds a guard that admits only the order service. */
@Controller()
export class PaymentController {
  constructor(private readonly assent: AssentClient) {}

  @MessagePattern('payment.freeze')
  async freeze(@Payload('body') payment: Payment) {
    await this.assent.try(FreezePayment, payment);
    return { status: 'frozen' };
  }
}
