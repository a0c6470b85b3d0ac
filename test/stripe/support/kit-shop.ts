/** The shop on the test kit, whose clock is also Stripe's. */
import { COORDINATOR, TestCoordinator, unreliable } from 'assent/testing';
import Stripe from 'stripe';
import { stripeClient } from '../../../examples/payments/src/adapters/stripe-client.js';
import { KIT_OPTIONS } from '../../payments/support/stage.js';
import { Shop } from './shop.js';

export class KitShop extends Shop {
  readonly coordinator = new TestCoordinator({}, KIT_OPTIONS);

  /** Lets all transactions finish first. */
  async settledEnd(): Promise<string> {
    await this.coordinator.settle();
    return this.end();
  }

  /** Orders and pays on the page, and returns the order's id once it is sold. */
  async buy(): Promise<string> {
    const { id, url } = await this.checkout();
    this.stripe.pay(url);
    await this.report();
    await this.coordinator.advance(1_000);
    return id;
  }
}

/** Starts the shop for the tests of a file, and resets it before each. */
export function shopOnTheKit(): KitShop {
  const shop = new KitShop();
  shop.stripe.nowMs = () => shop.coordinator.now.getTime();
  beforeAll(() =>
    shop.start((service, builder) => {
      builder.overrideProvider(COORDINATOR).useValue(shop.coordinator);
      if (service === 'payment') builder.overrideProvider(Stripe).useValue(unreliable(stripeClient()));
    }),
  );
  beforeEach(async () => {
    await shop.coordinator.reset();
    await shop.reset();
  });
  afterEach(() => jest.restoreAllMocks());
  afterAll(() => shop.stop());
  return shop;
}
