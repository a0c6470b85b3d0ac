/** Refunds a payment in a saga of its own, which retries for days and then waits for an operator. */
import { Injectable } from '@nestjs/common';
import { AssentClient } from 'assent/client';
import { Saga, type SagaContext } from 'assent/participant';
import Stripe from 'stripe';
import { ignore } from './errors.js';

/** Stands for the payment of an order whose total is zero. */
export const FREE = 'free';

@Injectable()
export class Refund {
  constructor(
    private readonly stripe: Stripe,
    private readonly assent: AssentClient,
  ) {}

  async start(paymentId: string) {
    if (paymentId === FREE) return;
    await this.assent.handle(Refund).start({ paymentId }, { gid: `refund-${paymentId}` });
  }

  @Saga('payment.refund', { policy: 'patient' })
  async run({ paymentId }: { paymentId: string }, saga: SagaContext) {
    await saga.run('refund', () => this.send(paymentId), { pivot: true });
  }

  /** It is safe to repeat, because Stripe refuses to refund a payment twice. */
  async send(paymentId: string) {
    const refund = await this.stripe.refunds.create({ payment_intent: paymentId }).catch(ignore('charge_already_refunded'));
    if (refund?.status === 'failed') throw new Error(`The refund of ${paymentId} has failed`);
  }
}
