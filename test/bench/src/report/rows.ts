/** The figures of a run as rows of the tables in docs/performance.md. */
import { rowOf } from '../../../support/page-rows.js';
import type { Figures } from '../figures.js';
import { figuresOf, type Report } from './report.js';

/** The text of a figure, or `null` if it was not measured. */
type Shown = (name: string, decimals?: number) => string | null;
type Row = readonly (string | null)[];

/** The first cells of the page's first table, which is also plotted. */
export const comparisons = {
  inline: 'saga as code with inline steps, against Restate',
  dbos: "saga as code, embedded, against DBOS's plain steps",
  dbosTransactions: "saga as code, embedded, against DBOS's transactional steps",
  dtm: 'two-step saga, against dtm',
  saga: 'checkout by saga, against plain calls',
  tcc: 'checkout by TCC, against plain calls',
} as const;

/** A group has one line about its measurement, so a run writes all of its rows or none. */
const groups: Readonly<Record<string, (shown: Shown) => readonly Row[]>> = {
  'transactions, one node': (shown) => [
    transactions('saga on MariaDB, 64 in flight', 'saga.64', shown),
    transactions('saga on MariaDB, one at a time', 'saga.1', shown),
    transactions('saga on SQLite, 64 in flight', 'sqlite.64', shown),
    transactions('saga on SQLite, one at a time', 'sqlite.1', shown),
    [...transactions('TCC on MariaDB, 64 in flight', 'tcc', shown).slice(0, -1), ''],
    [...transactions('saga over NATS, 64 in flight', 'nats', shown).slice(0, -1), ''],
    ['seconds until another node has taken over all transactions of a killed one', shown('takeover.killed_s', 2)],
    ['transactions per second after an outage of the participants', shown('drain.tx_per_s')],
    ['time of a transaction in a database full of finished ones, against an empty one', shown('growth.time_ratio', 2)],
  ],
  memory: (shown) => [['peak memory, MB', shown('memory.most_mb')]],
  'against Restate': (shown) => [
    compared(comparisons.inline, 'restate.*.inline.ratio', shown),
    ...contenders(
      'restate',
      { inline: 'Assent, inline steps', remote: 'Assent, remote steps', listed: 'Assent, listed steps', restate: 'Restate' },
      shown,
    ),
    compared('throughput with ten inline steps, against Restate', 'restate.*.ten.ratio', shown),
    compared('CPU time with ten inline steps, against Restate', 'restate.*.ten.cpu_ratio', shown),
    ['time of the first thousand sagas, against the eighth', shown('restate.cold.inline', 1), shown('restate.cold.restate', 1)],
  ],
  locks: (shown) => [
    ["time from the last response of a lock's holder to the first call of the next waiter, median, ms", shown('locks.next_p50_ms', 1)],
    ['the same time, p99, ms', shown('locks.next_p99_ms', 1)],
    ['statements per second while 1,000 sagas wait for one lock', shown('locks.waiting_statements_per_s')],
  ],
  brokers: (shown) =>
    ['RabbitMQ', 'Kafka'].map((name) => [
      `outbox relay on PostgreSQL, against the bare client of ${name}`,
      shown(`brokers.${name.toLowerCase()}.ratio`, 2),
    ]),
  'signals and large sagas': (shown) => [
    ['time until a signal wakes its saga, p99, ms', shown('workflows.signal_p99_ms', 1)],
    ['seconds until a fan-out over 10,000 steps has committed', shown('workflows.fan_out.commit_s', 1)],
    ['seconds until such a fan-out has run and is undone after a rejection', shown('workflows.fan_out.abort_s', 1)],
    ["bytes that 200 steps of 60 KiB write to the server's log, against their payloads", shown('workflows.large.log_ratio', 1)],
  ],
  dtm: (shown) => [compared(comparisons.dtm, 'target.*.assent_against_it', shown)],
  embedded: (shown) => [
    compared(comparisons.dbos, 'embedded.*.against_dbos', shown),
    compared(comparisons.dbosTransactions, 'embedded.*.against_dbos_transactions', shown),
    ...contenders(
      'embedded',
      { embedded: 'embedded coordinator, pg', typeorm: 'embedded coordinator, TypeORM', separate: 'separate coordinator, TypeORM' },
      shown,
    ),
    ...contenders('embedded', { dbos: 'DBOS, plain steps', dbos_transactions: 'DBOS, transactional steps' }, shown),
    ['start time, ms', shown('embedded.added_start_ms')],
    ['memory after the start, MB', shown('embedded.added_mb')],
    ['memory of the process after 3,000 sagas, MB', shown('embedded.added_under_load_mb')],
  ],
  checkouts: (shown) =>
    Object.entries({ saga: 'saga', tcc: 'TCC', xa: 'XA', message: 'message' }).map(([pattern, title]) => [
      title,
      ...[50, 1].flatMap((goods) =>
        ['orders_per_s', 'p50_ms', 'p99_ms'].map((part, column) =>
          shown(`checkout-by-pattern.${goods}.16.${pattern}.${part}`, Math.min(column, 1)),
        ),
      ),
    ]),
  'plain calls': (shown) => {
    const row = (title: string, name: string) => [title, ...['tcc', 'saga'].map((way) => shown(name.replace('*', way), 2))];
    return [
      compared(comparisons.saga, 'checkout.*.saga.speed_ratio', shown),
      compared(comparisons.tcc, 'checkout.*.tcc.speed_ratio', shown),
      row('CPU time of an order, one at a time', 'checkout.1.*.cpu_ratio'),
      row('CPU time of an order, 16 in flight', 'checkout.16.*.cpu_ratio'),
      row('CPU time of an order, 64 in flight', 'checkout.64.*.cpu_ratio'),
      row('orders per second for one article, 64 in flight', 'checkout.one_article.*.speed_ratio'),
      row('the same with stock for only a tenth of the orders', 'checkout.rush.*.speed_ratio'),
    ];
  },
  overload: (shown) =>
    Object.entries({
      committed_ratio: 'transactions committed, against the capacity',
      aborted_share: 'share of the accepted transactions that were aborted',
      p99_of_deadline: 'p99 latency of accepted transactions, against their deadline',
      answered_share: 'share of the requests that the client could send',
      p50_after_ratio: 'median latency ten seconds later, against a node without that load',
    }).map(([part, title]) => [title, ...['participants', 'coordinator'].map((limit) => shown(`overload.${limit}.${part}`, 2))]),
  console: (shown) => [
    ['p95 latency of the first screen, ms', shown('console.server.now_p95_ms')],
    ['first paint with an empty cache, ms', shown('console.first_paint_ms')],
    ['share of a core for twenty open consoles', shown('console.server.core_share', 3)],
  ],
};

