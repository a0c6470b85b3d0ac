/**
 * Steps that do nothing, on Assent and on Restate. Both have a server and a service, and the caller waits for the result over HTTP. Assent's
 * services opt in to batches.
 */
import { addColdCosts, addResults, type Contender, contest, looping, noteCpu, ratiosOf, warmUpByCount } from '../contest.js';
import { familyCpuUs } from '../gauges.js';
import { payload, post } from '../load/index.js';
import { nameOf, type Shape, shapes } from '../long/shapes.js';
import { startLongSagas } from '../long/system.js';
import { INLINE_PATH, LONG_PATH, startRestate, TEN_PATH } from '../restate/server.js';
import { startSagaForms } from '../saga-forms.js';
import { roundsAt } from '../settings.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

/** The CPU time of all processes, including the load generator and the database. */
const allCpuUs = () => familyCpuUs(process.pid);

export const restate: Scenario = {
  name: 'restate',
  title: "two inline, remote and listed steps, and ten inline steps, with batches, against Restate's ctx.run",
  async run(bench) {
    const { ground, settings, figures, say } = bench;
    say('installing Restate');
    const pool = ground.pool(await startRestate(ground));
    const onRestate = (path: string) => looping(() => post(pool, path, payload, checkResult));
    const { inline, remote, listed, ten } = await startSagaForms(ground, 'batches');
    // The forms share a coordinator, so only the first one finds it cold.
    const contenders = { inline, restate: onRestate(INLINE_PATH), remote, listed };
    const turns = await warmUpByCount(contenders, FULL_LOAD, settings.warmUpCount);
    addColdCosts(figures, 'restate', { inline: turns.inline, restate: turns.restate });
    for (const inFlight of [FULL_LOAD, 1]) {
      say(`${inFlight} in flight`);
      const results = await contest(contenders, inFlight, roundsAt(inFlight, settings));
      addResults(figures, `restate.${inFlight}`, results);
      for (const form of ['inline', 'remote', 'listed'] as const)
        figures.add(`restate.${inFlight}.${form}.ratio`, 'ratio', ratiosOf(results[form], results.restate));
    }
    await compareTenSteps(bench, ten, onRestate(TEN_PATH));
  },
};

async function compareTenSteps({ settings, figures, say }: Bench, ours: Contender, theirs: Contender): Promise<void> {
  await warmUpByCount({ ours, theirs }, FULL_LOAD, settings.warmUpCount);
  for (const inFlight of [FULL_LOAD, 1]) {
    say(`ten steps, ${inFlight} in flight`);
    const [ownUs, otherUs]: [number[], number[]] = [[], []];
    const contenders = { ten: noteCpu(ours, allCpuUs, ownUs), restate_ten: noteCpu(theirs, allCpuUs, otherUs) };
    const results = await contest(contenders, inFlight, roundsAt(inFlight, settings));
    addResults(figures, `restate.${inFlight}`, results);
    figures.add(`restate.${inFlight}.ten.ratio`, 'ratio', ratiosOf(results.ten, results.restate_ten));
    const cpuRatios = ownUs.map((us, round) => us / otherUs[round]!);
    figures.add(`restate.${inFlight}.ten.cpu_ratio`, 'ratio', cpuRatios);
  }
}

export const restateLong: Scenario = {
  name: 'restate-long',
  title: "sagas of 50 and 190 inline steps, with empty results and with 2 KB, against Restate's ctx.run",
  async run(bench) {
    const { ground, settings, say } = bench;
    say('installing Restate');
    const pool = ground.pool(await startRestate(ground));
    const onRestate = (path: string, body: string) => looping(() => post(pool, path, body, checkResult));
    const system = await startLongSagas(ground, 'batches');
    await warmUpByCount({ ours: looping(system.short), theirs: onRestate(INLINE_PATH, payload) }, FULL_LOAD, settings.warmUpCount);
    for (const shape of shapes) await compareLong(bench, shape, looping(system.long(shape)), onRestate(LONG_PATH, JSON.stringify(shape)));
  },
};

async function compareLong({ settings, figures, say }: Bench, shape: Shape, ours: Contender, theirs: Contender): Promise<void> {
  await contest({ ours, theirs }, 2, { rounds: settings.isQuick ? 0 : 1, roundMs: settings.warmUpMs });
  for (const inFlight of settings.isQuick ? [2] : [2, 8]) {
    say(`${shape.steps} steps with ${shape.results} results, ${inFlight} in flight`);
    const prefix = `restate-long.${nameOf(shape)}.${inFlight}`;
    const sagaUs = { assent: [] as number[], restate: [] as number[] };
    const contenders = { assent: noteCpu(ours, allCpuUs, sagaUs.assent), restate: noteCpu(theirs, allCpuUs, sagaUs.restate) };
    const results = await contest(contenders, inFlight, settings);
    addResults(figures, prefix, results);
    figures.add(`${prefix}.ratio`, 'ratio', ratiosOf(results.assent, results.restate));
    for (const [name, rounds] of Object.entries(sagaUs)) {
      const stepMs = rounds.map((us) => us / 1_000 / shape.steps);
      figures.add(`${prefix}.${name}.step_cpu_ms`, 'ms', stepMs);
    }
  }
}

function checkResult(status: number, text: string): void {
  if (status !== 200 || text !== '"done"') throw new Error(`answered ${status}: ${text.slice(0, 200)}`);
}
