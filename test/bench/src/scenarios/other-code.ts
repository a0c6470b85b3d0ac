/** What the library's async contexts and promise hooks cost the other code of its process. */
import { startAsked } from '../processes.js';
import { shortRounds } from '../settings.js';
import type { Scenario } from './scenario.js';

export const otherCode: Scenario = {
  name: 'other-code',
  title: 'the time of an await in unrelated code, in a process that runs handlers, saga functions or neither',
  async run({ ground, settings, figures }) {
    const start = async (use: string) => ({
      use,
      program: ground.started(await startAsked('awaiting-program', [use])),
      us: [] as number[],
    });
    const contenders = await Promise.all(['nothing', 'handlers', 'sagas'].map(start));
    for (let round = 0; round < shortRounds(settings).rounds; round += 1) {
      for (const { program, us } of contenders) us.push((await program.ask({})) as number);
    }
    for (const { use, us } of contenders) figures.add(`other-code.${use}.await_us`, 'us', us);
  },
};
