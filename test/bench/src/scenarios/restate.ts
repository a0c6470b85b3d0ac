/**
 * Steps that do nothing, on Assent and on Restate. Both have a server and a service, and the caller waits for the result over HTTP. Assent's
 * services opt in to batches.
 */
import { addColdCosts, addResults, type Contender, contest, looping, ratiosOf, warmUpByCount } from '../contest.js';
import { familyCpuUs } from '../gauges.js';
import { payload, post } from '../load/index.js';
import { INLINE_PATH, startRestate, TEN_PATH } from '../restate/server.js';
import { startSagaForms } from '../saga-forms.js';
import { roundsAt } from '../settings.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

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

/** The CPU time is that of all processes, including the load generator and the database. */
async function compareTenSteps({ settings, figures, say }: Bench, ours: Contender, theirs: Contender): Promise<void> {
  await warmUpByCount({ ours, theirs }, FULL_LOAD, settings.warmUpCount);
  for (const inFlight of [FULL_LOAD, 1]) {
    say(`ten steps, ${inFlight} in flight`);
    const [ownUs, otherUs]: [number[], number[]] = [[], []];
    const contenders = { ten: noteCpu(ours, ownUs), restate_ten: noteCpu(theirs, otherUs) };
    const results = await contest(contenders, inFlight, roundsAt(inFlight, settings));
    addResults(figures, `restate.${inFlight}`, results);
    figures.add(`restate.${inFlight}.ten.ratio`, 'ratio', ratiosOf(results.ten, results.restate_ten));
    const cpuRatios = ownUs.map((us, round) => us / otherUs[round]!);
    figures.add(`restate.${inFlight}.ten.cpu_ratio`, 'ratio', cpuRatios);
  }
}

/** Appends the CPU time of a saga in each round to `rounds`, in microseconds. */
function noteCpu(run: Contender, rounds: number[]): Contender {
  return async (inFlight, durationMs) => {
    const beforeUs = familyCpuUs(process.pid);
    const measured = await run(inFlight, durationMs);
    rounds.push((familyCpuUs(process.pid) - beforeUs) / measured.count);
    return measured;
  };
}

function checkResult(status: number, text: string): void {
  if (status !== 200 || text !== '"done"') throw new Error(`answered ${status}: ${text.slice(0, 200)}`);
}
