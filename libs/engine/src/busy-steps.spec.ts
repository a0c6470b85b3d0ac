/** Only a step that its participant has accepted for later completion suspends a saga. A step whose handler is still running does not. */
import { saga, under } from '../test/requests.js';
import type { Answer } from '../test/scripted-branches.js';
import { aTroubledWorld } from '../test/troubled-world.js';

const [BUSY, PENDING, FAILS] = [{ kind: 'still_running' }, { kind: 'pends' }, { kind: 'fails' }] as const;

/** Starts a saga whose step gets these responses, the last of them for ever, and reads it at another node after they have all arrived. */
async function isSuspendedAfter(...answers: readonly Answer[]): Promise<boolean | undefined> {
  const world = aTroubledWorld();
  const [driving, reading] = [await world.start('a'), await world.start('b')];
  world.branches.script('pay', 'action', ...answers);
  world.branches.otherwise(() => answers.at(-1)!);
  await world.clock.settled(driving.engine.begin(under('endless', saga('g', 'pay'))));
  await world.clock.until('all responses have arrived', () => world.branches.calls.length > answers.length + 1);
  const waited = await world.clock.settled(reading.engine.wait('g', { until: 'suspended', timeoutMs: 3_000 }));
  return waited.isSuspended;
}

it.each([
  ['busy', [BUSY]],
  ['busy, and whose polls then fail', [BUSY, FAILS]],
])('a step that is %s does not suspend its saga', async (_what, answers) => {
  expect(await isSuspendedAfter(...answers)).not.toBe(true);
});

it.each([
  ['pending', [PENDING]],
  ['pending after it was busy', [BUSY, FAILS, BUSY, PENDING]],
  ['busy after it was pending', [BUSY, PENDING, BUSY]],
  ['pending, and whose polls then fail', [PENDING, FAILS]],
])('a step that is %s suspends its saga', async (_what, answers) => {
  expect(await isSuspendedAfter(...answers)).toBe(true);
});

it.each([
  ['accepts the work', PENDING, { status: 'active', isSuspended: true }],
  ['succeeds', { kind: 'succeeds' }, { status: 'committed' }],
] as const)('a wait that began while the step was busy ends when the step %s', async (_what, last, expected) => {
  const world = aTroubledWorld();
  const { engine } = await world.start('a');
  world.branches.script('pay', 'action', BUSY, BUSY, BUSY);
  world.branches.otherwise(() => last);
  await world.clock.settled(engine.begin(under('endless', saga('g', 'pay'))));
  const waited = await world.clock.settled(engine.wait('g', { until: 'suspended', timeoutMs: 30_000 }), 6_000);
  expect(waited).toMatchObject(expected);
  expect(world.branches.calls.length).toBeGreaterThan(3);
});
