/** What a long history costs apart from its own steps. With `--baseline`, the earlier checkout is measured in the same rounds. */
import { closedLoop } from '../closed-loop.js';
import { addResults, type Contender, contest, looping, warmUpByCount } from '../contest.js';
import { nameOf, neighbourShapes, type Shape, signalledShapes } from '../long/shapes.js';
import { type LongSagas, metered, startLongSagas } from '../long/system.js';
import { buildOfBaseline } from './baseline.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

/** Each signal uses an entry, so the rounds and one more for the warm-up must stay below 20 signals for each saga. */
const SIGNAL_ROUNDS = { rounds: 5, roundMs: 0 };
const SIGNALS_PER_ROUND = 3;

type Builds = readonly (readonly [name: string, system: LongSagas])[];

export const longSagas: Scenario = {
  name: 'long-sagas',
  title: 'short sagas beside two long ones, and a signal to a saga at rest with a long history',
  async run(bench) {
    const { ground, settings, baseline } = bench;
    const builds = Object.entries({
      current: await startLongSagas(ground, 'single'),
      ...(baseline !== null && { earlier: await startLongSagas(ground, 'single', buildOfBaseline(bench)) }),
    });
    const short = Object.fromEntries(builds.map(([name, system]) => [name, looping(system.short)]));
    await warmUpByCount(short, FULL_LOAD, settings.warmUpCount);
    await measureNeighbours(bench, builds);
    for (const shape of signalledShapes) await measureSignals(bench, builds, shape);
  },
};

async function measureNeighbours({ settings, figures, say }: Bench, builds: Builds): Promise<void> {
  say('short sagas beside long ones');
  const contenders: Record<string, Contender> = {};
  for (const [name, system] of builds) {
    contenders[`nothing.${name}`] = looping(system.short);
    for (const shape of neighbourShapes) contenders[`${nameOf(shape)}.${name}`] = besideTwo(system, shape);
  }
  addResults(figures, 'long-sagas.beside', await contest(contenders, 1, settings));
}

/** A round lasts from the start of two long sagas to their end, because their steps become more expensive as they go. */
function besideTwo(system: LongSagas, shape: Shape): Contender {
  const long = system.long(shape);
  return async (inFlight) => {
    const ended = new AbortController();
    const both = Promise.all([long(), long()]).finally(() => ended.abort());
    const [measured] = await Promise.all([closedLoop(inFlight, ended.signal, system.short), both]);
    return measured;
  };
}

async function measureSignals({ settings, figures, say }: Bench, builds: Builds, shape: Shape): Promise<void> {
  say(`signals after ${shape.steps} steps`);
  const prefix = `long-sagas.signal.${nameOf(shape)}`;
  const contenders: Record<string, Contender> = {};
  for (const [name, system] of builds) contenders[name] = await signalling(system, shape, settings.isQuick ? 2 : 6);
  await contest(contenders, 1, { ...SIGNAL_ROUNDS, rounds: 1 });
  const meters = builds.map(([name, system]) => [name, metered(system, contenders[name]!)] as const);
  const results = await contest(Object.fromEntries(meters.map(([name, { run }]) => [name, run])), 1, SIGNAL_ROUNDS);
  addResults(figures, prefix, results);
  for (const [name, meter] of meters) meter.addCpu(figures, `${prefix}.${name}`);
}

/** Signals `count` sagas in turn. The coordinator evicts each of them while the others get their signals. */
async function signalling(system: LongSagas, shape: Shape, count: number): Promise<Contender> {
  const signals = await Promise.all(Array.from({ length: count }, () => system.listening(shape)));
  let sent = 0;
  return async (inFlight) => {
    await system.untilAtRest();
    return closedLoop(inFlight, Number.POSITIVE_INFINITY, () => signals[sent++ % count]!(), count * SIGNALS_PER_ROUND);
  };
}
