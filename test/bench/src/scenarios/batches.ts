/** What batched calls give each form of transaction. With `--target dtm`, listed steps are also compared with dtm. */
import { contest, looping, ratiosOf, warmUpByCount } from '../contest.js';
import { startDtm } from '../dtm-server.js';
import { dtmWork } from '../load/index.js';
import { startSagaForms } from '../saga-forms.js';
import { roundsAt } from '../settings.js';
import { FULL_LOAD, type Scenario } from './scenario.js';

export const batches: Scenario = {
  name: 'batches',
  title: 'services that opt in to batches against services that do not, at 64 in flight, and with --target dtm against dtm',
  async run({ ground, settings, figures, say, target }) {
    const [batched, single] = [await startSagaForms(ground, 'batches'), await startSagaForms(ground, 'single')];
    for (const form of ['inline', 'remote', 'listed', 'tcc'] as const) {
      say(form);
      const contenders = { batched: batched[form], single: single[form] };
      await warmUpByCount(contenders, FULL_LOAD, settings.warmUpCount);
      const results = await contest(contenders, FULL_LOAD, roundsAt(FULL_LOAD, settings));
      figures.add(`batches.${form}.ratio`, 'ratio', ratiosOf(results.batched, results.single));
    }
    if (target?.url !== 'dtm') return;
    const dtm = looping(dtmWork(ground.pool(await startDtm(ground)), (await ground.noOpParticipant()).baseUrl));
    const contenders = { batched: batched.listed, single: single.listed, dtm };
    await warmUpByCount(contenders, FULL_LOAD, settings.warmUpCount);
    const results = await contest(contenders, FULL_LOAD, roundsAt(FULL_LOAD, settings));
    for (const calls of ['batched', 'single'] as const)
      figures.add(`batches.${calls}.against_dtm`, 'ratio', ratiosOf(results[calls], results.dtm));
  },
};
