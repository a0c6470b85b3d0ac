/**
 * The shop of this repository: an order takes stock from one service and money from another, by TCC, by saga, and by plain calls without a
 * coordinator. The three take turns, and the CPU time is that of all processes, the database included.
 */

import type { Pool } from 'undici';
import type { SqlConnection } from '../../../support/sql-connection.js';
import { until } from '../../../support/until.js';
import { closedLoop, type Measured, repeat } from '../closed-loop.js';
import type { Figures, Unit } from '../figures.js';
import { familyCpuUs, serverStatus } from '../gauges.js';
import { withPool } from '../load/index.js';
import type { Running } from '../processes.js';
import { middle } from '../saga-scenario.js';
import { GOODS, openPlainShop, openShop, type Purchase, placeOrder, purchaseOf, type Shop } from '../shop.js';
import { failuresOf } from './patterns.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

const LEVELS = [1, 16, FULL_LOAD];
/** More than in other scenarios, because the bars are close to what is reached. */
const ROUNDS = { full: 5, quick: 1 };
/** Orders of a scarce article, which has units for a tenth of them. */
const RUSH = { full: 3_000, quick: 300 };
const ENDED_WITHIN_MS = 60_000;

/** How an order is placed. */
interface Way {
  readonly name: 'plain' | 'tcc' | 'saga';
  readonly pool: Pool;
  /** With the database. */
  readonly processes: readonly Pick<Running, 'process'>[];
}

/** What one order costs. */
interface Costs {
  readonly cpu_us: number;
  readonly statements: number;
  readonly commits: number;
}

type Round = Measured & Costs;

export const checkout: Scenario = {
  name: 'checkout',
  title: 'checkout over three services by TCC and by saga, against the same SQL by plain calls',
  async run(bench) {
    const { ground, settings, say } = bench;
    const shop = await openShop(ground);
    const plain = await openPlainShop(ground, shop);
    const server = await ground.mariadb();
    await withPool(shop.orderUrl, FULL_LOAD, (pool) =>
      withPool(plain.orderUrl, FULL_LOAD, async (plainPool) => {
        const processes = [...new Set([server, await ground.server()]), ...shop.processes];
        const ways: readonly Way[] = [
          { name: 'plain', pool: plainPool, processes: [server, ...plain.processes] },
          { name: 'tcc', pool, processes },
          { name: 'saga', pool, processes },
        ];
        for (const way of ways) await closedLoop(FULL_LOAD, settings.warmUpMs, ordering(way.pool, way.name));
        for (const inFlight of LEVELS) {
          say(`${inFlight} in flight`);
          await compare(bench, shop, ways, `checkout.${inFlight}`, { inFlight, goods: GOODS });
        }
        say('all want the same article');
        await compare(bench, shop, ways, 'checkout.one_article', { inFlight: FULL_LOAD, goods: 1 });
        say('there are units for a tenth of the orders');
        await rush(bench, shop, ways);
      }),
    );
  },
};

/** One order, until the shop says that it is confirmed. */
export function ordering(pool: Pool, way: Way['name'], goods = GOODS): () => Promise<void> {
  let index = 0;
  return async () => {
    index += 1;
    const { statusCode, text } = await place(pool, way, purchaseOf(index, goods));
    if (statusCode !== 201) throw new Error(`answered ${statusCode}: ${text.slice(0, 200)}`);
  };
}

/** The service without a coordinator takes the same requests, and ignores the pattern. */
function place(pool: Pool, way: Way['name'], purchase: Purchase) {
  return placeOrder(pool, way === 'plain' ? 'saga' : way, purchase);
}

async function compare(
  { settings, figures }: Bench,
  shop: Shop,
  ways: readonly Way[],
  name: string,
  { inFlight, goods }: { readonly inFlight: number; readonly goods: number },
): Promise<void> {
  const measured = ways.map((way) => ({ way, rounds: [] as Round[] }));
  for (let round = 0; round < (settings.isQuick ? ROUNDS.quick : ROUNDS.full); round += 1) {
    for (const { way, rounds } of measured) {
      rounds.push(await withCosts(shop, way, () => closedLoop(inFlight, settings.roundMs, ordering(way.pool, way.name, goods))));
    }
  }
  const plain = measured[0]!.rounds;
  for (const { way, rounds } of measured) keep(figures, `${name}.${way.name}`, rounds, way.name === 'plain' ? null : plain);
}

