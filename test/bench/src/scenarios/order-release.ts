/** The README's checkout in a burst, and with tags. */
import { ALONE, compare, type Entrant, type Entrants, SHORT, warmUpAll } from '../order/comparison.js';
import { assentProduct } from '../order/products.js';
import { startAll } from '../order/system.js';
import { buildOfBaseline } from './baseline.js';
import type { Scenario } from './scenario.js';

/** Each holds the row for 400 ms, so 75 fit into the deadline. */
const BURST_ORDERS = 100;

export const orderOfRelease: Scenario = {
  name: 'order-release',
  title: 'that checkout in a burst, against the build of --baseline',
  async run(bench) {
    const { ground, baseline, settings, figures, say } = bench;
    if (baseline === null) return say('skipped: it requires --baseline DIR');
    const { earlier, newest } = await startAll(ground, {
      earlier: assentProduct(ground, { build: buildOfBaseline(bench) }),
      newest: assentProduct(ground),
    });
    const checkouts: Entrants = {
      earlier: [earlier, '/checkout'],
      newest: [newest, '/checkout'],
    };

    await warmUpAll(bench, checkouts);
    for (const name of ['newest', 'earlier']) {
      const served = await rush(checkouts[name]!, settings.isQuick ? 3 : BURST_ORDERS);
      figures.add(`order-release.burst.${name}.served`, 'count', served);
      say(`burst.${name}: ${served} orders served`);
    }
  },
};

export const orderWithTags: Scenario = {
  name: 'order-tags',
  title: 'that checkout with three tags, against without',
  async run(bench) {
    const { assent } = await startAll(bench.ground, { assent: assentProduct(bench.ground) });
    const checkouts: Entrants = { untagged: [assent, '/checkout'], tagged: [assent, '/checkout/tagged'] };

    await warmUpAll(bench, checkouts);
    // Single rounds differ by a tenth, so it takes dozens of them to show a cost of 5 %.
    for (const load of [SHORT, ALONE]) await compare(bench, 'order-tags', checkouts, { ...load, roundFactor: 12 });
  },
};

/** Places all orders at once, and returns how many customers were served. */
async function rush([system, path]: Entrant, orders: number): Promise<number> {
  const enter = () => system.books.enterSlow((order) => system.place(path, order).catch(() => false));
  const served = await Promise.all(Array.from({ length: orders }, enter));
  await system.books.check();
  return served.filter(Boolean).length;
}
