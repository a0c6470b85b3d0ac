/**
 * A transaction ends correctly however large the answers of its participants are; definitions that would not fit are refused at the begin.
 */
import { ExactJson } from '@assent/protocol';
import { MemoryDatabase, MemoryTransactionStore } from '../../../../test/sim/simulator/stores/index.js';
import { branch, initiatorTcc, saga } from '../../test/requests.js';
import { World } from '../../test/world.js';

const aWorld = () =>
  new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );
const steps = Array.from({ length: 200 }, (_, index) => `step-${index}`);
/** 64 KB as sent; in the row every quote takes two bytes. */
const large = JSON.stringify({ text: 'it\'s "large" '.repeat(3_600) });

it('commits 200 steps with results of 64 KB, and reports the omitted results', async () => {
  const world = aWorld();
  const { engine } = await world.start('a');
  world.branches.otherwise(() => ({ kind: 'succeeds', result: large }));
  await world.clock.settled(engine.begin(saga('g', ...steps)));
  await world.allFinal(['g']);
  const { status, branches } = await world.clock.settled(engine.get('g'));
  const kept = branches.filter(({ forward }) => forward?.resultLeftOut !== true);
  expect([status, kept.every(({ forward }) => (forward?.result === undefined) === (forward?.resultOnRequest === true))]).toEqual([
    'committed',
    true,
  ]);
  expect(kept.length).toBeGreaterThan(150);
  expect(kept.length).toBeLessThan(200);
  expect(kept[0]?.forward?.result).toEqual(new ExactJson(large));
  const asked = await world.clock.settled(engine.get('g', ['step-150']));
  expect(asked.branches[150]?.forward?.result).toEqual(new ExactJson(large));
});

it('aborts with a complete outcome, although results and refusals exceed a row', async () => {
  const world = aWorld();
  const { engine, store } = await world.start('a');
  Object.assign(store, { rowBytes: 400_000 });
  world.branches.otherwise((call) =>
    call.branch === 'step-199' ? { kind: 'refuses', code: 'SOLD_OUT' } : { kind: 'succeeds', result: JSON.stringify('é'.repeat(30_000)) },
  );
  await world.clock.settled(engine.begin(saga('g', ...steps)));
  await world.allFinal(['g']);
  const { status, decision, branches } = await world.clock.settled(engine.get('g'));
  expect([status, decision?.reason?.code, branches[0]?.end?.outcome]).toEqual(['aborted', 'SOLD_OUT', 'succeeded']);
});

it('refuses payloads that leave no room for the outcome, before any call', async () => {
  const world = aWorld();
  const { engine, store, monitor } = await world.start('a');
  Object.assign(store, { rowBytes: 100_000 });
  const payload = JSON.stringify('x'.repeat(60_000));
  const request = saga('too-large', 'a', 'b');
  const branches = request.definition.branches.map((one) => ({ ...one, payload }));
  const begun = world.clock.settled(engine.begin({ ...request, definition: { ...request.definition, branches } }));
  await expect(begun).rejects.toMatchObject({ code: 'unstorable' });
  await world.clock.settled(engine.begin(initiatorTcc('g')));
  const register = (id: string) =>
    world.clock.settled(engine.register('g', { branch: branch(id, { hash: id, run: 'self', payload }), waitMs: 0 }));
  expect((await register('a')).kind).toBe('registered');
  await expect(register('b')).rejects.toMatchObject({ code: 'unstorable' });
  await world.clock.settled(engine.submit('g', { branches: ['a'], by: 'local' }));
  await world.allFinal(['g']);
  expect([world.row('g').status, monitor.raised('poison_row')]).toEqual(['committed', false]);
});
