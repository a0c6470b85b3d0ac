/** The steps that open a link to the payment page, and that ask whether it has been paid. */
import { Logger } from '@nestjs/common';
import { Action, Compensate, type ExternalContext, SagaStep } from 'assent/participant';
import Stripe from 'stripe';
import { setting } from '../../../../examples/payments/src/shared/settings.js';
import { rejectIfInvalid } from './errors.js';
import { Links } from './links.js';

type Order = { sku: string; quantity: number; cents: number };
type Link = { id: string; url: string | null };

@SagaStep('payment.open', { external: true, idempotent: true })
export class OpenPayment {
  private readonly thanksUrl = setting('THANKS_URL');

  constructor(
    private readonly stripe: Stripe,
    private readonly links: Links,
  ) {}

  /** No customer sees the URL before this returns, so a repeat may open a second link. */
  @Action()
  async open({ sku, quantity, cents }: Order, { gid, idempotencyKey }: ExternalContext): Promise<Link> {
    const price = { currency: 'eur', unit_amount: cents, product_data: { name: `${quantity} × ${sku}` } };
    const { id, url } = await this.stripe.checkout.sessions
      .create({
        mode: 'payment',
        line_items: [{ price_data: price, quantity: 1 }],
        allowed_payment_method_types: ['card'],
        success_url: this.thanksUrl,
        client_reference_id: gid,
        metadata: { idempotencyKey }, // An operator finds the link by this.
      })
      .catch(rejectIfInvalid);
    await this.links.add(id, gid);
    return { id, url };
  }

  @Compensate()
  async close(_order: Order, { forwardResult: { id } }: ExternalContext<Link>) {
    await this.links.close(id);
  }
}

@SagaStep('payment.check', { external: true, idempotent: true })
export class CheckPayment {
  constructor(private readonly links: Links) {}

  @Action()
  async check({ id }: Link, { idempotencyKey }: ExternalContext) {
    if (await this.links.paymentOf(id)) return { isPaid: true };
    // If this fails, the saga aborts, and `close` tries again.
    await this.links.expire(id, { idempotencyKey }).catch((error) => Logger.warn(error));
    return { isPaid: (await this.links.paymentOf(id)) !== null };
  }

  /** Without this, an order that is cancelled during a failing check would end as mixed. */
  @Compensate()
  leaveToClose() {}
}
