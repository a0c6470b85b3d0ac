/** `maxInMemoryChars` counts every part of a transaction that can be large, and also limits what a scan of the store reads at once. */
import { codeSaga, saga, under, withPayload } from '../test/requests.js';
import { aTroubledWorld, many } from '../test/troubled-world.js';
import type { BeginRequest } from './api.js';
import type { StoredTransaction } from './transaction-store.js';

const LIMIT = 1_000_000;
const LARGE = 'x'.repeat(20_000);

it.each<[string, (gid: string) => BeginRequest]>([
  ['the input of a saga function', (gid) => codeSaga(gid, JSON.stringify({ text: LARGE }))],
  ['many steps without payloads', (gid) => saga(gid, ...many(100, 'step-'))],
])('refuses starts before %s can exceed the limit', async (_what, requestOf) => {
  const world = aTroubledWorld();
  const { engine } = await world.start('a', { maxInMemoryChars: LIMIT });
  world.branches.otherwise(() => ({ kind: 'held' }));
  const answers = await world.clock.settled(Promise.allSettled(many(60).map((gid) => engine.begin(requestOf(gid)))));
  expect(answers[0]).toMatchObject({ status: 'fulfilled' });
  expect(answers[LIMIT / LARGE.length]).toMatchObject({ reason: { code: 'overloaded' } });
});

describe('a node with many large transactions in its store', () => {
  const gids = many(300);

  it.each(['became due', 'waited for a paused participant', 'lost their node'])('reads few at once if they %s', async (cause) => {
    const world = aTroubledWorld();
    const first = await world.start('first');
    const control = { participant: 'stock', by: 'ada', reason: 'a test' };
    if (cause.includes('paused')) await world.clock.settled(first.engine.controlParticipant({ ...control, kind: 'pause' }));
    world.branches.otherwise(() => ({ kind: 'lost' }));
    await world.clock.settled(Promise.all(gids.map((gid) => first.engine.begin(under('endless', withPayload(LARGE, saga(gid, 'stock')))))));
    if (cause === 'lost their node') first.crash();
    else await world.clock.settled(first.engine.drain(10_000));
    world.branches.otherwise(() => ({ kind: 'succeeds' }));

    const { engine, store } = world.node('second', { maxInMemoryChars: 2 * LIMIT });
    const scans = (['readDue', 'readOwned', 'readMany'] as const).map((name) => jest.spyOn(store, name));
    await world.clock.settled(engine.start());
    if (cause.includes('paused')) await world.clock.settled(engine.controlParticipant({ ...control, kind: 'resume' }));
    await world.allFinal(gids, 60_000);
    const pages = await Promise.all(scans.flatMap(({ mock }) => mock.results.map(({ value }) => value as Promise<StoredTransaction[]>)));
    expect(Math.max(...pages.map(({ length }) => length))).toBeLessThanOrEqual(LIMIT / LARGE.length);
  });
});
