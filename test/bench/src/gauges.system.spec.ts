import { cpuUs, growth, quantileOfHistogram, readExposition, residentMb } from './gauges.js';

const before = readExposition(`# HELP flush_seconds how long
flush_seconds_bucket{le="0.001"} 10
flush_seconds_bucket{le="0.002"} 10
flush_seconds_bucket{le="+Inf"} 10
finished_total{pattern="saga",outcome="committed"} 5
finished_total{pattern="tcc",outcome="aborted"} 5
finished_total_of_something_else 7
`);
const after = readExposition(`flush_seconds_bucket{le="0.001"} 11
flush_seconds_bucket{le="0.002"} 14
flush_seconds_bucket{le="+Inf"} 14
finished_total{pattern="saga",outcome="committed"} 25
finished_total{pattern="tcc",outcome="aborted"} 6
finished_total_of_something_else 99
`);

describe('the metrics of the coordinator', () => {
  it('are summed over all series of a name', () => {
    expect(growth(before, after, 'finished_total')).toBe(21);
  });

  it('give quantiles of a histogram between two reads', () => {
    // Four since: one up to 1 ms, three between 1 and 2 ms; the second of them is a third of the way.
    expect(quantileOfHistogram(before, after, 'flush_seconds', 0.5)).toBeCloseTo(0.001_333, 6);
    expect(quantileOfHistogram(before, after, 'flush_seconds', 0.25)).toBeCloseTo(0.001, 6);
    expect(quantileOfHistogram(after, after, 'flush_seconds', 0.5)).toBeNaN();
  });
});

describe('the measurements of a process', () => {
  const onLinux = process.platform === 'linux' ? it : it.skip;

  onLinux('is its CPU time and its memory', () => {
    expect(residentMb(process.pid)).toBeCloseTo(process.memoryUsage().rss / 2 ** 20, -2);
    const { user, system } = process.cpuUsage();
    expect(Math.abs(cpuUs(process.pid) - user - system)).toBeLessThan(500_000);
  });

  it('are absent for an ended process', () => {
    expect(cpuUs(undefined)).toBeNaN();
    expect(residentMb(undefined)).toBeNaN();
  });
});
