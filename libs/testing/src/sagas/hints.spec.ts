/** Warnings that are only logged, even with `strict`, each with the programs that must not get it. */
import { AssentClient, type RaceOptions, type SagaContext } from '@assent/client';
import { z } from 'zod';
import { type Code, DAY, onlyWarning, SagaStage, step } from '../../test/saga-stage.js';

const stage = SagaStage.forEachTest();
const strict = { strict: true };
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
    await stage.start((saga) => saga.race({ serve, midnight: (arm) => arm.sleep(DAY) }, options), strict);
    await stage.signal('go');
    expect((await stage.end()).result).toMatchObject({ key: 'serve' });
    expect(stage.warnings).toEqual(warns ? onlyWarning('run the step after the race') : []);
  });
});

it.each([
  ['without a schema', undefined, 'string', onlyWarning('contains a Date')],
  ['whose schema restores it', z.object({ until: z.coerce.date().optional() }), 'object', []],
])('passes a Date to a successor %s', async (_what, payload, type, warnings) => {
  const code: Code<{ until?: Date }> = async (saga, { until }) => (until ? typeof until : saga.continueWith({ until: saga.begunAt }));
  await stage.start(code, { ...strict, payload });
  expect((await stage.end()).result).toBe(type);
  expect(stage.warnings).toEqual(warnings);
});

it.each([
  [{ policy: 'patient' }, {}, true],
  [{ deadlineMs: DAY }, {}, true],
  [{ policy: 'patient' }, { policy: 'patient' }, false],
  [{ policy: 'patient' }, { deadlineMs: 5_000 }, false],
  [{ policy: 'standard' }, {}, false],
  [{}, {}, false],
])('a function that declares %j, and is started by name with %j, warns: %s', async (declared, given, warns) => {
  await stage.deploy((saga) => step(saga, 'a'), { ...strict, ...declared });
  const { status, policy } = await new AssentClient({ coordinator: stage.coordinator }).handle('flows.main').run({}, given);
  expect([status, policy.name]).toEqual(['committed', 'policy' in given ? 'patient' : 'standard']);
  expect(stage.warnings).toEqual(warns ? onlyWarning('A start by name ignores the declaration') : []);
});
