/** What the customers of `--once` do. Each story returns the id of its order. */
import { randomUUID } from 'node:crypto';
import type { StripeImitation } from '../imitation/stripe/imitation.js';
import type { Line } from '../shared/order.js';
import { until } from './until.js';

export type Stories = Record<string, () => Promise<string>>;

const CART = {
  lines: [
    { sku: 'tea', quantity: 2 },
    { sku: 'cup', quantity: 1 },
  ],
};
const ONE_TEA = { id: 'return-1', sku: 'tea', quantity: 1 };

/** The shop's routes, as Ada's browser calls them. */
export class Shop {
  constructor(private readonly url: string) {}

  async send<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    const headers = { 'content-type': 'application/json', 'x-customer': 'ada', 'x-role': 'staff' };
    const response = await fetch(`${this.url}${path}`, { method, headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${method} ${path} has failed: ${response.status} ${await response.text()}`);
    return (await response.json()) as Answer;
  }

  order(id: string): Promise<{ status: string; kept: Line[] }> {
    return this.send('GET', `/orders/${id}`);
  }

  /** Posts to a route of the order, and returns the order's id. */
  async post(id: string, route: string, body: object = {}): Promise<string> {
    await this.send('POST', `/orders/${id}/${route}`, body);
    return id;
  }

  async fillCart(): Promise<string> {
    return (await this.send<{ id: string }>('PUT', `/orders/${randomUUID()}`, CART)).id;
  }

  async checkout(): Promise<{ id: string; url: string }> {
    const id = await this.fillCart();
    const { status, progress } = await this.send<{ status: string; progress?: { link?: { url: string } } }>(
      'POST',
      `/orders/${id}/checkout`,
      {},
    );
    if (progress?.link === undefined) throw new Error(`The order ${id} is ${status}, and has no payment page.`);
    return { id, url: progress.link.url };
  }
}

/** These need the imitation, because only a person can pay on Stripe's own page. */
export function storiesOfPayers(shop: Shop, stripe: StripeImitation): Stories {
  async function buy() {
    const { id, url } = await shop.checkout();
    stripe.pay(url);
    await until('the order is paid', async () => (await shop.order(id)).status === 'paid');
    return id;
  }

  return {
    'pays on the page': buy,
    async 'pays while cancelling'() {
      const { id, url } = await shop.checkout();
      stripe.pay(url);
      return shop.post(id, 'cancel');
    },
    'cancels a paid order': async () => shop.post(await buy(), 'cancel'),
    'returns one tea after shipping': async () => shop.post(await shop.post(await buy(), 'ship'), 'returns', ONE_TEA),
  };
}

export function otherStories(shop: Shop, paymentMethod: string): Stories {
  return {
    'abandons the page': async () => (await shop.checkout()).id,
    'uses a saved card (saga)': async () => shop.post(await shop.fillCart(), 'charge', { paymentMethod }),
    async 'uses a saved card (TCC)'() {
      const id = randomUUID();
      await shop.send('POST', '/purchases', { id, ...CART, paymentMethod });
      return id;
    },
  };
}
