import { readFileSync } from 'node:fs';
import { withRows } from '../../../support/page-rows.js';
import { Figures } from '../figures.js';
import { quickSettings } from '../settings.js';
import { bars, judge, linesOf, reportOf, rowsOf } from './index.js';

function measured(values: Readonly<Record<string, number>>): Figures {
  const figures = new Figures();
  for (const [name, value] of Object.entries(values)) figures.add(name, 'ratio', value);
  return figures;
}

const outcomeOf = (figures: Figures, words: string) => judge(figures).find(({ what }) => what.startsWith(words))?.outcome;

describe('the targets', () => {
  it.each([
    ['2-step saga', { 'saga.64.ratio': 0.25 }, 'met'],
    ['2-step saga', { 'saga.64.ratio': 0.249 }, 'missed'],
    ['the same with roles', { 'secured.direct_ratio': 0.24, 'secured.ratio': 0.99 }, 'missed'],
    ['latency at one', { 'latency.ratio': 2.01 }, 'missed'],
    ['2-branch TCC', { 'tcc.ratio': 0.6 }, 'met'],
    ['commits at the database', { 'saga.64.commits_per_tx': 0.3, 'saga.64.flush_p50_ms': 0.9 }, 'met'],
    ['commits at the database', { 'saga.64.commits_per_tx': 0.3, 'saga.64.flush_p50_ms': 1.1 }, 'missed'],
    ['commits at the database', { 'saga.64.commits_per_tx': 0.1 }, 'not measured'],
    ['drain', { 'drain.tx_per_s': 2_500, 'drain.most_calls_at_one_participant': 64, 'drain.concurrency_limit': 64 }, 'met'],
    ['drain', { 'drain.tx_per_s': 2_500, 'drain.most_calls_at_one_participant': 65, 'drain.concurrency_limit': 64 }, 'missed'],
    ['takeover after kill', { 'takeover.killed_s': 7.25 }, 'met'],
    ['takeover after kill', { 'takeover.killed_s': 7.3 }, 'missed'],
    ['takeover of a paused', { 'takeover.paused_s': 12.3 }, 'missed'],
    ['transactions at rest: growth', { 'at-rest.memory_growth_mb': 49, 'at-rest.rows': 1e6 }, 'met'],
    ['transactions at rest: time', { 'at-rest.claim_time_ratio': 1.3, 'at-rest.rows': 1e6 }, 'missed'],
    ['CPU of coordinator', { 'growth.cpu_ratio': 1.16, 'growth.rows': 1e6 }, 'missed'],
    ['branches that participants had to list', { 'reconciliation.listed_share': 0.01 }, 'missed'],
    ['share of differing branches', { 'reconciliation.reported_share': 0.001 }, 'missed'],
    ['sales of one product', { 'checkout-by-pattern.one_row.tcc_per_s': 249, 'checkout-by-pattern.one_row.xa_per_s': 100 }, 'missed'],
    ['row locks held', { 'checkout-by-pattern.50.1.xa.held_p50_ms': 19.9 }, 'met'],
    ['appending a message', { 'checkout-by-pattern.append_share': 0.1 }, 'missed'],
    ['two nodes', { 'two-nodes.ratio': 0.85 }, 'met'],
    ['memory of the coordinator', { 'memory.growth': 1.02, 'memory.most_mb': 301, 'memory.transactions': 1e6 }, 'missed'],
  ])('rate "%s" with %j as %s', (words, values, outcome) => {
    expect(outcomeOf(measured(values), words)).toBe(outcome);
  });

  it('are not met by unmeasured values', () => {
    expect(new Set(judge(new Figures()).map(({ outcome }) => outcome))).toEqual(new Set(['not measured']));
  });
});

const run = {
  startedAt: new Date('2026-11-25T08:00:00Z'),
  args: ['--scenario', 'saga', '--json', '/somewhere/x.json', '--report', '--profile', '/somewhere'],
  settings: quickSettings,
  database: '10.11.1-MariaDB',
  broken: { drain: 'the participants never came back\n  at drain.ts' },
};

