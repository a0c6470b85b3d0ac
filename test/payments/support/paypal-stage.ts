/** The stage with the example's adapter for PayPal, and its imitation. */
import { PayPalClient } from '../../../examples/payments/src/adapters/paypal-client.js';
import { PayPalOrders } from '../../../examples/payments/src/adapters/paypal-orders.js';
import { type Mishap, PayPalImitation } from '../../../examples/payments/src/imitation/paypal/imitation.js';
import type { Funding } from '../../../examples/payments/src/imitation/paypal/orders.js';
import { type Books, newStage, type Order } from './stage.js';

export const CAPTURE = 'POST /v2/checkout/orders/:id/capture';

export class PayPalStage implements Books {
  readonly stage = newStage();
  paypal: PayPalImitation;
  mishapOf: PayPalImitation['mishapOf'];
  /** How many requests have asked for a capture. */
  captures: number;

  /** Begins a new story before each test of the enclosing file or `describe`. */
  constructor() {
    process.env.THANKS_URL = 'https://shop.test/thanks';
    beforeEach(() => {
      this.reset();
      return this.stage.open(this.adapter(), this);
    });
  }

  reset(): void {
    this.captures = 0;
    this.mishapOf = () => undefined;
    this.paypal = new PayPalImitation();
    this.paypal.nowMs = () => this.stage.nowMs;
    this.paypal.mishapOf = (route) => {
      if (route === CAPTURE) this.captures += 1;
      return this.mishapOf(route);
    };
  }

  adapter(clientId = 'our-client'): PayPalOrders {
    const settings = { url: 'https://paypal.test', clientId, secret: 'secret' };
    return new PayPalOrders(new PayPalClient(settings, (url, options) => this.paypal.fetch(url, options)));
  }

  approve({ link }: Order, funding?: Funding): boolean {
    return this.paypal.orders.approve(link, funding);
  }

  failOnce(failing: string, mishap: Mishap): void {
    const mishaps = [mishap];
    this.mishapOf = (route) => (route === failing ? mishaps.pop() : undefined);
  }

  kept(): number {
    return this.paypal.kept();
  }

  takeEvents(): string[] {
    return this.paypal.orders.events.splice(0).map(({ resource }) => resource.supplementary_data?.related_ids.order_id ?? resource.id);
  }
}
