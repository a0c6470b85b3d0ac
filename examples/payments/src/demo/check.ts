/** `--check` runs `checkPaymentProvider` on both adapters for Stripe. */
import { checkPaymentProvider } from 'assent/testing';
import { StripeCheckout } from '../adapters/stripe-checkout.js';
import { stripeClient } from '../adapters/stripe-client.js';
import { StripeIntents } from '../adapters/stripe-intents.js';
import type { StripeImitation } from '../imitation/stripe/imitation.js';
import { until } from './until.js';

const SALE = { amount: 2_000, currency: 'eur', title: 'A check of the adapter' };
const PERSON_PAYS_WITHIN_MS = 600_000;

/** Without an imitation, it uses the sandbox whose key the environment has. */
export async function checkAdapters(imitation: StripeImitation | undefined): Promise<void> {
  process.env.THANKS_URL ??= 'https://example.com/thanks';
  const stripe = stripeClient();

  await checkPaymentProvider({
    provider: new StripeIntents(stripe),
    sale: SALE,
    pay: ({ id }) => stripe.paymentIntents.confirm(id, { payment_method: 'pm_card_visa', return_url: process.env.THANKS_URL }),
  });
  console.log('The adapter for PaymentIntents keeps every rule.');

  await checkPaymentProvider({
    provider: new StripeCheckout(stripe),
    sale: SALE,
    async pay({ id, url }) {
      if (imitation) return void imitation.pay(id);
      console.log(`Stripe's API cannot pay a session, so pay this one with the test card 4242 4242 4242 4242:\n${url}`);
      const isPaid = async () => (await stripe.checkout.sessions.retrieve(id)).status === 'complete';
      await until('the session is paid', isPaid, { withinMs: PERSON_PAYS_WITHIN_MS, everyMs: 2_000 });
    },
  });
  console.log('The adapter for Checkout keeps every rule.');
}
