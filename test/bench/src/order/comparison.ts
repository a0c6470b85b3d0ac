/** Compares ways to place the order, in alternating rounds of equal counts, and checks the books after each round. */
import { closedLoop, type Measured } from '../closed-loop.js';
import { addResults, type Contender, contest, ratiosOf } from '../contest.js';
import { type Bench, FULL_LOAD } from '../scenarios/scenario.js';
import { shortRounds } from '../settings.js';
import type { Articles } from './books.js';
import type { Costs, OrderSystem } from './system.js';

/** An installation, and the route of its order service. */
export type Entrant = readonly [system: OrderSystem, path: string];
export type Entrants = Readonly<Record<string, Entrant>>;

export interface Load {
  readonly articles: Articles;
  readonly inFlight: number;
}

export const BUSY: Load = { articles: 'spread', inFlight: FULL_LOAD };
export const ALONE: Load = { articles: 'spread', inFlight: 1 };

/** Orders in a round. They are multiples of ten, so that every round has the same number of declined orders. */
const COUNTS = {
  full: { warmUp: 500, spread: 500, hot: 250, alone: 10 },
  quick: { warmUp: 20, spread: 70, hot: 70, alone: 10 },
};
const WARM_UP_ROUNDS = 5;
const MAX_ROUND_MS = 120_000;

/** Returns the rate of each entrant's first round, as a share of its last. */
export async function warmUpAll({ settings }: Bench, entrants: Entrants, rounds = WARM_UP_ROUNDS): Promise<Record<string, number>> {
  const count = COUNTS[settings.isQuick ? 'quick' : 'full'].warmUp;
  const { results } = await runRounds(entrants, BUSY, rounds, count);
  return Object.fromEntries(Object.entries(results).map(([name, all]) => [name, all[0]!.perSecond / all.at(-1)!.perSecond]));
}

/** Adds the times and costs of each entrant, and its throughput against the first. Returns the ratios of the last. */
export async function compare(
  { settings, figures, say }: Bench,
  stage: string,
  entrants: Entrants,
  load: Load,
): Promise<readonly number[]> {
  const count = COUNTS[settings.isQuick ? 'quick' : 'full'][load.inFlight === 1 ? 'alone' : load.articles];
  // Lone orders allow short rounds, between which the machine's speed changes less.
  const { rounds: times } = load.inFlight === 1 ? shortRounds(settings) : settings;
  const { results, costs } = await runRounds(entrants, load, times, count);
  const prefix = `${stage}.${load.inFlight}`;
  const all = Object.values(results);
  addResults(figures, prefix, results);
  for (const [name, rounds] of Object.entries(results)) {
    figures.add(`${prefix}.${name}.ratio`, 'ratio', ratiosOf(rounds, all[0]!));
    for (const cost of ['requests', 'statements', 'commits'] as const) {
      const perOrder = costs[name]!.map(([before, after]) => (after[cost] - before[cost]) / count);
      figures.add(`${prefix}.${name}.${cost}`, 'count', perOrder);
    }
    const shown = (part: string, decimals = 1) => figures.value(`${prefix}.${name}.${part}`)?.toFixed(decimals);
    const times = `${shown('tx_per_s', 0)} a second (${shown('ratio', 2)}), ${shown('p50_ms')} ms`;
    say(`${prefix}.${name}: ${times}; ${shown('requests')} requests, ${shown('statements')} statements, ${shown('commits')} commits`);
  }
  return ratiosOf(all.at(-1)!, all[0]!);
}

async function runRounds(entrants: Entrants, load: Load, rounds: number, count: number) {
  const costs: Record<string, [before: Costs, after: Costs][]> = {};
  const contenders: Record<string, Contender> = {};
  for (const [name, entrant] of Object.entries(entrants)) {
    const [system] = entrant;
    costs[name] = [];
    contenders[name] = async () => {
      const before = await system.costs();
      const measured = await runRound(entrant, load, count);
      costs[name]!.push([before, await system.costs()]);
      return measured;
    };
  }
  return { results: await contest(contenders, load.inFlight, { rounds, roundMs: MAX_ROUND_MS }), costs };
}

/** Throws the error of the first order that fails. */
async function runRound([system, path]: Entrant, { articles, inFlight }: Load, count: number): Promise<Measured> {
  const errors: unknown[] = [];
  const work = () => system.books.enter(articles, (order) => system.place(path, order)).catch((error: unknown) => void errors.push(error));
  const measured = await closedLoop(inFlight, MAX_ROUND_MS, work, count);
  if (errors.length > 0) throw errors[0];
  if (measured.count < count) throw new Error(`${path} placed only ${measured.count} of ${count} orders in time`);
  await system.books.check();
  return measured;
}
