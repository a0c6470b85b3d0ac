/** The CPU time of inline steps in the coordinator and in the service, against the checkout that `--baseline` names. */
import { addResults, contest, looping, ratiosOf, warmUpByCount } from '../contest.js';
import type { Work } from '../load/index.js';
import { nameOf, shapes } from '../long/shapes.js';
import { type LongSagas, metered, startLongSagas } from '../long/system.js';
import { roundsAt, type Settings } from '../settings.js';
import { buildOfBaseline } from './baseline.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

const LONG_LOAD = 2;

type Builds = Readonly<Record<'current' | 'earlier', LongSagas>>;

interface Load {
  readonly name: string;
  readonly workOf: (system: LongSagas) => Work;
  readonly inFlight: number;
  readonly rounds: Pick<Settings, 'rounds' | 'roundMs'>;
}

/** Without batches. */
export const baselineLong: Scenario = {
  name: 'baseline-long',
  title: 'CPU time of the coordinator and the service for 2, 50 and 190 inline steps, against the checkout of --baseline',
  async run(bench) {
    const { ground, settings, say } = bench;
    if (bench.baseline === null) return say('skipped: it requires --baseline DIR');
    const earlier = await startLongSagas(ground, 'single', buildOfBaseline(bench));
    const current = await startLongSagas(ground, 'single');
    const builds = { current, earlier };
    await warmUpByCount({ current: looping(current.short), earlier: looping(earlier.short) }, FULL_LOAD, settings.warmUpCount);
    for (const inFlight of [FULL_LOAD, 1])
      await compare(bench, builds, { name: 'two_steps', workOf: ({ short }) => short, inFlight, rounds: roundsAt(inFlight, settings) });
    const warmUpRounds = { rounds: settings.isQuick ? 0 : 1, roundMs: settings.warmUpMs };
    for (const shape of shapes) {
      const workOf = (system: LongSagas) => system.long(shape);
      await contest({ current: looping(workOf(current)), earlier: looping(workOf(earlier)) }, LONG_LOAD, warmUpRounds);
      await compare(bench, builds, { name: nameOf(shape), workOf, inFlight: LONG_LOAD, rounds: settings });
    }
  },
};

async function compare({ figures, say }: Bench, builds: Builds, { name, workOf, inFlight, rounds }: Load): Promise<void> {
  say(`${name}, ${inFlight} in flight`);
  const current = metered(builds.current, looping(workOf(builds.current)));
  const earlier = metered(builds.earlier, looping(workOf(builds.earlier)));
  const results = await contest({ current: current.run, earlier: earlier.run }, inFlight, rounds);
  const prefix = `baseline-long.${name}.${inFlight}`;
  addResults(figures, prefix, results);
  figures.add(`${prefix}.ratio`, 'ratio', ratiosOf(results.current, results.earlier));
  current.addCpu(figures, `${prefix}.current`);
  earlier.addCpu(figures, `${prefix}.earlier`);
  for (const part of ['coordinator', 'service'] as const) {
    const ratios = current.cpuUs[part].map((us, round) => us / earlier.cpuUs[part][round]!);
    figures.add(`${prefix}.${part}_cpu_ratio`, 'ratio', ratios);
  }
}
