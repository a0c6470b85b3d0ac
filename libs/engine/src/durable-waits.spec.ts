/**
 * How often a successful transaction waits for the database. Its version counts durable images,
 * which are these waits.
 */
import { MemoryDatabase, MemoryTransactionStore } from '../../../test/sim/simulator/stores/index.js';
import { branch, initiatorTcc, saga, tcc } from '../test/requests.js';
import { World } from '../test/world.js';
import type { BeginRequest } from './api.js';

const aWorld = () =>
  new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );

function withPivot(pivot: string, original: BeginRequest): BeginRequest {
  const branches = original.definition.branches.map((step) => ({ ...step, pivot: step.id === pivot }));
  return { ...original, definition: { ...original.definition, branches } };
}

function stepwise(original: BeginRequest): BeginRequest {
  return { ...original, definition: { ...original.definition, stepwise: true } };
}

describe('the durable steps of a success', () => {
  it.each<[string, number, BeginRequest]>([
    ['a saga waits twice, however many steps it has', 2, saga('g', 'stock', 'payment', 'parcel', 'mail')],
    ['a saga with a pivot in the middle waits four times', 4, withPivot('payment', saga('g', 'stock', 'payment', 'parcel'))],
    ['a saga with a pivot at its end waits three times', 3, withPivot('payment', saga('g', 'stock', 'payment'))],
    ['a stepwise saga waits once more for every step behind the first', 4, stepwise(saga('g', 'stock', 'payment', 'parcel'))],
    ['a TCC waits twice until it is decided, and once more until it is final', 3, tcc('g', 'stock', 'payment')],
  ])('%s', async (_sentence, waits, request) => {
    const world = aWorld();
    const { engine } = await world.start('a');
    await world.clock.settled(engine.begin(request));
    await world.allFinal(['g'], 900);
    expect(world.row('g')).toMatchObject({ version: waits, status: 'committed', owner: null, dueAtMs: null });
    expect(world.row('g').progress).toMatch(/^({"decision":{"atMs":\d+}})?$/);
  });

  it('an initiator-driven TCC waits for begin, registrations, submit and end', async () => {
    const world = aWorld();
    const { engine } = await world.start('a');
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    for (const id of ['stock', 'payment']) await world.clock.settled(engine.register('g', { branch: branch(id), waitMs: 500 }));
    await world.clock.settled(engine.submit('g', { branches: ['stock', 'payment'], by: 'local' }));
    await world.allFinal(['g'], 900);
    expect(world.row('g').version).toBe(5);
  });
});

it('a read shows no decision before it is durable', async () => {
  let flushing = Promise.resolve();
  const world = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database, async (operation) => (operation === 'flush' ? flushing : undefined)),
  );
  const { engine } = await world.start('a');
  world.branches.otherwise(() => ({ kind: 'held' }));
  await world.clock.settled(engine.begin(saga('g', 'stock')));
  let land = () => {};
  flushing = new Promise((resolve) => {
    land = resolve;
  });
  const aborted = engine.abort('g', { code: 'asked', message: '', by: 'ada' });
  await world.clock.runPending();
  expect((await engine.get('g')).decision).toBeNull();
  land();
  await world.clock.settled(aborted);
  expect((await engine.get('g')).decision).toMatchObject({ kind: 'abort' });
});
