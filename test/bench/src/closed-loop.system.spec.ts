import { closedLoop, repeat } from './closed-loop.js';

describe('a closed loop', () => {
  it('keeps the configured number of operations in flight, and counts failures separately', async () => {
    let inFlight = 0;
    let max = 0;
    let count = 0;
    const measured = await closedLoop(4, 30, async () => {
      inFlight += 1;
      max = Math.max(max, inFlight);
      await new Promise((resolve) => setImmediate(resolve));
      inFlight -= 1;
      count += 1;
      if (count % 2 === 0) throw new Error('no');
    });
    expect(max).toBe(4);
    expect(measured.count + measured.failures).toBe(count);
    expect(Math.abs(measured.count - measured.failures)).toBeLessThanOrEqual(1);
    expect(measured.p99Ms).toBeGreaterThanOrEqual(measured.p50Ms);
  });
});

describe('a repeated operation', () => {
  it('runs exactly as often as configured', async () => {
    let count = 0;
    const { failures } = await repeat(7, 100, async () => {
      count += 1;
      if (count > 90) throw new Error('no');
    });
    expect([count, failures]).toEqual([100, 10]);
  });
});
