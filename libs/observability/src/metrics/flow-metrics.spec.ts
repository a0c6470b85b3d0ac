import type { TransactionView } from '@assent/protocol';
import { aCall, aView, monitorAt } from '../../test/views.js';
import type { EngineMonitor } from '../index.js';
import { MAX_FLOW_STEPS, MAX_FLOWS } from './catalogue.js';

async function scrape(report: (monitor: EngineMonitor) => void): Promise<string[]> {
  const { monitor, metrics } = monitorAt('info');
  report(monitor);
  return (await metrics.registry.metrics()).split('\n');
}

const aborted = (code: string, branch?: string): TransactionView =>
  aView({ status: 'aborted', decision: { kind: 'abort', atMs: 1_020, reason: { code, message: '', ...(branch && { branch }) } } });

/** Reports a whole transaction with one call. */
function run(monitor: EngineMonitor, name: string, contract = 'inventory.reserve'): void {
  monitor.started('tcc', name);
  monitor.called({ ...aCall, endpoint: { contract } }, 'inventory', { kind: 'succeeded' }, 1, name);
  monitor.finished(aView({ name }), 1_020);
}

describe('the metrics by business flow', () => {
  it('count and time transactions by name, and aborts by their kind of cause', async () => {
    const lines = await scrape((monitor) => {
      run(monitor, 'refund');
      for (const view of [aborted('DECLINED', 'pay'), aborted('SOLD_OUT', 'stock'), aborted('attempts_exhausted', 'pay')])
        monitor.finished(view, 1_020);
    });
    expect(lines).toEqual(
      expect.arrayContaining([
        'assent_flow_started_total{flow="refund"} 1',
        'assent_flow_finished_total{flow="refund",outcome="committed"} 1',
        'assent_flow_duration_seconds_sum{flow="refund",outcome="committed"} 0.041',
        'assent_flow_finished_total{flow="checkout",outcome="aborted"} 3',
        'assent_flow_aborts_total{flow="checkout",cause="rejection"} 2',
        'assent_flow_aborts_total{flow="checkout",cause="error"} 1',
      ]),
    );
  });

  it('count a failure at its decision, unlike a rejection or an invalid payload', async () => {
    const lines = await scrape((monitor) => {
      for (const code of ['DECLINED', 'payload_invalid', 'attempts_exhausted', 'timed_out']) monitor.aborting(aborted(code, 'pay'));
    });
    expect(lines).toContain('assent_flow_failures_total{flow="checkout"} 2');
  });

  it('start at 0 with the first transaction of a flow, so that its first abort is an increase', async () => {
    const lines = await scrape((monitor) => monitor.started('saga', 'refund'));
    expect(lines).toContain('assent_flow_aborts_total{flow="refund",cause="deadline"} 0');
    expect(lines).toContain('assent_flow_finished_total{flow="refund",outcome="aborted"} 0');
  });

  it('count calls by contract and inline steps by name, and show no URL', async () => {
    const lines = await scrape((monitor) => {
      const failed = { kind: 'unknown', code: 'timeout', message: '' } as const;
      monitor.called(aCall, 'inventory', failed, 1, 'pay');
      for (const branch of ['mail-1', 'mail-2'])
        monitor.called({ ...aCall, branch, op: 'run', endpoint: { contract: 'shop.pay' } }, 'shop', failed, 1, 'pay');
      monitor.called({ ...aCall, endpoint: { urls: { try: 'http://bank/orders/77' } } }, 'bank', failed, 1, 'pay');
    });
    expect(lines.filter((line) => /^assent_flow_calls_total.* [1-9]$/.test(line))).toEqual([
      'assent_flow_calls_total{flow="pay",participant="inventory",contract="inventory.reserve",step="",op="try",outcome="unknown"} 1',
      'assent_flow_calls_total{flow="pay",participant="shop",contract="shop.pay",step="mail-*",op="run",outcome="unknown"} 2',
      'assent_flow_calls_total{flow="pay",participant="bank",contract="",step="",op="try",outcome="unknown"} 1',
    ]);
  });

  it('keep a name as text', async () => {
    const lines = await scrape((monitor) => run(monitor, 'a"} 1 \\ ü'));
    expect(lines).toContain('assent_flow_started_total{flow="a\\"} 1 \\\\ ü"} 1');
  });

  it('stay within their bounds for 10,000 names and contracts, and lose no count', async () => {
    const lines = await scrape((monitor) => {
      for (let at = 0; at < 10_000; at++) run(monitor, `order-${at}`, `inventory.reserve${at}`);
      run(monitor, 'other');
    });
    const countsOf = (name: string) => lines.filter((line) => line.startsWith(`${name}{`)).map((line) => Number(line.split(' ').at(-1)));
    const [started, calls] = [countsOf('assent_flow_started_total'), countsOf('assent_flow_calls_total')];
    expect([started.length, calls.length]).toEqual([MAX_FLOWS + 1, 4 * (MAX_FLOW_STEPS + 1)]);
    expect([started, calls].map((counts) => counts.reduce((sum, count) => sum + count))).toEqual([10_001, 10_001]);
  });

  it('make room for a flow that recurs among names that contain ids, and keep the flows that are in use', async () => {
    const lines = await scrape((monitor) => {
      for (let at = 0; at < 20; at++) run(monitor, 'checkout');
      for (let at = 0; at < 12_000; at++) {
        run(monitor, `order-${at}`);
        if (at > 2_000 && at % 200 === 0) run(monitor, 'refund');
      }
    });
    expect(lines).toContain('assent_flow_started_total{flow="checkout"} 20');
    expect(lines).toContainEqual(expect.stringMatching(/^assent_flow_started_total\{flow="refund"\} 4\d$/));
    expect(lines).toContainEqual(expect.stringMatching(/^assent_flow_calls_total\{flow="refund".*"succeeded"\} 4\d$/));
    expect(lines.filter((line) => line.startsWith('assent_flow_started_total'))).toHaveLength(MAX_FLOWS + 1);
  });
});

describe('the time that a phase has worked', () => {
  const workOf = async (waitedUntilMs: number) =>
    (await scrape((monitor) => monitor.finished(aView(), 1_020, waitedUntilMs)))
      .filter((line) => /^assent_transaction_phase_work_seconds_(sum|count)/.test(line))
      .map((line) => Number(line.split(' ').at(-1)));

  it.each([
    ['is the whole phase without a wait', 0, [0.02, 1, 0.021, 1]],
    ['starts when a wait ends', 1_015, [0.005, 1, 0.021, 1]],
    ['is left out for a phase before the last wait', 1_031, [0, 0, 0.01, 1]],
    ['is left out for a transaction that has waited to its end', 1_041, [0, 0, 0, 0]],
  ])('%s', async (_what, waitedUntilMs, sumsAndCounts) => {
    expect(await workOf(waitedUntilMs)).toEqual(sumsAndCounts);
  });
});
