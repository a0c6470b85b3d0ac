/** The three orders of the README's table: against dtm and Restate in the README's set-up, and against an earlier build. */
import { ALONE, compare, type Entrants, SHORT, warmUpAll } from '../order/comparison.js';
import { startDelayedNetwork } from '../order/network.js';
import { assentProduct, dtmProduct, noCoordinator, onExpress, restateProduct } from '../order/products.js';
import type { Platform } from '../order/setup.js';
import { type OrderSystem, startAll } from '../order/system.js';
import { buildOfBaseline } from './baseline.js';
import type { Bench, Scenario } from './scenario.js';

const paths = { checkout: '/checkout', tries: '/saga/tries?wait=decided', steps: '/saga/handwritten' };

/** The rounds of a warm-up that only lone orders follow. */
const SHORT_WARM_UP = 2;

/** Entrants that take turns. Their ratios are against the fastest of `references`. */
interface Group {
  readonly entrants: Entrants;
  /** These join only for a lone order on loopback. */
  readonly onlyAlone?: Entrants;
  readonly references: string[];
}

export const readmeCheckout: Scenario = {
  name: 'readme-checkout',
  title: "the README's checkout on Express, against dtm (needs Go) and no coordinator",
  async run(bench) {
    const { ground } = bench;
    const { assent, dtm, none } = await startAll(ground, {
      dtm: onExpress(dtmProduct(ground)),
      assent: onExpress(assentProduct(ground)),
      none: onExpress(noCoordinator),
    });
    const entrants: Entrants = { checkout: [assent, paths.checkout], dtm: [dtm, '/tcc?wait=decided'] };
    const onlyAlone: Entrants = { none: [none, '/tcc'], plain: [none, '/saga'] };
    await warmUpAll(bench, onlyAlone, SHORT_WARM_UP);
    await compareColumns(bench, { 'readme-checkout': { entrants, onlyAlone, references: ['dtm'] } });
  },
};

export const readmeSagas: Scenario = {
  name: 'readme-sagas',
  title: "the README's sagas on Express, against Restate",
  async run(bench) {
    const { ground } = bench;
    const { assent, restate } = await startAll(ground, {
      restate: onExpress(await restateProduct(ground)),
      assent: onExpress(assentProduct(ground)),
    });
    const entrants: Entrants = { tries: [assent, paths.tries], restate: [restate, '/saga'], steps: [assent, paths.steps] };
    await compareColumns(bench, { 'readme-sagas': { entrants, references: ['restate'] } });
  },
};

export const baselineOnExpress: Scenario = {
  name: 'baseline-express',
  title: 'those sagas on Express under load, against the build of --baseline',
  async run(bench) {
    if (bench.baseline === null) return bench.say('skipped: it requires --baseline DIR');
    const entrantsAt = await startBothBuilds(bench, 'express');
    for (const order of ['steps', 'tries'] as const) {
      await warmUpAll(bench, entrantsAt(paths[order]));
      await compare(bench, `baseline-express.${order}.spread`, entrantsAt(paths[order]), SHORT);
    }
  },
};

export const baselineOnFastify: Scenario = {
  name: 'baseline-fastify',
  title: 'that checkout and those sagas on Fastify with listen, against the build of --baseline',
  async run(bench) {
    if (bench.baseline === null) return bench.say('skipped: it requires --baseline DIR');
    const entrantsAt = await startBothBuilds(bench, 'fastify');
    const groupAt = (path: string) => ({ entrants: entrantsAt(path), references: ['earlier'] });
    const groups = Object.entries(paths).map(([order, path]) => [`baseline-fastify.${order}`, groupAt(path)] as const);
    await compareColumns(bench, Object.fromEntries(groups));
  },
};

/** Returns a function that makes the two entrants for a route. */
async function startBothBuilds(bench: Bench, platform: Platform): Promise<(path: string) => Entrants> {
  const { ground } = bench;
  const { earlier, newest } = await startAll(ground, {
    earlier: { ...assentProduct(ground, { build: buildOfBaseline(bench) }), platform },
    newest: { ...assentProduct(ground), platform },
  });
  return (path) => ({ earlier: [earlier, path], newest: [newest, path] });
}

/** Measures each group under load, alone, and alone with a millisecond for each round trip. */
async function compareColumns(bench: Bench, groups: Readonly<Record<string, Group>>): Promise<void> {
  const stages = Object.entries(groups);
  const named = stages.flatMap(([stage, { entrants }]) => Object.entries(entrants).map(([name, entrant]) => [stage + name, entrant]));
  const all: Entrants = Object.fromEntries(named);
  await warmUpAll(bench, all);
  for (const [stage, { entrants, onlyAlone, references }] of stages) {
    await compare(bench, `${stage}.spread`, entrants, SHORT, references);
    await compare(bench, `${stage}.spread`, { ...entrants, ...onlyAlone }, ALONE, references);
  }

  const delayed = await startDelayedNetwork(bench.ground);
  const systems = new Set<OrderSystem>(Object.values(all).map(([system]) => system));
  for (const system of systems) await system.arrange(delayed, 'one_node');
  await warmUpAll(bench, all, SHORT_WARM_UP);
  for (const [stage, { entrants, references }] of stages) await compare(bench, `${stage}.delayed`, entrants, ALONE, references);
}
