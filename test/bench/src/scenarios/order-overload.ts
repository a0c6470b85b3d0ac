/**
 * Three times as many orders as the shop can process, for a minute. The order service must respond to each within its wait limit plus a
 * second, keep committing orders, and be as fast as before ten seconds later. Customers arrive over open connections, as behind a proxy.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Pool } from 'undici';
import { openLoop } from '../../../support/open-loop.js';
import type { SqlConnection } from '../../../support/sql-connection.js';
import { closedLoop } from '../closed-loop.js';
import { withPool } from '../load/index.js';
import { openShop, ordering, placeOrder, purchaseOf } from '../shop.js';
import { FULL_LOAD, type Scenario } from './scenario.js';

const FACTOR = 3;
/** Durations in rounds, each of which takes four seconds in a full run. The shop needs a long warm-up to reach its capacity. */
const ROUNDS = { warmUp: 5, capacity: 3, load: 15, recovery: 2.5 };
/** Far more than the orders that the service admits, so that requests do not wait in the driver. */
const CONNECTIONS = 1_024;
const MAX_OUTSTANDING = 20_000;
const PATIENCE_MS = 30_000;

export const orderOverload: Scenario = {
  name: 'order-overload',
  title: 'orders at three times the capacity of the shop, of which some are turned away',
  async run({ ground, settings: { roundMs }, figures, say }) {
    const { orderUrl, databases } = await openShop(ground);
    await withPool(orderUrl, CONNECTIONS, async (pool) => {
      const fullLoad = (rounds: number) => closedLoop(FULL_LOAD, rounds * roundMs, ordering(pool, 'saga'));
      await fullLoad(ROUNDS.warmUp);
      const before = await fullLoad(ROUNDS.capacity);
      if (before.count === 0) throw new Error('the shop has confirmed no order in time, so its capacity is unknown');
      const ratePerSecond = Math.ceil(before.perSecond * FACTOR);
      const durationMs = ROUNDS.load * roundMs;
      await openConnections(pool);
      say(`${ratePerSecond} orders a second for ${Math.round(durationMs / 1_000)} s`);
      const statuses = new Map<number, number>();
      const confirmedBefore = await countOrders(databases.order.connection, 'confirmed');
      const [answers, confirmed] = await Promise.all([
        openLoop({ ratePerSecond, durationMs, maxOutstanding: MAX_OUTSTANDING, patienceMs: PATIENCE_MS }, arriving(pool, statuses)),
        pause(durationMs).then(() => countOrders(databases.order.connection, 'confirmed')),
        pause(durationMs + ROUNDS.recovery * roundMs),
      ]);
      const undecided = await countOrders(databases.order.connection, 'placed');
      const after = await fullLoad(ROUNDS.capacity);
      const capacity = (before.perSecond + after.perSecond) / 2;
      figures.add('order-overload.capacity_per_s', 'per second', [before.perSecond, after.perSecond]);
      figures.add('order-overload.offered_per_s', 'per second', ratePerSecond);
      figures.add('order-overload.committed_ratio', 'ratio', ((confirmed - confirmedBefore) * 1_000) / durationMs / capacity);
      figures.add('order-overload.shed_share', 'ratio', (statuses.get(503) ?? 0) / answers.offered);
      figures.add('order-overload.undecided_share', 'ratio', (statuses.get(202) ?? 0) / answers.offered);
      figures.add('order-overload.answer_p99_ms', 'ms', answers.p99Ms);
      figures.add('order-overload.answer_max_ms', 'ms', answers.maxMs);
      figures.add('order-overload.unanswered', 'count', answers.shed + answers.failures);
      figures.add('order-overload.undecided_after', 'count', undecided);
      figures.add('order-overload.p50_after_ratio', 'ratio', after.p50Ms / before.p50Ms);
      figures.add('order-overload.refused_after', 'count', after.failures);
    });
  },
};

/** A busy Node.js server accepts new connections slowly (one per iteration of its event loop), which is not what this scenario measures. */
async function openConnections(pool: Pool): Promise<void> {
  const open = async () => (await pool.request({ method: 'GET', path: '/health' })).body.dump();
  await Promise.all(Array.from({ length: CONNECTIONS }, open));
}

/** One customer, who does not repeat a refused order. Counts the response in `statuses`, and throws if it is unexpected. */
function arriving(pool: Pool, statuses: Map<number, number>): () => Promise<void> {
  let index = 0;
  return async () => {
    index += 1;
    const { statusCode, text } = await placeOrder(pool, 'saga', purchaseOf(index));
    statuses.set(statusCode, (statuses.get(statusCode) ?? 0) + 1);
    if (![201, 202, 503].includes(statusCode)) throw new Error(`answered ${statusCode}: ${text.slice(0, 200)}`);
  };
}

async function countOrders(connection: SqlConnection, status: 'confirmed' | 'placed'): Promise<number> {
  const [[row]] = await connection.query('SELECT COUNT(*) AS n FROM customer_order WHERE status = ?', [status]);
  return Number(row?.n);
}
