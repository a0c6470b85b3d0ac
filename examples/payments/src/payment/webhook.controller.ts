/** Receives Stripe's events. Any error makes Stripe send the event again. */
import { BadRequestException, Controller, Headers, HttpCode, Inject, Post, RawBody } from '@nestjs/common';
import type { Payments } from 'assent/payments';
import Stripe from 'stripe';
import { setting } from '../shared/settings.js';

@Controller('stripe')
export class Webhook {
  private readonly secret = setting('STRIPE_WEBHOOK_SECRET');

  constructor(@Inject('payment.stripe') private readonly payments: Payments) {}

  @Post('webhook') // Create the application with `rawBody: true`.
  @HttpCode(200)
  async receive(@RawBody() body: Buffer, @Headers('stripe-signature') signature: string) {
    const { data } = await Stripe.webhooks.constructEventAsync(body, signature, this.secret).catch((error: Error) => {
      throw new BadRequestException(error.message);
    });
    if (data.object.object === 'checkout.session') await this.payments.notify(data.object.id);
  }
}
