import { addAborts, addFaults, noCounts } from '../flows/flow-counts.js';
import type { RecentPeriod } from '../flows/flow-history.js';
import { flowProblemsOf, withLosses } from './flow-problems.js';
import type { Problem } from './situation.js';

/** One order per second, of which those in a stretch `down` are aborted by errors. The stretches are in seconds. */
function periodOf(...stretches: readonly (readonly ['up' | 'down', number])[]): RecentPeriod {
  const orders = stretches.flatMap(([state, seconds]) => Array.from({ length: seconds }, () => state));
  const minutes = Array.from({ length: Math.ceil(orders.length / 60) }, () => noCounts('checkout'));
  for (const [second, state] of orders.entries()) {
    const [minute, atMs] = [minutes[Math.floor(second / 60)]!, second * 1_000];
    if (state === 'up') Object.assign(minute, { committed: minute.committed + 1, committedAtMs: atMs });
    else {
      addAborts(minute, 'error', 1, atMs);
      addFaults(minute, [{ gid: `g${second}`, code: 'attempts_exhausted', atMs }]);
    }
  }
  const intervals = minutes.map((flow) => ({ flows: [flow], countedMs: 60_000 }));
  return { fromMs: 0, nowMs: orders.length * 1_000, intervalMs: 60_000, intervals, rows: [], stalls: new Map() };
}

describe('The problem of a flow', () => {
  it('is a warning that predicts no aborts once the flow commits again', () => {
    expect(flowProblemsOf(periodOf(['down', 120], ['up', 55]))).toMatchObject([
      { severity: 'warning', title: 'checkout commits again', withoutAction: expect.stringContaining('Transactions commit again') },
    ]);
  });

  it('stays critical after a few commits', () => {
    expect(flowProblemsOf(periodOf(['down', 120], ['up', 10]))).toMatchObject([{ severity: 'critical', title: 'checkout is failing' }]);
  });

  it('stays critical while the flow flaps, and says that it commits at the moment', () => {
    expect(flowProblemsOf(periodOf(['down', 100], ['up', 35], ['down', 100], ['up', 35]))).toMatchObject([
      { severity: 'critical', title: 'checkout commits again, but has failed repeatedly' },
    ]);
  });
});

describe('The problem of a participant that is down', () => {
  const outage: Problem = {
    ...{ kind: 'breaker_open', severity: 'critical', participant: 'payment', sinceMs: 0, count: 1, firstDeadlineMs: null, query: null },
    ...{ title: 'payment does not respond', message: '1 transaction waits for it.', withoutAction: 'They continue once payment responds.' },
  };

  it('counts the orders that are being lost', () => {
    expect(withLosses([outage], periodOf(['down', 29]))).toMatchObject([
      {
        message: '1 transaction waits for it. Errors or deadlines have aborted 29 transactions of checkout in the last 10 minutes.',
        withoutAction: 'They continue once payment responds. Meanwhile, further transactions of checkout are likely to abort.',
      },
    ]);
  });

  it('does not mention the aborts of a flow that has recovered', () => {
    expect(withLosses([outage], periodOf(['down', 120], ['up', 55]))).toEqual([outage]);
  });
});
