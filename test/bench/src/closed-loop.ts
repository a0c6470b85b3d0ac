/** A closed loop: a fixed number of workers, each starts its next piece of work when the last has ended. */
import { quantile } from '../../support/quantiles.js';
import type { Settings } from './settings.js';

export { median } from '../../support/quantiles.js';

export interface Measured {
  readonly perSecond: number;
  readonly count: number;
  readonly failures: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/**
 * Runs `work` with `inFlight` workers until `end`, which is a duration in milliseconds or a signal, and at most `times` times. A throw
 * counts as a failure.
 */
export async function closedLoop(
  inFlight: number,
  end: number | AbortSignal,
  work: () => Promise<void>,
  times = Number.POSITIVE_INFINITY,
): Promise<Measured> {
  let left = times;
  const latencies: number[] = [];
  let failures = 0;
  const startedAt = performance.now();
  const hasEnded = () => (typeof end === 'number' ? performance.now() >= startedAt + end : end.aborted);
  const worker = async () => {
    while (left > 0 && !hasEnded()) {
      left -= 1;
      const from = performance.now();
      try {
        await work();
        latencies.push(performance.now() - from);
      } catch {
        failures += 1;
      }
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  const tookMs = performance.now() - startedAt;
  latencies.sort((a, b) => a - b);
  return {
    perSecond: (latencies.length * 1_000) / tookMs,
    count: latencies.length,
    failures,
    p50Ms: quantile(latencies, 0.5),
    p99Ms: quantile(latencies, 0.99),
  };
}

/** Two kinds of work in turn, so that a machine that drifts slows both. Returns the pairs of rounds. */
export async function inTurn(
  inFlight: number,
  { rounds, roundMs }: { readonly rounds: number; readonly roundMs: number },
  [first, second]: readonly [() => Promise<void>, () => Promise<void>],
): Promise<readonly (readonly [Measured, Measured])[]> {
  const pairs: [Measured, Measured][] = [];
  for (let round = 0; round < rounds; round += 1) {
    pairs.push([await closedLoop(inFlight, roundMs, first), await closedLoop(inFlight, roundMs, second)]);
  }
  return pairs;
}

/** Does `work` so many times, `inFlight` at a time. A throw counts as a failure, and as done. */
export async function repeat(
  inFlight: number,
  times: number,
  work: () => Promise<unknown>,
): Promise<{ readonly failures: number; readonly tookMs: number }> {
  let left = times;
  let failures = 0;
  const startedAt = performance.now();
  const worker = async () => {
    while (left > 0) {
      left -= 1;
      try {
        await work();
      } catch {
        failures += 1;
      }
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  return { failures, tookMs: performance.now() - startedAt };
}

/** Rounds of each work in turn, after a warm-up of each. A machine that drifts slows all of them. */
export async function alternately(
  works: readonly (() => Promise<void>)[],
  { rounds, roundMs, warmUpMs }: Settings,
  inFlight: number,
): Promise<Measured[][]> {
  for (const work of works) await closedLoop(inFlight, warmUpMs, work);
  const measured: Measured[][] = works.map(() => []);
  for (let round = 0; round < rounds; round += 1) {
    for (const [index, work] of works.entries()) measured[index]!.push(await closedLoop(inFlight, roundMs, work));
  }
  return measured;
}

export function failuresOf(rounds: readonly Measured[]): number {
  return rounds.reduce((sum, { failures }) => sum + failures, 0);
}