/** `plain`: the rounds before each, to compare with. */
function keep(figures: Figures, name: string, rounds: readonly Round[], plain: readonly Round[] | null): void {
  const add = (part: string, unit: Unit, measured: number | readonly number[]) => figures.add(`${name}.${part}`, unit, measured);
  const { perSecond, p50Ms, p99Ms } = middle(rounds);
  add('orders_per_s', 'per second', perSecond);
  add('p50_ms', 'ms', p50Ms);
  add('p99_ms', 'ms', p99Ms);
  add('failures', 'count', failuresOf(rounds));
  const each = (read: (round: Round, index: number) => number) => rounds.map(read);
  add(
    'cpu_us',
    'us',
    each((round) => round.cpu_us),
  );
  add(
    'statements',
    'count',
    each((round) => round.statements),
  );
  add(
    'commits',
    'count',
    each((round) => round.commits),
  );
  if (plain === null) return;
  add(
    'cpu_ratio',
    'ratio',
    each((round, index) => round.cpu_us / plain[index]!.cpu_us),
  );
  add(
    'speed_ratio',
    'ratio',
    each((round, index) => round.perSecond / plain[index]!.perSecond),
  );
}

/** Includes what transactions cost after their orders were confirmed. */
async function withCosts({ databases }: Shop, { processes }: Way, work: () => Promise<Measured>): Promise<Round> {
  const { connection } = databases.coordinator;
  const read = async () => ({
    cpu_us: processes.reduce((sum, { process }) => sum + familyCpuUs(process.pid), 0),
    statements: await serverStatus(connection, 'Questions'),
    commits: await serverStatus(connection, 'Com_commit'),
  });
  const before = await read();
  const measured = await work();
  await until('all transactions had ended', async () => (await openTransactions(connection)) === 0, {
    everyMs: 50,
    withinMs: ENDED_WITHIN_MS,
  });
  const after = await read();
  const each = (part: keyof Costs) => (after[part] - before[part]) / measured.count;
  return { ...measured, cpu_us: each('cpu_us'), statements: each('statements'), commits: each('commits') };
}

async function openTransactions(connection: SqlConnection): Promise<number> {
  const sql = "SELECT COUNT(*) AS n FROM global_transaction WHERE status IN ('active', 'committing', 'aborting')";
  const [[row]] = await connection.query(sql);
  return Number(row?.n);
}

/** Speed counts refused orders, too. */
async function rush({ settings, figures }: Bench, shop: Shop, ways: readonly Way[]): Promise<void> {
  const orders = settings.isQuick ? RUSH.quick : RUSH.full;
  const speeds = ways.map(() => [] as number[]);
  let wronglySold = 0;
  for (let round = 0; round < (settings.isQuick ? ROUNDS.quick : ROUNDS.full); round += 1) {
    for (const [index, { pool, name }] of ways.entries()) {
      const sku = `rare-${name}-${round}`;
      await shop.addProduct(sku, orders / 10);
      let [count, sold] = [0, 0];
      const { tookMs } = await repeat(FULL_LOAD, orders, async () => {
        count += 1;
        const { statusCode } = await place(pool, name, { ...purchaseOf(count), lines: [{ sku, quantity: 1 }] });
        if (statusCode === 201) sold += 1;
      });
      speeds[index]!.push((orders * 1_000) / tookMs);
      wronglySold += Math.abs(sold - orders / 10);
    }
  }
  for (const [index, { name }] of ways.entries()) {
    figures.add(`checkout.rush.${name}.orders_per_s`, 'per second', speeds[index]!);
    if (name !== 'plain')
      figures.add(
        `checkout.rush.${name}.speed_ratio`,
        'ratio',
        speeds[index]!.map((speed, round) => speed / speeds[0]![round]!),
      );
  }
  figures.add('checkout.rush.wrongly_sold', 'count', wronglySold);
}
