/** Runs the same load on several systems in alternating rounds, so that a machine whose speed drifts slows all of them. */
import { closedLoop, type Measured } from './closed-loop.js';
import type { Figures } from './figures.js';
import type { Work } from './load/index.js';
import type { Settings } from './settings.js';

const WARM_UP_TURN_MS = 1_000;
const WARM_UP_TURN = 1_000;
const MAX_TURN_MS = 60_000;

/** Runs one round, which ends early after `count` transactions. */
export type Contender = (inFlight: number, durationMs: number, count?: number) => Promise<Measured>;
export type Contenders<Name extends string> = Readonly<Record<Name, Contender>>;

export function looping(work: Work): Contender {
  return (inFlight, durationMs, count) => closedLoop(inFlight, durationMs, work, count);
}

/** Appends the CPU time of a transaction in each round to `rounds`. `cpuUs` returns the microseconds that have been used so far. */
export function noteCpu(run: Contender, cpuUs: () => number, rounds: number[]): Contender {
  return async (inFlight, durationMs) => {
    const beforeUs = cpuUs();
    const measured = await run(inFlight, durationMs);
    rounds.push((cpuUs() - beforeUs) / measured.count);
    return measured;
  };
}

/**
 * Warms up the contenders in short turns. Of two identical coordinators that are warmed up one after the other, the one that has to wait
 * can stay up to 17 % slower in all later rounds.
 */
export async function warmUp(contenders: Contenders<string>, inFlight: number, durationMs: number): Promise<void> {
  const turns = Math.ceil(durationMs / WARM_UP_TURN_MS);
  for (let turn = 0; turn < turns; turn += 1) {
    for (const run of Object.values(contenders)) await run(inFlight, durationMs / turns);
  }
}

/** Like `warmUp`, but every contender runs `count` transactions, however slow it is. Returns the turns, each of a thousand. */
export async function warmUpByCount<Name extends string>(
  contenders: Contenders<Name>,
  inFlight: number,
  count: number,
): Promise<Record<Name, Measured[]>> {
  const counted = Object.entries<Contender>(contenders).map(([name, run]) => [name, () => run(inFlight, MAX_TURN_MS, WARM_UP_TURN)]);
  return contest(Object.fromEntries(counted) as Contenders<Name>, inFlight, { rounds: Math.ceil(count / WARM_UP_TURN), roundMs: 0 });
}

/** Adds how many times longer the first thousand transactions of each contender took than the last thousand of its warm-up. */
export function addColdCosts(figures: Figures, prefix: string, turns: Readonly<Record<string, readonly Measured[]>>): void {
  for (const [name, all] of Object.entries(turns))
    figures.add(`${prefix}.cold.${name}`, 'ratio', all.at(-1)!.perSecond / all[0]!.perSecond);
}

/** Returns the rounds of each contender. Every other round reverses their order. Throws if any work fails, which would distort a ratio. */
export async function contest<Name extends string>(
  contenders: Contenders<Name>,
  inFlight: number,
  { rounds, roundMs }: Pick<Settings, 'rounds' | 'roundMs'>,
): Promise<Record<Name, Measured[]>> {
  const names = Object.keys(contenders) as Name[];
  const results = Object.fromEntries(names.map((name) => [name, [] as Measured[]])) as Record<Name, Measured[]>;
  for (let round = 0; round < rounds; round += 1, names.reverse()) {
    for (const name of names) {
      const measured = await contenders[name](inFlight, roundMs);
      if (measured.failures > 0) throw new Error(`${measured.failures} transactions of ${name} failed with ${inFlight} in flight`);
      results[name].push(measured);
    }
  }
  return results;
}

/** Adds the throughput and the latencies of each contender. */
export function addResults(figures: Figures, prefix: string, results: Readonly<Record<string, readonly Measured[]>>): void {
  for (const [name, rounds] of Object.entries(results)) {
    const all = (part: keyof Measured) => rounds.map((measured) => measured[part]);
    figures.add(`${prefix}.${name}.tx_per_s`, 'per second', all('perSecond'));
    figures.add(`${prefix}.${name}.p50_ms`, 'ms', all('p50Ms'));
    figures.add(`${prefix}.${name}.p99_ms`, 'ms', all('p99Ms'));
  }
}

/** The ratio in each round. */
export function ratiosOf(ours: readonly Measured[], theirs: readonly Measured[], part: keyof Measured = 'perSecond'): readonly number[] {
  return ours.map((measured, round) => measured[part] / theirs[round]![part]);
}