/** The scenario `postgres` uses both servers, whichever one was chosen. */
const bothServers: typeof groups = {
  'PostgreSQL against MariaDB': (shown) => [
    transactions('saga on PostgreSQL, 64 in flight', 'postgres.64', shown),
    transactions('saga on PostgreSQL, one at a time', 'postgres.1', shown),
  ],
};

/** A run with `--server postgres` writes these instead of `groups`, whose figures are those of MariaDB and MySQL. */
const postgresGroups: typeof groups = {
  'a full PostgreSQL': (shown) => [['time of a saga in a full PostgreSQL database, against an empty one', shown('growth.time_ratio', 2)]],
  'console on PostgreSQL': (shown) => [["p95 latency of the console's first screen on PostgreSQL, ms", shown('console.server.now_p95_ms')]],
};

export function rowsOf(report: Report): readonly string[] {
  const figures = figuresOf(report);
  const server = report.database?.startsWith('PostgreSQL') === true ? 'PostgreSQL' : 'MariaDB';
  const scaling = { [`several nodes on ${server}`]: () => scalingRows(figures, server) };
  const ofServer = { ...(server === 'PostgreSQL' ? postgresGroups : groups), ...scaling };
  return Object.entries({ ...ofServer, ...bothServers }).flatMap(([name, rows]) => {
    const measured = rows((figure, decimals = 0) => shownAs(figures, figure, decimals));
    if (measured.some((row) => row.includes(null))) return [];
    return [originOf(name, report), ...measured.map((cells) => rowOf(...cells.map(String)))];
  });
}

export const NODE_COUNTS = [1, 2, 4, 8];

export function scalingRows(figures: Figures, server: 'MariaDB' | 'PostgreSQL'): readonly Row[] {
  const decimals = { tx_per_s: 0, cpu_us: 0, commits: 3, log_bytes: 0, tx_per_core_s: 0 };
  const cellsOf = (count: number) => Object.entries(decimals).map(([name, digits]) => shownAs(figures, `scaling.${count}.${name}`, digits));
  return [
    ...NODE_COUNTS.map((count) => [`${count} on ${server}`, ...cellsOf(count)]),
    [`bytes that a two-step saga takes on ${server}`, shownAs(figures, 'scaling.stored_bytes', 0)],
  ];
}

function transactions(title: string, name: string, shown: Shown): Row {
  return [title, shown(`${name}.tx_per_s`), shown(`${name}.p50_ms`, 2), shown(`${name}.p99_ms`, 2), shown(`${name}.ratio`, 2)];
}

function contenders(scenario: string, titles: Readonly<Record<string, string>>, shown: Shown): readonly Row[] {
  return Object.entries(titles).map(([name, title]) => [
    title,
    ...[64, 1].flatMap((inFlight) => [
      shown(`${scenario}.${inFlight}.${name}.tx_per_s`),
      shown(`${scenario}.${inFlight}.${name}.p50_ms`, 1),
    ]),
  ]);
}

/** A row of the page's first table. The asterisk in `name` stands for the number of transactions in flight. */
function compared(title: string, name: string, shown: Shown): Row {
  return [title, ...['1', '64'].map((inFlight) => shown(name.replace('*', inFlight), 2))];
}

function shownAs(figures: Figures, name: string, decimals: number): string | null {
  return figures.value(name)?.toLocaleString('en', { minimumFractionDigits: decimals, maximumFractionDigits: decimals }) ?? null;
}

/** Command, date and machine. */
function originOf(name: string, { at, commit, machine, node, database, arguments: args, isQuick }: Report): string {
  const command = ['npm run bench', ...(args.length === 0 ? [] : ['--', ...args])].join(' ');
  const kind = isQuick ? ', a quick run' : '';
  return rowOf(
    name,
    `\`${command}\``,
    `${at.slice(0, 10)}, \`${commit}\`${kind}`,
    `${machine}, Node ${node}, ${database ?? 'no database'}`,
  );
}
