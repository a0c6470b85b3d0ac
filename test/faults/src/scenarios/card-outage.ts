/**
 * Stripe is away for three minutes, and meets the orders that examples/payments charges to saved cards. Sixty are in the middle of a
 * request when it goes, and forty arrive while it is away, the last of them just before it returns.
 */
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { gidsOfKey } from '@assent/context';
import { request } from 'undici';
import { comesTrue } from '../../../support/until.js';
import { type Findings, unmeasured } from '../findings.js';
import { auditOf, PaymentsShop, type Receipt, type StripeRequest } from '../payments/index.js';
import { type Scenario, whyNoPayments } from './scenario.js';

type Pattern = 'saga' | 'tcc';

/** Where the outage meets an order: at this request, before or after it has taken effect. */
interface Stage {
  readonly route: string;
  readonly moment: 'beforeEffect' | 'afterEffect';
}

interface Buyer extends Receipt {
  readonly customer: string;
  readonly paymentMethod: string;
  readonly stage: Stage | undefined;
}

const ORDERS = 100;
const ORDERS_PER_STAGE = 10;
const ROUTES = ['/v1/payment_intents/:id/capture', '/v1/payment_intents/:id/confirm', '/v1/payment_intents'];
const STAGES = ROUTES.flatMap((route) => (['beforeEffect', 'afterEffect'] as const).map((moment): Stage => ({ route, moment })));
const OUTAGE_MS = 180_000;
/** Longer than the deadline of 30 s. */
const SHORTEST_OUTAGE_MS = 45_000;
/** An order may abort on its way to its stage, because a TCC try gives up after five seconds. */
const REACHES_STAGE_WITHIN_MS = 15_000;
const BETWEEN_ORDERS_MS = 50;

/** Ten of the hundred. The first twenty orders must get as far as their capture. */
const isDeclined = (index: number) => index >= 20 && index % 8 === 4;

const LINES = [{ sku: 'tea', quantity: 1 }];

async function ask({ order }: PaymentsShop, route: `${'POST' | 'PUT'} /${string}`, customer: string, json: object): Promise<void> {
  const [method, path] = route.split(' ');
  const headers = { 'content-type': 'application/json', 'x-customer': customer };
  const { body } = await request(`${order.baseUrl}${path}`, { method, headers, body: JSON.stringify(json) });
  await body.dump();
}

async function buyerOf(shop: PaymentsShop, pattern: Pattern, index: number): Promise<Buyer> {
  const [id, customer] = [randomUUID(), `customer-${index}`];
  const card = shop.stripe.saveCard(isDeclined(index) ? 'pm_card_chargeDeclined' : 'pm_card_visa');
  await shop.query('order', 'INSERT INTO customer (id, stripeId) VALUES (?, ?)', [customer, card.customer]);
  if (pattern === 'saga') await ask(shop, `PUT /orders/${id}`, customer, { lines: LINES });
  const gid = pattern === 'saga' ? `charge-${id}` : gidsOfKey(id)(1);
  const stage = STAGES[Math.floor(index / ORDERS_PER_STAGE)];
  return { id, gid, customer, paymentMethod: card.paymentMethod, stage, goods: { tea: 1 }, mustNotBeSold: isDeclined(index) };
}

/** Sends the order once. The audit finds an order that has not arrived. */
async function buy(shop: PaymentsShop, pattern: Pattern, { id, customer, paymentMethod }: Buyer): Promise<void> {
  const path = pattern === 'saga' ? `orders/${id}/charge` : 'purchases';
  await ask(shop, `POST /${path}`, customer, { id, lines: LINES, paymentMethod }).catch(() => undefined);
}

/** Sends the orders, stops each at its stage, and then takes the provider away. Returns the orders that have reached their stage. */
async function beginOutage(shop: PaymentsShop, buyers: readonly Buyer[], send: (buyer: Buyer) => void): Promise<Buyer[]> {
  const { front, stripe } = shop;
  const outage = new EventEmitter();
  const hasBegun = once(outage, 'begun');
  const stopped = new Set<Buyer>();
  async function stop(moment: Stage['moment'], { route, id, form }: StripeRequest): Promise<void> {
    const description = id === undefined ? form.get('description') : stripe.payments.retrieve(id).description;
    const buyer = buyers.find((one) => description?.endsWith(one.id));
    if (buyer === undefined) return;
    if (buyer.stage?.route === route && buyer.stage.moment === moment) stopped.add(buyer);
    // Its later requests wait too, or the order would go on once the first has timed out.
    if (stopped.has(buyer)) await hasBegun;
  }
  front.hooks.add({ beforeEffect: (seen) => stop('beforeEffect', seen), afterEffect: (seen) => stop('afterEffect', seen) });
  for (const buyer of buyers) {
    send(buyer);
    await sleep(BETWEEN_ORDERS_MS);
  }
  await comesTrue(() => stopped.size === buyers.length, { withinMs: REACHES_STAGE_WITHIN_MS });
  front.close();
  front.hooks.clear();
  outage.emit('begun');
  return [...stopped];
}

async function runIn(shop: PaymentsShop, pattern: Pattern, scale: number): Promise<Findings> {
  const buyers: Buyer[] = [];
  for (let index = 0; index < ORDERS; index += 1) buyers.push(await buyerOf(shop, pattern, index));
  const early = buyers.filter(({ stage }) => stage !== undefined);
  const late = buyers.filter(({ stage }) => stage === undefined);
  const outageMs = Math.max(SHORTEST_OUTAGE_MS, OUTAGE_MS * scale);
  const purchases: Promise<void>[] = [];
  const send = (buyer: Buyer) => void purchases.push(buy(shop, pattern, buyer));

  const stopped = await beginOutage(shop, early, send);
  for (const buyer of late) {
    send(buyer);
    await sleep(outageMs / late.length);
  }
  await shop.front.open();
  await Promise.all(purchases);

  const { audit } = await auditOf(shop, buyers, 'card');
  const missed = STAGES.filter((stage) => !stopped.some((buyer) => buyer.stage === stage));
  const gaps = missed.map(({ route, moment }) => `The outage has met no order at ${route} (${moment})`);
  const released = shop.stripe.books().filter(({ money }) => money === 'released').length;
  if (released === 0) gaps.push('No aborted order had a hold to release');
  const size = { orders: ORDERS, underFault: stopped.length + late.length, seconds: outageMs / 1_000 };
  return {
    audit: { ...audit, violations: [...audit.violations, ...gaps] },
    figures: {
      ...unmeasured,
      ...size,
      harms: { 'provider away': 1 },
      repeats: 0,
      refusals: { 'holds released': released, parked: audit.parked },
    },
  };
}

export const cardOutageScenarios: readonly Scenario[] = (['saga', 'tcc'] as const).map((pattern) => ({
  name: `card-outage-${pattern}`,
  title: `The provider is away for three minutes, while 100 orders are charged to saved cards ${pattern === 'saga' ? 'in sagas' : 'by TCC'}`,
  unable: whyNoPayments,
  run: (scale) => PaymentsShop.run((shop) => runIn(shop, pattern, scale)),
}));
