/** Two steps that do nothing, on Assent and on Restate. Both have a server and a service, and the caller waits for the result over HTTP. */
import { addResults, contest, looping, ratiosOf, warmUp } from '../contest.js';
import { payload, post } from '../load/index.js';
import { INLINE_PATH, startRestate } from '../restate/server.js';
import { startSagaForms } from '../saga-forms.js';
import { roundsAt } from '../settings.js';
import { FULL_LOAD, type Scenario } from './scenario.js';

export const restate: Scenario = {
  name: 'restate',
  title: "two inline, remote and listed steps against two of Restate's ctx.run",
  async run({ ground, settings, figures, say }) {
    say('installing Restate');
    const pool = ground.pool(await startRestate(ground));
    const { inline, remote, listed } = await startSagaForms(ground);
    const contenders = { listed, remote, inline, restate: looping(() => post(pool, INLINE_PATH, payload, checkResult)) };
    await warmUp(contenders, FULL_LOAD, 3 * settings.warmUpMs);
    for (const inFlight of [FULL_LOAD, 1]) {
      say(`${inFlight} in flight`);
      const results = await contest(contenders, inFlight, roundsAt(inFlight, settings));
      addResults(figures, `restate.${inFlight}`, results);
      for (const form of ['inline', 'remote', 'listed'] as const)
        figures.add(`restate.${inFlight}.${form}.ratio`, 'ratio', ratiosOf(results[form], results.restate));
    }
  },
};

function checkResult(status: number, text: string): void {
  if (status !== 200 || text !== '"charged"') throw new Error(`answered ${status}: ${text.slice(0, 200)}`);
}
