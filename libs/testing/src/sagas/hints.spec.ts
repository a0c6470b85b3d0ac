/** Warnings that are only logged, each with the programs that must not get it. */
import { type RaceOptions, type SagaContext } from '@assent/client';
import { DAY, onlyWarning, SagaStage, step } from '../../test/saga-stage.js';

const stage = SagaStage.forEachTest();
const final = { compensate: 'none' };
const consume = { signals: 'consume' } as const;

describe('a step in an arm', () => {
  const after = (options: object) => (arm: SagaContext) => arm.signal('go').then(() => step(arm, 'wire', options));

  it.each<[string, boolean, RaceOptions, (arm: SagaContext) => Promise<unknown>]>([
    ['has no compensation', true, consume, after(final)],
    ['is kept', true, { losers: 'keep' }, after({})],
    ['would be compensated', false, consume, after({})],
    ['is a pivot', false, consume, after({ pivot: true })],
    ['follows the pivot of its arm', false, { losers: 'keep' }, (arm) => after({ pivot: true })(arm).then(() => step(arm, 'mail'))],
    ['comes before the signal', false, consume, (arm) => step(arm, 'wire', final).then(() => arm.signal('go'))],
    ['follows a timeout', false, consume, (arm) => arm.signal('other', { timeoutMs: 5_000 }).then(() => step(arm, 'wire', final))],
    ['does not use up its signal', false, { signals: 'return' }, after(final)],
  ])('that %s gets a warning: %s', async (_what, warns, options, serve) => {
    await stage.start((saga) => saga.race({ serve, midnight: (arm) => arm.sleep(DAY) }, options));
    await stage.signal('go');
    expect((await stage.end()).result).toMatchObject({ key: 'serve' });
    expect(stage.warnings).toEqual(warns ? onlyWarning('run the step after the race') : []);
  });
});
