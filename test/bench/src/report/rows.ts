/** The figures of a run as rows of the tables in docs/reference/performance.md. */
import { rowOf } from '../../../support/page-rows.js';
import type { Figures } from '../figures.js';
import { nameOf, neighbourShapes, type Shape, signalledShapes } from '../long/shapes.js';
import { cartRows } from './cart-rows.js';
import { burstRows, costRows, longOrderRows, orderRows, type Row, readmeRows, type Shown, tagRows } from './order-rows.js';
import { figuresOf, type Report } from './report.js';

/** A group has the figures of one command, and one line that names it, so a run writes all of its rows or none. */
const groups: Readonly<Record<string, (shown: Shown, range: Shown) => readonly Row[]>> = {
  'the checkout on Express': (shown) => readmeRows('readme-checkout', shown),
  'the sagas on Express': (shown) => readmeRows('readme-sagas', shown),
  'the order, and long sagas against Restate': (shown) => [
    ...orderRows('tcc', shown),
    ...orderRows('saga', shown),
    ...longOrderRows(shown),
  ],
  'carts of 1 and 5 lines': (shown) => [1, 5].flatMap((lines) => cartRows('carts', lines, shown)),
  'carts of 20 lines': (shown) => cartRows('large-carts', 20, shown),
  'the burst': burstRows,
  tags: tagRows,
  'the costs of production': costRows,
  memory: (_shown, range) => [['peak memory, MB', range('memory.most_mb')]],
  overload: (_shown, range) =>
    Object.entries({ participants: 'the participants are', coordinator: 'the node is' }).map(([limit, subject]) => [
      `throughput kept when ${subject} overloaded`,
      range(`overload.${limit}.committed_ratio`, 2),
    ]),
  'all others': (shown) => [sizingRows, neighbourAndSignalRows, embeddedRows].flatMap((rows) => rows(shown)),
  patterns: (shown) =>
    Object.entries({ '50 articles': 50, 'one article': 1 }).map(([title, goods]) => [
      title,
      ...['saga', 'tcc', 'xa', 'message'].map((pattern) => shown(`checkout-by-pattern.${goods}.16.${pattern}.orders_per_s`)),
    ]),
};

/** A run with `--server postgres` writes these instead of `groups`, whose figures are those of MariaDB and MySQL. */
const postgresGroups: typeof groups = {
  'sizing of PostgreSQL': (shown) => [
    databaseCosts('PostgreSQL', shown),
    ['time of a saga in a full PostgreSQL database, against an empty one', shown('growth.time_ratio', 2)],
  ],
};

export function rowsOf(report: Report): readonly string[] {
  const figures = figuresOf(report);
  return Object.entries(report.database?.startsWith('PostgreSQL') === true ? postgresGroups : groups).flatMap(([name, rows]) => {
    const measured = rows(
      (figure, decimals = 0) => shownAs(figures.value(figure), decimals),
      (figure, decimals = 0) => rangeOf(figures, figure, decimals),
    );
    if (measured.some((row) => row.includes(null))) return [];
    return [originOf(name, report), ...measured.map((cells) => rowOf(...cells.map(String)))];
  });
}

function embeddedRows(shown: Shown): readonly Row[] {
  return [
    compared("against DBOS's plain steps", 'embedded.*.against_dbos', shown),
    compared('against its transactional steps', 'embedded.*.against_dbos_transactions', shown),
    ['start of an embedded coordinator, ms', shown('embedded.added_start_ms')],
    ['its memory after 3,000 sagas, MB', shown('embedded.added_under_load_mb')],
  ];
}

function titleOf({ steps, results }: Shape): string {
  return `${steps} steps with ${results === 'empty' ? 'empty' : '2 KB'} results`;
}

function neighbourAndSignalRows(shown: Shown): readonly Row[] {
  const cells = (name: string, parts: readonly string[]) => parts.map((part) => shown(`long-sagas.${name}.current.${part}`, 1));
  const beside = (name: string) => cells(`beside.${name}`, ['p50_ms', 'p99_ms']);
  return [
    ['alone', ...beside('nothing')],
    ...neighbourShapes.map((shape) => [`beside two sagas of ${titleOf(shape)}`, ...beside(nameOf(shape))]),
    ...signalledShapes.map((shape) => [
      `after ${titleOf(shape)}`,
      ...cells(`signal.${nameOf(shape)}`, ['p50_ms', 'coordinator_cpu_ms', 'service_cpu_ms']),
    ]),
  ];
}

function sizingRows(shown: Shown): readonly Row[] {
  return [
    ['seconds until another node has taken over from a killed one', shown('takeover.killed_s', 1)],
    databaseCosts('MariaDB', shown),
    ['an unrelated `await` without the library, µs', shown('other-code.nothing.await_us', 2)],
    ['the same beside handlers', shown('other-code.handlers.await_us', 2)],
    ['the same beside saga functions', shown('other-code.sagas.await_us', 2)],
  ];
}

function databaseCosts(server: string, shown: Shown): Row {
  return [server, ...['1.cpu_us', '8.cpu_us', '1.log_bytes', 'stored_bytes'].map((name) => shown(`scaling.${name}`))];
}

/** A row with the ratios for 1 and 64 in flight. The asterisk in `name` stands for that number. */
function compared(title: string, name: string, shown: Shown): Row {
  return [title, ...['1', '64'].map((inFlight) => shown(name.replace('*', inFlight), 2))];
}

/** The lowest and the highest of a figure's runs. */
function rangeOf(figures: Figures, name: string, decimals: number): string | null {
  const runs = figures.all()[name]?.rounds;
  if (runs === undefined) return shownAs(figures.value(name), decimals);
  return `${shownAs(Math.min(...runs), decimals)} to ${shownAs(Math.max(...runs), decimals)}`;
}

function shownAs(value: number | null, decimals: number): string | null {
  return value?.toLocaleString('en', { minimumFractionDigits: decimals, maximumFractionDigits: decimals }) ?? null;
}

/** Command, date, database server and machine. */
function originOf(name: string, { at, commit, machine, node, database, arguments: args, isQuick }: Report): string {
  const command = ['npm run bench', ...(args.length === 0 ? [] : ['--', ...args])].join(' ');
  const kind = isQuick ? ', a quick run' : '';
  return rowOf(name, `\`${command}\``, `${at.slice(0, 10)}, \`${commit}\`${kind}`, database ?? 'no database', `${machine}, Node ${node}`);
}
