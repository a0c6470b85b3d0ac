/** The customers of the payment page, and what happens to the webhooks of their payments. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { request } from 'undici';
import { seededRandom } from '../../../support/random.js';
import { RepeatingClient } from '../load/index.js';
import type { Receipt } from './books.js';
import { type PaymentsShop, WAIT_MS } from './stack.js';

/** What a customer can do after the checkout has returned a link. */
interface Visit {
  pay(method?: 'card' | 'declined_card'): Promise<void>;
  /** Pays between the shop's decision to expire the link and the arrival of that request. */
  payAtExpiry(): void;
  cancel(): Promise<void>;
  /** Pays, and returns whether the order was then sold. */
  buy(): Promise<boolean>;
  ship(): Promise<unknown>;
  /** Returns one tea. A return with the same id is a repeat. */
  giveBack(id: string): Promise<void>;
  /** Waits for a random time between these limits. */
  dawdle(minMs: number, maxMs: number): Promise<void>;
}

const HABITS = {
  'pays in time': (visit) => visit.dawdle(0, WAIT_MS / 2).then(() => visit.pay()),
  'never pays': () => undefined,
  'pays and cancels': (visit) => visit.pay().then(() => visit.cancel()),
  'pays at the last second': (visit) => visit.dawdle(WAIT_MS - 500, WAIT_MS + 200).then(() => visit.pay()),
  'pays with a second card': (visit) => visit.pay('declined_card').then(() => visit.pay()),
  'cancels a paid order': async (visit) => (await visit.buy()) && Promise.all([visit.cancel(), visit.cancel()]),
  'pays late': (visit) => visit.dawdle(WAIT_MS + 500, 2 * WAIT_MS).then(() => visit.pay()),
  'pays as the link expires': (visit) => visit.payAtExpiry(),
  async 'cancels and pays'(visit) {
    await visit.cancel();
    await visit.dawdle(0, WAIT_MS / 5);
    await visit.pay();
  },
  'pays at once': (visit) => visit.pay(),
  'pays while cancelling': (visit) => Promise.all([visit.cancel(), visit.dawdle(0, 50).then(() => visit.pay())]),
  async 'pays, and cancels at the timeout'(visit) {
    await visit.pay();
    await visit.dawdle(WAIT_MS - 200, WAIT_MS + 200);
    await visit.cancel();
  },
  'returns a tea after shipping': async (visit) => (await visit.buy()) && visit.ship().then(() => visit.giveBack('first')),
  'returns two teas, and repeats one return': async (visit) =>
    (await visit.buy()) && Promise.all(['first', 'second', 'first'].map((id) => visit.giveBack(id))),
  'cancels while returning a tea': async (visit) => (await visit.buy()) && Promise.all([visit.giveBack('first'), visit.cancel()]),
  'cancels while the order is shipped': async (visit) => (await visit.buy()) && Promise.all([visit.cancel(), visit.ship()]),
} satisfies Record<string, (visit: Visit) => unknown>;

type Habit = keyof typeof HABITS;
export const habits = Object.keys(HABITS) as Habit[];

/** The delays of the copies of a webhook. The numbers of fates and habits have no common divisor, so every pair of them occurs. */
const FATES = {
  prompt: [0],
  lost: [],
  slow: [2 * WAIT_MS],
  // Two copies race each other at the two instances, and a third arrives after the order has ended.
  doubled: [0, 0, 2 * WAIT_MS],
  // The webhooks of later payments overtake it.
  reordered: [WAIT_MS / 3],
} satisfies Record<string, number[]>;

type Fate = keyof typeof FATES;
const fates = Object.keys(FATES) as Fate[];

interface Customer extends Receipt {
  readonly habit: Habit;
  readonly fate: Fate;
  readonly goods: { tea: number; readonly cup: number };
  /** The ids of the returns that the shop has confirmed. */
  readonly returns: Set<string>;
  link?: string;
  hasAskedToCancel: boolean;
  mustNotBeSold: boolean;
}

export const EXPIRE = '/v1/checkout/sessions/:id/expire';
const CART = { tea: 3, cup: 1 };
const HEADERS = { 'x-customer': 'ada', 'x-role': 'staff' };
const ASKS_AGAIN_AFTER_MS = 500;

