/** Orders go through the payment page of examples/payments. They come in waves, and one fault strikes in the middle of each. */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../support/until.js';
import { type Findings, unmeasured } from '../findings.js';
import {
  auditOf,
  endOf,
  type Harm,
  habits,
  harmsOf,
  inflict,
  LaggingPostgres,
  type OrderBook,
  PageCustomers,
  PaymentsShop,
  REPLICA_LAG_MS,
} from '../payments/index.js';
import { type Scenario, whyMissing, whyNoPayments } from './scenario.js';

const ORDERS = 1_000;
const BETWEEN_ORDERS_MS = 100;
/** Without this limit, a slow machine falls so far behind that most links expire before their customers get them. */
const LONGEST_QUEUE = 15;
/** The half of a wave that follows the start of its fault needs a customer of each habit, or the fault's saga may never run. */
const SMALLEST_WAVE = 2 * habits.length;
/** Of the customers who pay in time and want their goods, this share must get them. */
const MIN_SOLD_SHARE = 0.6;
const PUNCTUAL: readonly string[] = ['pays at once', 'pays in time', 'pays with a second card'] satisfies typeof habits;

/** Returns how often each kind of harm has struck, and the harms that never did. */
async function sendWaves(shop: PaymentsShop, customers: PageCustomers, harms: readonly Harm[], orders: number) {
  const counts: Record<string, number> = {};
  const missed: string[] = [];
  const visits: Promise<unknown>[] = [];
  const failures: unknown[] = [];
  const admitUpTo = async (waves: number) => {
    while (visits.length < Math.round((orders * waves) / harms.length)) {
      await until('the customers get their links', () => customers.queue < LONGEST_QUEUE || failures.length > 0);
      if (failures.length > 0) throw failures[0];
      visits.push(customers.serve(visits.length).catch((error: unknown) => failures.push(error)));
      await sleep(BETWEEN_ORDERS_MS);
    }
  };
  for (const [wave, harm] of harms.entries()) {
    await admitUpTo(wave + 0.5);
    const [hasStruck] = await Promise.all([inflict(shop, customers, harm), admitUpTo(wave + 1)]);
    if (hasStruck) counts[harm.kind] = (counts[harm.kind] ?? 0) + 1;
    else missed.push(`${harm.kind} during ${harm.during}`);
  }
  await Promise.all(visits);
  if (failures.length > 0) throw failures[0];
  return { counts, missed };
}

function countEnds(orders: readonly OrderBook[]) {
  const ends = { sold: 0, 'partly returned': 0, 'cancelled after the sale': 0, refunded: 0, released: 0 };
  for (const order of orders) ends[endOf(order)] += 1;
  return ends;
}

/** A shop that sells nothing would pass the audit. */
function checkSales({ all }: PageCustomers, orders: readonly OrderBook[]): string[] {
  const punctual = orders.filter((_, index) => PUNCTUAL.includes(all[index]!.habit));
  const { sold } = countEnds(punctual);
  return sold >= punctual.length * MIN_SOLD_SHARE ? [] : [`Only ${sold} of ${punctual.length} punctual customers have their goods`];
}

async function runIn(shop: PaymentsShop, scale: number): Promise<Findings> {
  const customers = new PageCustomers(shop);
  const harms = harmsOf(shop, customers);
  const size = Math.max(SMALLEST_WAVE * harms.length, Math.round(ORDERS * scale));
  const startedAtMs = performance.now();
  const { counts, missed } = await sendWaves(shop, customers, harms, size).finally(() => customers.client.close());
  const seconds = Math.round((performance.now() - startedAtMs) / 1_000);
  const { audit, orders } = await auditOf(shop, customers.all, 'page');
  const ends = countEnds(orders);
  const unseen = Object.entries({ ...customers.webhooks, ...ends }).flatMap(([kind, count]) => (count > 0 ? [] : kind));
  const gaps = [...missed, ...unseen].map((kind) => `The case "${kind}" never happened`);
  return {
    audit: { ...audit, violations: [...audit.violations, ...gaps, ...checkSales(customers, orders)] },
    figures: {
      ...unmeasured,
      orders: size,
      underFault: size,
      seconds,
      harms: { ...counts, ...customers.webhooks },
      repeats: customers.client.repeats,
      refusals: { ...ends, parked: audit.parked },
    },
  };
}

export const paymentPageScenarios: readonly Scenario[] = [
  {
    name: 'payment-page',
    title:
      'Customers pay on a page in time, late or never, cancel and return, while webhooks get lost, processes die and the provider fails',
    unable: whyNoPayments,
    run: (scale) => PaymentsShop.run((shop) => runIn(shop, scale)),
  },
  {
    name: 'payment-page-replica',
    title: `The same on PostgreSQL, with a read replica that lags by ${REPLICA_LAG_MS} ms`,
    unable: () => whyMissing('stripe', 'postgres'),
    run: async (scale) => PaymentsShop.run((shop) => runIn(shop, scale), await LaggingPostgres.start()),
  },
];
