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

/** `twin` is a second installation like `handwritten`, whose distance from it shows the error of the method. */
async function compareTcc(bench: Bench): Promise<void> {
  const { ground } = bench;
  await compareUnderEachLoad(bench, 'tcc', {
    dtm: [await OrderSystem.start(ground, dtmProduct(ground)), '/tcc'],
    twin: [await OrderSystem.start(ground, assentProduct(ground)), '/tcc/handwritten'],
    ...(await startAssent(bench, 'tcc')),
    none: [await OrderSystem.start(ground, noCoordinator), '/tcc'],
  });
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

export const orderSetups: Scenario = {
  name: 'order-setups',
  title: 'that order against dtm on two nodes, with 1 ms per hop, on Node 20 and as a listed saga (needs Go)',
  async run(bench) {
    const { ground } = bench;
    const dtm = dtmProduct(ground);
    const [theirs, ours] = [await OrderSystem.start(ground, dtm), await OrderSystem.start(ground, assentProduct(ground))];
    const measure = async (stage: string, entrants: Entrants) => {
      await warmUpAll(bench, entrants);
      for (const load of [BUSY, ALONE]) await compare(bench, `order-setups.${stage}`, entrants, load);
    };
    const byTcc: Entrants = { dtm: [theirs, '/tcc'], assent: [ours, '/tcc/handwritten'] };

    await measure('listed', { dtm: [theirs, '/listed'], assent: [ours, '/listed/handwritten'] });
    for (const system of [theirs, ours]) await system.arrange(loopback, 'two_nodes');
    await measure('two_nodes', byTcc);
    const delayed = await startDelayedNetwork(ground);
    for (const system of [theirs, ours]) await system.arrange(delayed, 'one_node');
    await measure('delayed', byTcc);
    await measure('node_20', {
      dtm: [await OrderSystem.start(ground, { ...dtm, nodeVersion: 20 }), '/tcc'],
      assent: [await OrderSystem.start(ground, assentProduct(ground, { nodeVersion: 20 })), '/tcc/handwritten'],
    });
  },
};

export const baselineOrder: Scenario = {
  name: 'baseline-order',
  title: 'that order on one node and on two, against the coordinator and the library of --baseline',
  async run(bench) {
    const { ground, baseline, figures, say } = bench;
    if (baseline === null) return say('skipped: it requires --baseline DIR');
    const build = buildOfBaseline(bench);
    const options = { batches: true, ...newestDefaultsOf(baseline) };
    const theirs = await OrderSystem.start(ground, assentProduct(ground, { build, options }));
    const unchanged = await OrderSystem.start(ground, assentProduct(ground, { options }));
    const ours = await OrderSystem.start(ground, assentProduct(ground));
    const entrantsAt = (path: string): Entrants => ({ theirs: [theirs, path], same_defaults: [unchanged, path], ours: [ours, path] });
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
      for (const system of [theirs, unchanged, ours]) await system.arrange(loopback, layout);
      await measure(layout, 'tcc');
    }
  },
};

function newestDefaultsOf(checkout: string): { readonly defaults?: '0.6' | '0.7' } {
  const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')) as { readonly version: string };
  const defaults = (['0.7', '0.6'] as const).find((since) => version.localeCompare(since, 'en', { numeric: true }) >= 0);
  return defaults === undefined ? {} : { defaults };
}
