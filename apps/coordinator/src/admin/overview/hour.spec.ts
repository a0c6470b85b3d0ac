import type { NodeReport, StoredReport } from '../participants/node-reports.js';
import { hourBody, hourOf } from './hour.js';

const FROM_MS = Date.UTC(2026, 10, 22, 8);

const aReport = (minute: number, node: string, changes: Partial<NodeReport>): StoredReport => ({
  ...{ atMs: FROM_MS + minute * 60_000, node },
  report: {
    ...{ committed: 0, aborted: {}, mixed: 0, integrityAlarms: 0, decidedP99Ms: null, flushP99Ms: null, calls: {} },
    ...{ callsInFlight: 0, eventsSinceMs: null, participants: [], ...changes },
  },
});

describe('The last hour', () => {
  it('adds up what the nodes did in each minute, and has the percentiles of the slowest', () => {
    const payment = { answered: 3, refused: 1, failed: 0, p99Ms: 5 };
    const hour = hourOf(
      [
        aReport(-1, 'a', { committed: 99 }),
        aReport(0, 'a', { committed: 1, aborted: { OUT_OF_STOCK: 2 }, decidedP99Ms: 5, calls: { payment } }),
        aReport(0, 'b', { committed: 2, aborted: { OUT_OF_STOCK: 1, deadline: 4 }, decidedP99Ms: 9, calls: { payment } }),
        aReport(59, 'b', { mixed: 1, flushP99Ms: 7 }),
        aReport(60, 'b', { committed: 99 }),
      ],
      FROM_MS,
    );
    expect(hour.committed).toEqual([3, ...Array.from({ length: 59 }, () => 0)]);
    expect(hour.aborted[0]).toBe(7);
    expect(hour.mixed[59]).toBe(1);
    expect(hour.decidedP99Ms.slice(0, 2)).toEqual([9, null]);
    expect(hour.flushP99MsOf).toEqual(new Map([['b', 7]]));
    expect(hourBody(hour)).toMatchObject({
      from: '2026-11-22T08:00:00.000Z',
      abortCodes: [
        { code: 'deadline', count: 4 },
        { code: 'OUT_OF_STOCK', count: 3 },
      ],
    });
    expect(hour.participants.payment?.answered.slice(0, 2)).toEqual([6, 0]);
  });
});
