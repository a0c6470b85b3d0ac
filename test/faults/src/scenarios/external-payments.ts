/**
 * Orders pay through external branches at a provider that is slow, declines, loses answers and goes away. They come in waves, and one fault
 * strikes in each. The provider's books judge them.
 */
import { comesTrue } from '../../../support/until.js';
import {
  type Evidence,
  endOf,
  type Harm,
  harmsOf,
  inflict,
  type Order,
  type Outage,
  orderOf,
  type PaymentStack,
  settledView,
  violationsOf,
  withPaymentStack,
} from '../external/index.js';
import { type Findings, unmeasured } from '../findings.js';
import { forEachIndex, RepeatingClient } from '../load/index.js';
import { type Scenario, whyNoServer } from './scenario.js';

const ORDERS_PER_WAVE = 100;
/** A smaller wave may have no request for its fault. */
const SMALLEST_WAVE = 15;
const ORDERS_PER_CUSTOMER = 5;
/** The fault strikes after this share of its wave, because an outage can fail all remaining orders at once. */
const CALM_SHARE = 0.7;
/** Of the orders with a good card and goods in stock, this share must commit in each pattern. */
const MIN_COMMITTED_SHARE = 0.5;
const MAX_VIOLATIONS = 10;

async function shop(stack: PaymentStack, harms: readonly Harm[], perWave: number) {
  const client = new RepeatingClient();
  const confirmed = new Set<string>();
  const outages: Outage[] = [];
  const counts: Record<string, number> = {};
  const missed: string[] = [];
  const hurt = async (harm: Harm) => {
    const outage = await inflict(stack, harm);
    if (outage === null) return void missed.push(harm.kind);
    outages.push(outage);
    counts[harm.kind] = (counts[harm.kind] ?? 0) + 1;
  };
  try {
    for (const [wave, harm] of harms.entries()) {
      await forEachIndex(perWave, Math.ceil(perWave / ORDERS_PER_CUSTOMER), async (index) => {
        const order = orderOf(wave * perWave + index);
        const hurting = index === Math.floor(perWave * CALM_SHARE) ? hurt(harm) : undefined;
        const [{ body }] = await Promise.all([client.post(`${stack.order.baseUrl}/orders`, order.id, order), hurting]);
        if (body.isConfirmed === true) confirmed.add(order.id);
      });
    }
  } finally {
    await client.close();
  }
  return { confirmed, outages, counts, missed, repeats: client.repeats };
}

/** Waits until every order has ended or is parked. `open` has those that never did. */
async function gather(stack: PaymentStack, orders: readonly Order[], confirmed: ReadonlySet<string>) {
  const evidence: Evidence[] = [];
  const open = new Set(orders);
  const haveSettled = async () => {
    for (const order of open) {
      const view = await settledView(stack, order.id);
      if (view === null) continue;
      const account = stack.provider.accountOf(order.id);
      evidence.push({ order, view, account, runs: stack.runsOf(order.id), isConfirmed: confirmed.has(order.id) });
      open.delete(order);
    }
    return open.size === 0;
  };
  await comesTrue(haveSettled, { everyMs: 500 });
  return { evidence, open: [...open] };
}

/** A run in which hardly anything was paid or undone would pass the audit, and prove nothing. */
function checkCoverage(evidence: readonly Evidence[], pattern: Order['pattern']): string[] {
  const own = evidence.filter(({ order }) => order.pattern === pattern);
  const good = own.filter(({ order }) => !order.isDeclined && !order.isSoldOut).length;
  const committed = own.filter((one) => endOf(one) === 'committed').length;
  const hasUndone = own.some((one) => endOf(one) === 'aborted' && one.account.payments.size > 0);
  return [
    ...(committed >= good * MIN_COMMITTED_SHARE ? [] : [`Only ${committed} of ${good} good orders have committed by ${pattern}`]),
    ...(hasUndone ? [] : [`No payment by ${pattern} was undone`]),
  ];
}

async function runIn(stack: PaymentStack, scale: number): Promise<Findings> {
  const { first, further } = harmsOf(stack);
  const harms = scale < 1 ? first : [...first, ...further];
  const perWave = Math.max(SMALLEST_WAVE, Math.round(ORDERS_PER_WAVE * scale));
  const orders = Array.from({ length: harms.length * perWave }, (_, index) => orderOf(index));
  const startedAtMs = performance.now();
  const { confirmed, outages, counts, missed, repeats } = await shop(stack, harms, perWave);
  const placedAtMs = performance.now();
  const { evidence, open } = await gather(stack, orders, confirmed);
  const convergedAfterMs = Math.round(performance.now() - placedAtMs);
  const unseen = Object.entries(stack.provider.counts).flatMap(([kind, count]) => (count > 0 ? [] : kind));
  const violations = [
    ...evidence.flatMap((one) => violationsOf(one, { isIdempotent: stack.isIdempotent, outages })),
    ...[stack.coordinator, stack.order, ...stack.payments].flatMap(({ end }) => end ?? []),
    ...open.map(({ id }) => `${id} has neither ended nor been parked`),
    ...[...missed, ...unseen].map((kind) => `The fault "${kind}" never happened`),
    ...checkCoverage(evidence, 'tcc'),
    ...checkCoverage(evidence, 'saga'),
  ].slice(0, MAX_VIOLATIONS);
  const count = (end: ReturnType<typeof endOf>) => evidence.filter((one) => endOf(one) === end).length;
  const size = { orders: orders.length, underFault: orders.length, seconds: Math.round((placedAtMs - startedAtMs) / 1_000) };
  return {
    audit: { violations, committed: count('committed'), aborted: count('aborted'), parked: count('parked'), convergedAfterMs },
    figures: { ...unmeasured, ...size, harms: { ...counts, ...stack.provider.counts }, repeats, refusals: { parked: count('parked') } },
  };
}

export const externalPaymentScenarios: readonly Scenario[] = [true, false].map((isIdempotent) => ({
  name: isIdempotent ? 'external-idempotent' : 'external-once',
  title: `External branches ${isIdempotent ? 'with' : 'without'} idempotent call a failing provider, while processes are killed and frozen`,
  unable: whyNoServer,
  run: (scale) => withPaymentStack({ isIdempotent }, (stack) => runIn(stack, scale)),
}));
