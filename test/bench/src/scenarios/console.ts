/** The budget of the operator console: what its requests take on a full store, what open consoles cost, and how fast a browser draws. */
import { isPostgres } from '../../../support/chosen-server.js';
import { measureInBrowser } from '../console/browser.js';
import { flowsP95Ms, listP95Ms, nowP95Ms, shareOfCore, views } from '../console/requests.js';
import { fill, waitedFor } from '../console/seed.js';
import { type Store, serverStore, sqliteStore } from '../console/stores.js';
import { withPool } from '../load/index.js';
import type { Bench, Scenario } from './scenario.js';

const CONSOLES = 20;
const TIMES = { full: 40, quick: 5 };
const POLLED_FOR_MS = { full: 15_000, quick: 1_000 };

export const operatorConsole: Scenario = {
  name: 'console',
  title: 'the operator console on SQLite and on the server (or only on PostgreSQL), with finished transactions (--rows) and waiting ones',
  async run(bench) {
    bench.figures.add('console.rows', 'count', bench.settings.rows);
    bench.figures.add('console.waiting', 'count', bench.settings.waiting);
    if (!isPostgres) await measure(bench, sqliteStore(bench.ground));
    await measure(bench, await serverStore(bench.ground));
  },
};

async function measure(bench: Bench, store: Store): Promise<void> {
  const { settings, figures, say } = bench;
  const size = settings.isQuick ? 'quick' : 'full';
  const coordinator = await fill(bench, store);
  await withPool(coordinator.baseUrl, CONSOLES, async (pool) => {
    say(`${store.name}: measuring the requests`);
    figures.add(`console.${store.name}.now_p95_ms`, 'ms', await nowP95Ms(pool, TIMES[size]));
    figures.add(`console.${store.name}.flows_p95_ms`, 'ms', await flowsP95Ms(pool, TIMES[size]));
    const lists: number[] = [];
    for (const view of Object.keys(views)) {
      const p95Ms = await listP95Ms(pool, view, TIMES[size]);
      figures.add(`console.${store.name}.list.${view}_p95_ms`, 'ms', p95Ms);
      lists.push(p95Ms);
    }
    figures.add(`console.${store.name}.list_p95_ms`, 'ms', Math.max(...lists));
    say(`${store.name}: ${CONSOLES} open consoles`);
    figures.add(
      `console.${store.name}.core_share`,
      'ratio',
      await shareOfCore(pool, coordinator, waitedFor, CONSOLES, POLLED_FOR_MS[size]),
    );
  });
  if (store.name === 'sqlite') await measureInBrowser(bench, store, coordinator);
  await coordinator.stop();
}