export class PageCustomers {
  readonly all: Customer[] = [];
  readonly webhooks = { 'webhooks lost': 0, 'webhooks slow': 0, 'webhooks doubled': 0, 'webhooks reordered': 0 };
  /** How many customers are waiting for their link. */
  queue = 0;
  readonly client = new RepeatingClient(HEADERS);
  private readonly random = seededRandom(1);
  /** The next three are keyed by the id of a link. */
  private readonly owners = new Map<string | undefined, Customer>();
  private readonly expiries = new Map<string | undefined, number>();
  /** The payment that comes just before a link's expiry. */
  private readonly lastPayments = new Map<string | undefined, () => Promise<void>>();

  constructor(private readonly shop: PaymentsShop) {
    shop.stripe.webhooks.delays = ({ type, data }) => {
      const { fate = 'prompt' } = (type === 'checkout.session.completed' && this.owners.get(data.object.id)) || {};
      if (fate !== 'prompt') this.webhooks[`webhooks ${fate}`] += 1;
      return FATES[fate];
    };
    shop.front.hooks.add({
      beforeEffect: async ({ route, id }) => {
        if (route !== EXPIRE) return;
        this.expiries.set(id, (this.expiries.get(id) ?? 0) + 1);
        await this.lastPayments.get(id)?.();
      },
    });
  }

  /** Places the `index`th order, and returns when its customer has left. */
  async serve(index: number): Promise<void> {
    const id = randomUUID();
    const [habit, fate] = [habits[index % habits.length]!, fates[index % fates.length]!];
    const known = { goods: { ...CART }, returns: new Set<string>(), hasAskedToCancel: false, mustNotBeSold: false };
    const customer: Customer = { id, gid: `checkout-${id}`, habit, fate, ...known };
    this.all.push(customer);
    this.queue += 1;
    await this.send('PUT', id, { lines: Object.entries(CART).map(([sku, quantity]) => ({ sku, quantity })) });
    const url = await this.checkOut(id);
    this.queue -= 1;
    if (url === null) return;
    customer.link = url.slice(url.lastIndexOf('/') + 1);
    this.owners.set(customer.link, customer);
    await HABITS[habit](this.visitOf(customer, url));
  }

  /** True during the first request to expire a link whose customer has not cancelled. */
  hasTimedOut(link: string | undefined): boolean {
    return this.expiries.get(link) === 1 && this.owners.get(link)?.hasAskedToCancel === false;
  }

  /** Cancels the order that has this link. */
  async cancel(link: string | undefined): Promise<void> {
    const customer = this.owners.get(link)!;
    customer.hasAskedToCancel = true;
    if (await this.book(`${customer.id}/cancel`)) customer.mustNotBeSold = true;
  }

  /** Returns the URL of the payment page, or `null` if the order has ended before its customer has learnt that. */
  private async checkOut(id: string): Promise<string | null> {
    for (;;) {
      const { body } = await this.send('POST', `${id}/checkout`, {});
      const { status, progress } = body as { status?: string; progress?: { link?: { url: string } } | null };
      if (status !== 'active') return null;
      if (progress?.link !== undefined) return progress.link.url;
      await sleep(ASKS_AGAIN_AFTER_MS);
    }
  }

  private async isSold(id: string): Promise<boolean> {
    for (;;) {
      await sleep(ASKS_AGAIN_AFTER_MS);
      const { body } = await this.send('GET', id);
      if (body.status !== 'pending') return body.status === 'paid';
    }
  }

  /** Repeats a cancellation or a return until the shop has booked or refused it. */
  private async book(path: string, request: object = {}): Promise<boolean> {
    for (;;) {
      const { status, body } = await this.send('POST', path, request);
      if (status === 409 || body.isBooked === true) return status !== 409;
    }
  }

  private visitOf(customer: Customer, url: string): Visit {
    const { id, link, returns, goods } = customer;
    const pay = async (method = 'card') => {
      const { body } = await request(url, { method: 'POST', body: `method=${method}` });
      await body.dump();
    };
    return {
      pay,
      payAtExpiry: () => void this.lastPayments.set(link, pay),
      cancel: () => this.cancel(link),
      buy: () => pay().then(() => this.isSold(id)),
      ship: () => this.send('POST', `${id}/ship`, {}),
      giveBack: async (returnId) => {
        if (await this.book(`${id}/returns`, { id: returnId, sku: 'tea', quantity: 1 })) returns.add(returnId);
        goods.tea = CART.tea - returns.size;
      },
      dawdle: (minMs, maxMs) => sleep(minMs + this.random() * (maxMs - minMs)),
    };
  }

  private send(method: 'GET' | 'POST' | 'PUT', path: string, body?: object) {
    return this.client.send(method, `${this.shop.order.baseUrl}/orders/${path}`, path, body);
  }
}
