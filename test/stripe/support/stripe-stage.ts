/** The stage of test/payments with one of the example's adapters for Stripe, Stripe's client and the example's imitation. */
import type { PaymentProvider } from 'assent/payments';
import type Stripe from 'stripe';
import { StripeCheckout } from '../../../examples/payments/src/adapters/stripe-checkout.js';
import { stripeClient } from '../../../examples/payments/src/adapters/stripe-client.js';
import { StripeIntents } from '../../../examples/payments/src/adapters/stripe-intents.js';
import { StripeImitation } from '../../../examples/payments/src/imitation/stripe/imitation.js';
import type { Method } from '../../../examples/payments/src/imitation/stripe/payments.js';
import { type Books, newStage, type Order, SECOND } from '../../payments/support/stage.js';

export const KINDS = ['Checkout', 'PaymentIntents'] as const;
export type Kind = (typeof KINDS)[number];

const ROUTES = {
  Checkout: { open: 'POST /v1/checkout/sessions', lookUp: 'GET /v1/checkout/sessions/:id', expire: '/expire' },
  PaymentIntents: { open: 'POST /v1/payment_intents', lookUp: 'GET /v1/payment_intents/:id', expire: '/cancel' },
};

export class StripeStage implements Books {
  readonly stage = newStage();
  readonly stripe = new StripeImitation();
  /** The route that each method of the adapter calls. */
  readonly routes;

  /** Starts the imitation for the tests of the enclosing file or `describe`, and begins a new story before each. */
  constructor(private readonly kind: Kind = 'Checkout') {
    const { stage, stripe } = this;
    this.routes = { ...ROUTES[kind], refund: 'POST /v1/refunds', refundsOf: 'GET /v1/refunds' };
    stripe.nowMs = () => stage.nowMs;
    stripe.webhooks.delays = () => [];
    stripe.webhooks.subscription = kind === 'Checkout' ? 'checkout.session.' : 'payment_intent.';
    let variables: object;
    beforeAll(async () => {
      variables = await stripe.start();
    });
    beforeEach(() => {
      Object.assign(process.env, variables, { THANKS_URL: 'https://shop.test/thanks', STRIPE_TIMEOUT_MS: '60000' });
      stripe.reset();
      return stage.open(this.adapter(), this);
    });
    afterAll(() => stripe.stop());
  }

  adapter(client: Stripe = stripeClient()): PaymentProvider {
    return this.kind === 'Checkout' ? new StripeCheckout(client) : new StripeIntents(client);
  }

  pay({ link }: Order, method: Method = 'card') {
    return this.kind === 'Checkout' ? this.stripe.pay(link, { method }) : this.stripe.payments.pay(link, method);
  }

  endDebit({ link }: Order, end: 'succeeded' | 'failed'): void {
    (this.kind === 'Checkout' ? this.stripe.sessions : this.stripe.payments).endDebit(link, end);
  }

  /** Orders, pays, and waits for the sale. */
  async buy(sale: object = {}): Promise<Order> {
    const order = await this.stage.order(sale);
    this.pay(order);
    await this.stage.report();
    await this.stage.advance(SECOND);
    return order;
  }

  /** The amounts of the refunds that have not failed. */
  refunds(): number[] {
    return this.stripe.books().flatMap(({ refunds }) => refunds);
  }

  kept(): number {
    return this.stripe.books().reduce((sum, { kept }) => sum + kept, 0);
  }

  takeEvents(): string[] {
    return this.stripe.webhooks.events.splice(0).map(({ data }) => data.object.id);
  }
}
