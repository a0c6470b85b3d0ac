/**
 * One checkout of the shop by each pattern, and by the same calls made directly, in turn. Orders of 50 goods share one row, the merchant's account. Those of
 * one good share two rows in two services: by XA they queue for the first of them, whose lock is held until the commit.
 */
import { randomUUID } from 'node:crypto';
import type { Pool } from 'undici';
import { isMysql } from '../../../support/chosen-server.js';
import { until } from '../../../support/until.js';
import { alternately, closedLoop, failuresOf, type Measured, median } from '../closed-loop.js';
import type { Figures } from '../figures.js';
import { growth, quantileOfHistogram, type Scrape, scrape } from '../gauges.js';
import type { Database } from '../ground.js';
import { withPool } from '../load/index.js';
import { middle } from '../saga-scenario.js';
import { GOODS, openShop, placeOrder, purchaseOf, type Shop } from '../shop.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

const PATTERNS = ['direct', 'saga', 'tcc', 'xa', 'message'] as const;
type Pattern = (typeof PATTERNS)[number];

interface Load {
  readonly goods: number;
  readonly inFlight: number;
}

const ALONE: Load = { goods: GOODS, inFlight: 1 };
const LOADS: readonly Load[] = [
  ALONE,
  { goods: GOODS, inFlight: 16 },
  { goods: GOODS, inFlight: FULL_LOAD },
  { goods: 1, inFlight: 16 },
  { goods: 1, inFlight: FULL_LOAD },
];

/** Sales of one product. More than the service has connections, so that it also shows whether commits get through. */
const SALES_AT_ONCE = 20;

/** Messages of a round are delivered after it, and orders on one row one by one. */
const ENDED_WITHIN_MS = 300_000;

interface Round extends Measured {
  readonly aborts: number;
  /** As `assent_branch_held_seconds`; NaN for patterns whose branches hold nothing. */
  readonly heldP50Ms: number;
  readonly heldP99Ms: number;
}

export const checkoutByPattern: Scenario = {
  name: 'checkout-by-pattern',
  title: 'one checkout by direct calls, saga, TCC, XA (only with --server mysql) and message',
  async run(bench) {
    const { ground, settings, figures, say } = bench;
    const patterns = PATTERNS.filter((pattern) => pattern !== 'xa' || isMysql);
    if (!isMysql) say('xa skipped: it requires --server mysql');
    const shop = await openShop(ground);
    await withPool(shop.orderUrl, FULL_LOAD, async (pool) => {
      const measure = (pattern: Pattern, load: Load, durationMs = settings.roundMs) => roundOf(shop, pool, pattern, load, durationMs);
      for (const pattern of patterns) await measure(pattern, { goods: GOODS, inFlight: FULL_LOAD }, settings.warmUpMs);
      for (const load of LOADS) {
        say(`${load.goods} ${load.goods === 1 ? 'good' : 'goods'}, ${load.inFlight} in flight`);
        const measured = new Map<Pattern, Round[]>(patterns.map((pattern) => [pattern, []]));
        for (let round = 0; round < settings.rounds; round += 1) {
          for (const [pattern, rounds] of measured) rounds.push(await measure(pattern, load));
        }
        for (const [pattern, rounds] of measured) keep(figures, `checkout-by-pattern.${load.goods}.${load.inFlight}.${pattern}`, rounds);
      }
      if (isMysql) {
        say('one hot row at one participant');
        await sellOneRow(shop, bench);
      }
      say('appending to the outbox, beside orders');
      const shares: number[] = [];
      for (let round = 0; round < settings.rounds; round += 1) {
        const [order, appendMs] = await Promise.all([measure('message', ALONE), appendP50Ms(shop.databases.order, settings.roundMs)]);
        shares.push(appendMs / order.p50Ms);
      }
      figures.add('checkout-by-pattern.append_share', 'ratio', shares);
    });
  },
};

