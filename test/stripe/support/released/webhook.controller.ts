/** Receives Stripe's events. Any error makes Stripe send the event again. */
import { BadRequestException, Controller, Headers, HttpCode, Post, RawBody } from '@nestjs/common';
import { AssentClient } from 'assent/client';
import Stripe from 'stripe';
import { setting } from '../../../../examples/payments/src/shared/settings.js';
import { ignore } from './errors.js';
import { Links } from './links.js';
import { Support } from './support.js';

@Controller('stripe')
export class Webhook {
  private readonly secret = setting('STRIPE_WEBHOOK_SECRET');

  constructor(
    private readonly stripe: Stripe,
    private readonly links: Links,
    private readonly assent: AssentClient,
    private readonly support: Support,
  ) {}

  @Post('webhook') // Create the application with `rawBody: true`.
  @HttpCode(200)
  async receive(@RawBody() body: Buffer, @Headers('stripe-signature') signature: string) {
    const event = await this.stripe.webhooks.constructEventAsync(body, signature, this.secret).catch((error: Error) => {
      throw new BadRequestException(error.message);
    });
    await this.handle(event);
  }

  async handle({ type, data }: Stripe.Event) {
    switch (type) {
      case 'checkout.session.completed':
      case 'checkout.session.async_payment_succeeded': {
        const gid = await this.links.claim(data.object);
        // A saga that refuses the signal has shipped the order, or refunds it in `close`.
        if (gid) await this.assent.signal(gid, 'paid', {}).catch(ignore('signal_refused'));
        break;
      }
      case 'refund.failed':
        await this.support.openTicket(data.object);
    }
  }
}
