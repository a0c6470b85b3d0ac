/** Writes the measured part of test/lab/README.md, and its plot. */
import { readFileSync, writeFileSync } from 'node:fs';
import { commitAtHand, machineAtHand } from '../../bench/src/report/report.js';
import { rowOf } from '../../support/page-rows.js';
import { drawPoints } from '../../support/plot.js';
import { type Load, loads, type Speed } from './speed.js';

const PAGE = 'test/lab/README.md';
const PLOT = 'stock.svg';
const HEADING = '\n## Speed\n';

const columns = {
  'orders per second': 'perSecond',
  'median ms': 'p50Ms',
  'p99 ms': 'p99Ms',
  retries: 'retries',
  deadlocks: 'deadlocks',
  'MariaDB µs': 'mariadbUs',
  'Redis µs': 'redisUs',
  'caller µs': 'callerUs',
} as const satisfies Readonly<Record<string, keyof Speed>>;

/** The last section of the page. */
export function speedSection(speeds: readonly Speed[], origin: string): string {
  return `${HEADING}
Each scheme for deducting stock is measured with 64 concurrent orders and no injected faults.
Retries and deadlocks are counted per 1,000 orders, and CPU time is per order.
The figures for \`inventory\` and \`inventory-handlers\` include the whole service, with HTTP and the deduplication table.
The other schemes run only their database statements.

![Orders per second for each scheme, for one SKU, 1,000 SKUs and a SKU that is sold out](${PLOT})
${(Object.keys(loads) as Load[]).map((load) => tableOf(load, speeds)).join('')}
${origin}
`;
}

function tableOf(load: Load, speeds: readonly Speed[]): string {
  const names = Object.keys(columns);
  const rows = speeds
    .filter((speed) => speed.load === load)
    .map((speed) => rowOf(`\`${speed.scheme}\``, ...Object.values(columns).map((column) => shown(speed[column]))));
  return `\n${[rowOf(load, ...names), `|---|${names.map(() => '---:|').join('')}`, ...rows].join('\n')}\n`;
}

function shown(value: number): string {
  return Number.isFinite(value) ? value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 }) : '';
}

export async function writeReport(speeds: readonly Speed[]): Promise<void> {
  const origin = `Measured by \`npm run lab -- --report\` on ${new Date().toISOString().slice(0, 10)}, commit \`${commitAtHand()}\`: ${machineAtHand()}, Node ${process.version}.`;
  const [text] = readFileSync(PAGE, 'utf8').split(HEADING);
  writeFileSync(PAGE, text + speedSection(speeds, origin));
  const points = speeds.map(({ scheme, load, perSecond }) => ({ name: scheme, group: load, value: Math.round(perSecond) }));
  writeFileSync(`test/lab/${PLOT}`, drawPoints('orders a second', points));
}
