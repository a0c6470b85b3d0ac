/** The bars of the scenarios `order` and `baseline-order`. */
import { type Bar, throughputBar } from './bar.js';

const TCC = 'order.tcc.spread.64';
const SAGA = 'order.saga.spread.64';

function limitBar(what: string, figure: string, most: number): Bar {
  return { ...throughputBar(what, figure, most), wanted: `≤ ${most}`, isMet: ([value]) => value! <= most };
}

/** Judges the ratio of one entrant's throughput to another's. */
function quotientBar(what: string, entrants: readonly [string, string], wanted: string, accepts: (ratio: number) => boolean): Bar {
  const ratioOf = ([first, second]: readonly number[]) => first! / second!;
  const figures = entrants.map((entrant) => `${entrant}.tx_per_s`);
  return { what, wanted, figures, isMet: (rates) => accepts(ratioOf(rates)), show: (rates) => ratioOf(rates).toFixed(2) };
}

export const orderBars: readonly Bar[] = [
  throughputBar('TCC order, handwritten, 64 in flight, against dtm', `${TCC}.handwritten.ratio`, 1.15),
  limitBar('requests of that order', `${TCC}.handwritten.requests`, 7.5),
  quotientBar(
    'that order on an identical installation',
    [`${TCC}.twin`, `${TCC}.handwritten`],
    '0.9 to 1.1',
    (ratio) => Math.abs(ratio - 1) <= 0.1,
  ),
  throughputBar('TCC order with two movements, against dtm', `${TCC}.movements.ratio`, 1.6),
  throughputBar('TCC order with a grouped branch too, against dtm', `${TCC}.grouped.ratio`, 2),
  quotientBar('gain of the grouped branch', [`${TCC}.grouped`, `${TCC}.movements`], '≥ 1.2', (ratio) => ratio >= 1.2),
  throughputBar('saga function with two movements and a grouped step, against Restate', `${SAGA}.grouped.ratio`, 1.1),
  throughputBar('TCC order, one at a time, against the baseline', 'baseline-order.one_node.tcc.1.ratio', 0.95),
  throughputBar('saga function, one at a time, against the baseline', 'baseline-order.one_node.saga.1.ratio', 0.95),
  limitBar("a node's peak memory under those orders, against the baseline", 'baseline-order.peak_memory_ratio', 1.1),
];
