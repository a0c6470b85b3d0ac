/** Transactions that were stored while the clock of the database was an hour wrong, and are continued after it was put right. */
import { MemoryDatabase, MemoryTransactionStore } from '../../../test/sim/simulator/stores/index.js';
import { branch, codeSaga, initiatorTcc, saga, under } from '../test/requests.js';
import { World } from '../test/world.js';
import type { BeginRequest } from './api.js';

const HOUR_MS = 3_600_000;

function aWorld(wrongByMs: number) {
  const clock = { wrongByMs };
  const world = new World(
    (nowMs) => new MemoryDatabase(() => nowMs() + clock.wrongByMs),
    (database) => new MemoryTransactionStore(database),
  );
  /** Ends the node, corrects the clock, and starts another one. */
  const restartWithTrueTime = async (node: Awaited<ReturnType<typeof world.start>>) => {
    node.crash();
    clock.wrongByMs = 0;
    return world.start('b');
  };
  return { world, clock, restartWithTrueTime };
}

const delayed = (gid: string, delayMs: number): BeginRequest => {
  const original = saga(gid, 'mail');
  return { ...original, definition: { ...original.definition, pattern: 'message', delayMs, branches: [branch('mail')] } };
};

it('a TCC is cancelled at its deadline, although it began in the future', async () => {
  const { world, restartWithTrueTime } = aWorld(HOUR_MS);
  const first = await world.start('a');
  await world.clock.settled(first.engine.begin(initiatorTcc('g')));
  await world.clock.settled(first.engine.register('g', { branch: branch('stock'), waitMs: 500 }));
  // Long enough to leave the memory of the node.
  await world.clock.advance(15_000);
  await restartWithTrueTime(first);
  await world.allFinal(['g'], 60_000);
  expect(world.statusOf('g')).toBe('aborted');
});

it('a call is repeated soon, although the last one failed in the future', async () => {
  const { world, clock, restartWithTrueTime } = aWorld(0);
  const first = await world.start('a');
  world.branches.otherwise(() => ({ kind: 'lost' }));
  await world.clock.settled(first.engine.begin(delayed('g', 0)));
  clock.wrongByMs = HOUR_MS;
  await world.clock.advance(60_000);
  world.branches.otherwise(() => ({ kind: 'succeeds' }));
  await restartWithTrueTime(first);
  await world.allFinal(['g'], 120_000);
});

it.each([
  ['ahead', HOUR_MS],
  ['behind', -HOUR_MS],
])('a message is delivered after its delay, although the clock was an hour %s', async (_how, wrongByMs) => {
  const { world, restartWithTrueTime } = aWorld(wrongByMs);
  const first = await world.start('a');
  await world.clock.settled(first.engine.begin(delayed('g', 900_000)));
  await world.clock.advance(20_000);
  await restartWithTrueTime(first);
  await world.clock.advance(850_000);
  expect(world.statusOf('g')).toBe('committing');
  await world.allFinal(['g'], 60_000);
});

it.each([
  ['ahead', HOUR_MS],
  ['behind', -HOUR_MS],
])('a saga as code wakes in time, although the clock was an hour %s', async (_how, wrongByMs) => {
  const { world, restartWithTrueTime } = aWorld(wrongByMs);
  world.database.policies.push({ ...world.database.policies[0]!, name: 'endless', deadlineMs: null });
  const first = await world.start('a');
  const nap = { kind: 'names', steps: { nap: { sleepMs: 900_000 } } } as const;
  world.branches.script('_initiator', 'next', { kind: 'names', steps: { short: { sleepMs: 12_000 } } }, nap);
  await world.clock.settled(first.engine.begin(under('endless', codeSaga('g'))));
  await world.clock.advance(40_000);
  await restartWithTrueTime(first);
  await world.clock.advance(850_000);
  expect(world.statusOf('g')).toBe('active');
  await world.allFinal(['g'], 60_000);
});
