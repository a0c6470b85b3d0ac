/** The order with a cart, in each form of its branches, against dtm with the same branches and against no coordinator. */
import { type Carts, forms } from '../cart/forms.js';
import { BUSY, compare, type Entrants, type Load, runRound } from '../order/comparison.js';
import { assentProduct, dtmProduct, noCoordinator, onExpress } from '../order/products.js';
import { startAll } from '../order/system.js';
import type { Bench, Scenario } from './scenario.js';

/** So few that the carts in flight often wait for one another's rows. */
const ARTICLES = 50;

/** By default, dtm gives up on a confirm after 3 s in the inventory's queue, and repeats a transaction that has taken 10 s. */
const PATIENT_DTM = { RequestTimeout: 30, RetryInterval: 30 };

/** Small carts run the same code as large ones, and warm up the other two services sooner. This count is for each form. */
const WARM_UP = { lines: 2, count: 500 };

interface Size {
  readonly lines: number;
  /** The orders of a round. */
  readonly count: number;
}

export const carts: Scenario = {
  name: 'carts',
  title: 'orders of 5 lines and of 1, with a branch for the cart or for each line, against dtm (needs Go) and no coordinator',
  run: (bench) =>
    compareCarts(bench, 'carts', [
      { lines: 5, count: 130 },
      { lines: 1, count: 130 },
    ]),
};

export const largeCarts: Scenario = {
  name: 'large-carts',
  title: 'the same with 20 lines',
  run: (bench) => compareCarts(bench, 'large-carts', [{ lines: 20, count: 70 }]),
};

async function compareCarts(bench: Bench, stage: string, sizes: readonly Size[]): Promise<void> {
  const { ground, settings } = bench;
  const { assent, dtm, none } = await startAll(ground, {
    assent: onExpress(assentProduct(ground)),
    dtm: onExpress(dtmProduct(ground, PATIENT_DTM)),
    none: onExpress(noCoordinator),
  });
  // All three have a branch for the order's own row, and respond after the last confirm.
  const entrants: Entrants = { dtm: [dtm, '/tcc'], assent: [assent, '/tcc/handwritten'], none: [none, '/tcc'] };
  if (!settings.isQuick) await warmUp(bench, entrants);
  for (const size of sizes) {
    for (const form of forms) await compare(bench, `${stage}.${size.lines}.${form}`, entrants, loadOf(form, size));
  }
}

async function warmUp({ say }: Bench, entrants: Entrants): Promise<void> {
  say('warming up');
  for (const form of forms) {
    for (const entrant of Object.values(entrants)) await runRound(entrant, loadOf(form, WARM_UP));
  }
}

function loadOf(form: Carts['form'], { lines, count }: Size): Load {
  return { ...BUSY, purchases: { form, lines, articles: ARTICLES }, count };
}
