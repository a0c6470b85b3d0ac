/** Stripe's official client. It talks to Stripe itself, unless `STRIPE_URL` names the imitation. */
import Stripe from 'stripe';
import { setting } from '../shared/settings.js';

export function stripeClient(): Stripe {
  const { STRIPE_URL, STRIPE_TIMEOUT_MS = 10_000 } = process.env;
  const url = STRIPE_URL ? new URL(STRIPE_URL) : undefined;
  return new Stripe(setting('STRIPE_SECRET_KEY'), {
    // An abort waits for a request that hangs, which by default may take 80 seconds.
    timeout: Number(STRIPE_TIMEOUT_MS),
    maxNetworkRetries: 0, // Assent repeats the handlers.
    ...(url && { protocol: 'http', host: url.hostname, port: url.port }),
  });
}