function keep(figures: Figures, name: string, rounds: readonly Round[]): void {
  const measured = middle(rounds);
  figures.add(`${name}.orders_per_s`, 'per second', measured.perSecond);
  figures.add(`${name}.p50_ms`, 'ms', measured.p50Ms);
  figures.add(`${name}.p99_ms`, 'ms', measured.p99Ms);
  figures.add(`${name}.held_p50_ms`, 'ms', measured.heldP50Ms);
  figures.add(`${name}.held_p99_ms`, 'ms', measured.heldP99Ms);
  const aborts = rounds.reduce((sum, round) => sum + round.aborts, 0);
  figures.add(`${name}.aborts`, 'count', aborts);
  figures.add(`${name}.failures`, 'count', failuresOf(rounds));
}

/** Lasts until all its transactions have ended, and counts orders per second over this time: a message is confirmed long before. */
async function roundOf(shop: Shop, pool: Pool, pattern: Pattern, { goods, inFlight }: Load, durationMs: number): Promise<Round> {
  let index = 0;
  let begun = 0;
  let aborts = 0;
  const checkout = async () => {
    index += 1;
    if (pattern === 'direct') return shop.sellDirectly(purchaseOf(index, goods));
    const { statusCode, text } = await placeOrder(pool, pattern, purchaseOf(index, goods));
    if (statusCode === 201 || statusCode === 202 || statusCode === 409) begun += 1;
    if (statusCode === 409) aborts += 1;
    if (statusCode !== 201) throw new Error(`answered ${statusCode}: ${text.slice(0, 200)}`);
  };
  const before = await scrape(shop.coordinatorUrl);
  const startedAt = performance.now();
  const measured = await closedLoop(inFlight, durationMs, checkout);
  let after: Scrape = before;
  await until(
    'all transactions of the round had ended',
    async () => {
      after = await scrape(shop.coordinatorUrl);
      return growth(before, after, 'assent_transactions_finished_total') >= begun;
    },
    { everyMs: 20, withinMs: ENDED_WITHIN_MS },
  );
  const heldMs = (fraction: number) => quantileOfHistogram(before, after, 'assent_branch_held_seconds', fraction) * 1_000;
  return {
    ...measured,
    perSecond: (measured.count * 1_000) / (performance.now() - startedAt),
    failures: measured.failures - aborts,
    aborts,
    heldP50Ms: heldMs(0.5),
    heldP99Ms: heldMs(0.99),
  };
}

/**
 * Sales that all change one row, by the calls of a coordinator without its work: whole checkouts need so much of this machine's CPU that locks
 * hardly matter.
 */
async function sellOneRow(shop: Shop, { settings, figures }: Bench): Promise<void> {
  const works = (['tcc', 'xa'] as const).map((pattern) => () => shop.sellByBranch(pattern));
  const [tcc, xa] = (await alternately(works, settings, SALES_AT_ONCE)) as [Measured[], Measured[]];
  figures.add('checkout-by-pattern.one_row.tcc_per_s', 'per second', middle(tcc).perSecond);
  figures.add('checkout-by-pattern.one_row.xa_per_s', 'per second', middle(xa).perSecond);
  figures.add('checkout-by-pattern.one_row.failures', 'count', failuresOf([...tcc, ...xa]));
}

/** Appends a message that the order service has sent, under new ids, in local transactions that roll back. */
async function appendP50Ms({ connection }: Database, durationMs: number): Promise<number> {
  const [[sent]] = await connection.query('SELECT kind, topic, payload, state, attempts, created_at FROM outbox_message LIMIT 1');
  const tookMs: number[] = [];
  const endsAt = performance.now() + durationMs;
  while (performance.now() < endsAt) {
    await connection.query('BEGIN');
    const from = performance.now();
    await connection.query('INSERT INTO outbox_message SET ?', [{ ...sent, id: randomUUID() }]);
    tookMs.push(performance.now() - from);
    await connection.query('ROLLBACK');
  }
  return median(tookMs);
}