describe('the rows of the page', () => {
  const checkouts = Object.fromEntries(
    ['saga', 'tcc', 'xa', 'message'].flatMap((pattern) =>
      [1, 50].flatMap((goods) =>
        ['orders_per_s', 'p50_ms', 'p99_ms'].map((part) => [`checkout-by-pattern.${goods}.16.${pattern}.${part}`, 1_234.4]),
      ),
    ),
  );
  const rowsWith = (values: Readonly<Record<string, number>>) => rowsOf(reportOf({ ...run, figures: measured(values) }, 'abc1234'));

  it('describe the measurement without local paths, and have a place', () => {
    const [origin, ...rows] = rowsWith(checkouts);
    expect(origin).toContain('| checkouts | `npm run bench -- --scenario saga --profile DIR` | 2026-11-25, `abc1234`, a quick run |');
    expect(rows).toContain('| XA | 1,234 | 1,234.4 | 1,234.4 | 1,234 | 1,234.4 | 1,234.4 |');
    expect(withRows(readFileSync('docs/performance.md', 'utf8'), [origin!, ...rows])).toContain(rows.at(-1));
  });

  it('replace every figure in the tables', () => {
    const everything = jest.spyOn(Figures.prototype, 'value').mockReturnValue(777);
    const rows = ['MariaDB', 'PostgreSQL'].flatMap((database) => rowsOf(reportOf({ ...run, database, figures: new Figures() }, 'abc777')));
    everything.mockRestore();
    const tables = withRows(readFileSync('docs/performance.md', 'utf8'), rows).matchAll(/^\|---.*\n((?:\|.*\n)+)/gm);
    const written = [...tables].flatMap(([, body = '']) => body.trim().split('\n'));
    expect(written.sort()).toEqual([...new Set(written.filter((row) => rows.includes(row)))]);
    expect(written).toContain('| saga as code with inline steps, against Restate | 777.00 | 777.00 |');
  });

  it('have a place for signals and large sagas', () => {
    const names = ['signal_p99_ms', 'fan_out.commit_s', 'fan_out.abort_s', 'large.log_ratio'];
    const rows = rowsWith(Object.fromEntries(names.map((name) => [`workflows.${name}`, 2])));
    expect(withRows(readFileSync('docs/performance.md', 'utf8'), rows)).toContain('| time until a signal wakes its saga, p99, ms | 2.0 |');
  });

  it('have a place for the comparison with plain calls', () => {
    const ratios = ['1', '16', '64'].map((load) => `${load}.*.cpu_ratio`).concat('one_article.*.speed_ratio', 'rush.*.speed_ratio');
    ratios.push('1.*.speed_ratio', '64.*.speed_ratio');
    const names = ratios.flatMap((name) => ['tcc', 'saga'].map((way) => `checkout.${name.replace('*', way)}`));
    const rows = rowsWith(Object.fromEntries(names.map((name, index) => [name, index / 8])));
    expect(rows).toHaveLength(8);
    expect(withRows(readFileSync('docs/performance.md', 'utf8'), rows)).toContain('| CPU time of an order, 64 in flight | 0.50 | 0.63 |');
  });

  it('have a place for the comparison with dtm', () => {
    const rows = rowsWith({ 'target.1.assent_against_it': 1, 'target.64.assent_against_it': 2 });
    expect(withRows(readFileSync('docs/performance.md', 'utf8'), rows)).toContain('| two-step saga, against dtm | 1.00 | 2.00 |');
  });

  it('of a run on PostgreSQL have their own places, and leave those of MariaDB alone', () => {
    const compared = ['64', '1'].flatMap((load) =>
      ['tx_per_s', 'p50_ms', 'p99_ms', 'ratio'].map((part) => [`postgres.${load}.${part}`, 1] as const),
    );
    const figures = measured({
      ...Object.fromEntries(compared),
      'memory.most_mb': 250,
      'growth.time_ratio': 1.1,
      'console.server.now_p95_ms': 30,
    });
    const rows = rowsOf(reportOf({ ...run, database: 'PostgreSQL 15.14', figures }, 'abc1234'));
    expect(rows.map((row) => row.split('|')[1])).toEqual(Array(7).fill(expect.stringContaining('PostgreSQL')));
    expect(withRows(readFileSync('docs/performance.md', 'utf8'), rows)).toContain('| saga on PostgreSQL, one at a time | 1 | 1.00 |');
  });

  it('are left as they are by a run that has not measured all of their table', () => {
    const { 'checkout-by-pattern.50.16.xa.p50_ms': _, ...others } = checkouts;
    expect(rowsWith({ ...others, 'saga.64.tx_per_s': 5_000 })).toEqual([]);
  });
});

describe('the summary in the terminal', () => {
  it('has the figures, the bars and the failures', () => {
    const told = linesOf(reportOf({ ...run, figures: measured({ 'saga.64.ratio': 0.3, 'saga.64.failures': 3 }) }, 'abc')).join('\n');
    expect(told).toContain('saga.64.ratio 0.3 ratio');
    expect(told).toMatch(/2-step saga.* ≥ 0\.25 .*0\.300 .*met/);
    expect(told).toContain('saga.64.failures: 3 operations failed');
    expect(told).toContain('drain FAILED');
    expect(told.match(/not measured/g)).toHaveLength(bars.length - 1);
  });
});
