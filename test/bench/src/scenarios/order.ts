/** An order across three NestJS and TypeORM services, against other products, in other setups, and against an earlier checkout. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ALONE, BUSY, compare, type Entrants, warmUpAll } from '../order/comparison.js';
import { loopback, startDelayedNetwork } from '../order/network.js';
import { assentProduct, dbosProduct, dtmProduct, noCoordinator, restateProduct } from '../order/products.js';
import { OrderSystem } from '../order/system.js';
import { buildOfBaseline } from './baseline.js';
import type { Bench, Scenario } from './scenario.js';

const handlers = ['handwritten', 'movements', 'grouped'] as const;
/** The other processes are warm already. */
const SECOND_NODE_WARM_UPS = 2;

export const order: Scenario = {
  name: 'order',
  title: 'an order across three NestJS services, against dtm (needs Go), Restate, DBOS and no coordinator',
  async run(bench) {
    await compareTcc(bench);
    // Idle installations use some CPU time too, so only those of one pattern run at a time.
    await bench.ground.clear();
    await compareSagas(bench);
  },
};

async function compareTcc(bench: Bench): Promise<void> {
  const { ground } = bench;
  const dtm = await OrderSystem.start(ground, dtmProduct(ground));
  // A second installation like `handwritten`, whose distance from it shows the error of the method.
  const twin = await OrderSystem.start(ground, assentProduct(ground));
  const pair: Entrants = { dtm: [dtm, '/tcc'], twin: [twin, '/tcc/handwritten'] };
  await compareUnderEachLoad(bench, 'tcc', {
    ...pair,
    ...(await startAssent(bench, 'tcc')),
    none: [await OrderSystem.start(ground, noCoordinator), '/tcc'],
  });

  for (const system of [dtm, twin]) await system.arrange(loopback, 'two_nodes');
  await warmUpAll(bench, pair, SECOND_NODE_WARM_UPS);
  for (const load of [BUSY, ALONE]) await compare(bench, 'order.two_nodes', pair, load);
}

async function compareSagas(bench: Bench): Promise<void> {
  const { ground } = bench;
  await compareUnderEachLoad(bench, 'saga', {
    restate: [await OrderSystem.start(ground, await restateProduct(ground)), '/saga'],
    ...(await startAssent(bench, 'saga')),
    dbos: [await OrderSystem.start(ground, await dbosProduct(ground)), '/saga'],
    none: [await OrderSystem.start(ground, noCoordinator), '/saga'],
  });
}

/** One installation serves all kinds of handlers. */
async function startAssent({ ground }: Bench, pattern: string): Promise<Entrants> {
  const system = await OrderSystem.start(ground, assentProduct(ground, { setup: { handlers } }));
  return Object.fromEntries(handlers.map((kind) => [kind, [system, `/${pattern}/${kind}`] as const]));
}

async function compareUnderEachLoad(bench: Bench, pattern: string, entrants: Entrants): Promise<void> {
  const coldShares = await warmUpAll(bench, entrants);
  for (const [name, share] of Object.entries(coldShares)) bench.figures.add(`order.${pattern}.cold.${name}`, 'ratio', share);
  for (const { inFlight } of [BUSY, ALONE]) {
    for (const articles of ['spread', 'hot'] as const)
      await compare(bench, `order.${pattern}.${articles}`, entrants, { articles, inFlight });
  }
}

export const orderOnNode20: Scenario = {
  name: 'order-node-20',
  title: 'the handwritten TCC order against dtm on Node 20 (needs Go)',
  async run(bench) {
    const { ground } = bench;
    await warmUpAndCompare(bench, 'order-node-20', {
      dtm: [await OrderSystem.start(ground, { ...dtmProduct(ground), nodeVersion: 20 }), '/tcc'],
      assent: [await OrderSystem.start(ground, assentProduct(ground, { nodeVersion: 20 })), '/tcc/handwritten'],
    });
  },
};

export const orderSetups: Scenario = {
  name: 'order-setups',
  title: 'that order against dtm as a listed saga, and by TCC with 1 ms per hop (needs Go)',
  async run(bench) {
    const { ground } = bench;
    const theirs = await OrderSystem.start(ground, dtmProduct(ground));
    const ours = await OrderSystem.start(ground, assentProduct(ground));
    await warmUpAndCompare(bench, 'order-setups.listed', { dtm: [theirs, '/listed'], assent: [ours, '/listed/handwritten'] });
    const delayed = await startDelayedNetwork(ground);
    for (const system of [theirs, ours]) await system.arrange(delayed, 'one_node');
    await warmUpAndCompare(bench, 'order-setups.delayed', { dtm: [theirs, '/tcc'], assent: [ours, '/tcc/handwritten'] });
  },
};

async function warmUpAndCompare(bench: Bench, stage: string, entrants: Entrants): Promise<void> {
  await warmUpAll(bench, entrants);
  for (const load of [BUSY, ALONE]) await compare(bench, stage, entrants, load);
}

/** Each side has the newest `defaults` that it knows. */
export const baselineOrder: Scenario = {
  name: 'baseline-order',
  title: 'that order on one node and on two, against the coordinator and the library of --baseline',
  async run(bench) {
    const { ground, baseline, figures, say } = bench;
    if (baseline === null) return say('skipped: it requires --baseline DIR');
    const build = buildOfBaseline(bench);
    const options = { batches: true, ...newestDefaultsOf(baseline) };
    const theirs = await OrderSystem.start(ground, assentProduct(ground, { build, options }));
    const ours = await OrderSystem.start(ground, assentProduct(ground));
    const entrantsAt = (path: string): Entrants => ({ theirs: [theirs, path], ours: [ours, path] });
    const measure = async (layout: string, pattern: string, load = ALONE) => {
      const stage = `baseline-order.${layout}.${pattern}`;
      figures.add(`${stage}.${load.inFlight}.ratio`, 'ratio', await compare(bench, stage, entrantsAt(`/${pattern}/handwritten`), load));
    };

    for (const pattern of ['tcc', 'saga']) {
      await warmUpAll(bench, entrantsAt(`/${pattern}/handwritten`));
      for (const load of [BUSY, ALONE]) await measure('one_node', pattern, load);
    }
    figures.add('baseline-order.peak_memory_ratio', 'ratio', ours.peakMbOfNode() / theirs.peakMbOfNode());
    for (const layout of ['one_of_two_nodes', 'two_nodes'] as const) {
      for (const system of [theirs, ours]) await system.arrange(loopback, layout);
      await measure(layout, 'tcc');
    }
  },
};

function newestDefaultsOf(checkout: string): { readonly defaults?: '0.6' | '0.7' } {
  const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')) as { readonly version: string };
  const defaults = (['0.7', '0.6'] as const).find((since) => version.localeCompare(since, 'en', { numeric: true }) >= 0);
  return defaults === undefined ? {} : { defaults };
}
