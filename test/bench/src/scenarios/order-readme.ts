/** The three orders of the README's table: against dtm and Restate in the README's set-up, and against an earlier build. */
import { ALONE, compare, type Entrants, SHORT, warmUpAll } from '../order/comparison.js';
import { startDelayedNetwork } from '../order/network.js';
import { assentProduct, dtmProduct, noCoordinator, onExpress, restateProduct } from '../order/products.js';
import type { Platform } from '../order/setup.js';
import { type OrderSystem, startAll } from '../order/system.js';
import { buildOfBaseline } from './baseline.js';
import type { Bench, Scenario } from './scenario.js';

const paths = { checkout: '/checkout', tries: '/saga/tries?wait=decided', steps: '/saga/handwritten' };

/** Entrants that take turns, by the name of their stage. Their ratios are against the fastest of `references`. */
type Groups = Readonly<Record<string, { readonly entrants: Entrants; readonly references: string[] }>>;

export const orderAsInReadme: Scenario = {
  name: 'order-readme',
  title: "the README's checkout and sagas on Express, against dtm (needs Go), Restate and no coordinator",
  async run(bench) {
    const { ground } = bench;
    const { assent, dtm, restate, none } = await startAll(ground, {
      dtm: onExpress(dtmProduct(ground)),
      restate: onExpress(await restateProduct(ground)),
      assent: onExpress(assentProduct(ground)),
      none: onExpress(noCoordinator),
    });
    const checkouts: Entrants = {
      dtm: [dtm, '/tcc'],
      checkout: [assent, paths.checkout],
      dtm_decided: [dtm, '/tcc?wait=decided'],
      none: [none, '/tcc'],
      plain: [none, '/saga'],
    };
    const sagas: Entrants = { tries: [assent, paths.tries], restate: [restate, '/saga'], steps: [assent, paths.steps] };
    await compareColumns(bench, {
      'order-readme.tcc': { entrants: checkouts, references: ['dtm', 'dtm_decided'] },
      'order-readme.saga': { entrants: sagas, references: ['restate'] },
    });
  },
};

export const baselineOnExpress = againstBaseline('express', 'on Express');
export const baselineOnFastify = againstBaseline('fastify', 'on Fastify with listen');

function againstBaseline(platform: Platform, where: string): Scenario {
  const name = `baseline-${platform}`;
  return {
    name,
    title: `the README's checkout and sagas ${where}, against the build of --baseline`,
    async run(bench) {
      const { ground, baseline, say } = bench;
      if (baseline === null) return say('skipped: it requires --baseline DIR');
      const { earlier, newest } = await startAll(ground, {
        earlier: { ...assentProduct(ground, { build: buildOfBaseline(bench) }), platform },
        newest: { ...assentProduct(ground), platform },
      });
      const groupAt = (path: string): Groups[string] => ({
        entrants: { earlier: [earlier, path], newest: [newest, path] },
        references: ['earlier'],
      });
      await compareColumns(bench, Object.fromEntries(Object.entries(paths).map(([order, path]) => [`${name}.${order}`, groupAt(path)])));
    },
  };
}

/** Measures each group under load, alone, and alone with a millisecond for each round trip. */
async function compareColumns(bench: Bench, groups: Groups): Promise<void> {
  const stages = Object.entries(groups);
  const named = stages.flatMap(([stage, { entrants }]) => Object.entries(entrants).map(([name, entrant]) => [stage + name, entrant]));
  const all: Entrants = Object.fromEntries(named);
  await warmUpAll(bench, all);
  for (const load of [SHORT, ALONE]) {
    for (const [stage, { entrants, references }] of stages) await compare(bench, `${stage}.spread`, entrants, load, references);
  }

  const delayed = await startDelayedNetwork(bench.ground);
  const systems = new Set<OrderSystem>(Object.values(all).map(([system]) => system));
  for (const system of systems) await system.arrange(delayed, 'one_node');
  await warmUpAll(bench, all);
  for (const [stage, { entrants, references }] of stages) await compare(bench, `${stage}.delayed`, entrants, ALONE, references);
}
