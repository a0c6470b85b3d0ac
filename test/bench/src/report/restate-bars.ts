/** The bars of the scenario `restate`. */
import type { Bar } from './bar.js';

const show = (ratios: readonly number[]) => ratios.map((ratio) => ratio.toFixed(2)).join(', ');

function throughputBar(what: string, figure: string, least: number): Bar {
  return { what, wanted: `≥ ${least}`, figures: [figure], isMet: ([ratio]) => ratio! >= least, show };
}

export const restateBars: readonly Bar[] = [
  throughputBar('inline steps, 64 in flight, against Restate', 'restate.64.inline.ratio', 1.6),
  throughputBar('inline steps, one at a time, against Restate', 'restate.1.inline.ratio', 1.15),
];
