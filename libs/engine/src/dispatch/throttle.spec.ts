/** A failing contract costs its participant little and the other contracts nothing; occasional failures cost no speed. */

import { SeededRandom } from '../../../../test/support/random.js';
import { saga, tcc, under } from '../../test/requests.js';
import { aTroubledWorld, many, type TroubledWorld } from '../../test/troubled-world.js';
import type { BeginRequest } from '../api.js';

/** A saga of one step that calls this contract. */
function calling(gid: string, contract: string, policy = 'standard'): BeginRequest {
  const { definition, ...rest } = under(policy, saga(gid, 'room'));
  return { ...rest, definition: { ...definition, branches: [{ ...definition.branches[0]!, endpoint: { contract } }] } };
}

const contractOf = ({ endpoint }: { readonly endpoint: object }) => ('contract' in endpoint ? endpoint.contract : '');

/** Durations of successful transactions that begin every `everyMs`; virtual milliseconds. */
async function timesOf(world: TroubledWorld, begin: (gid: string) => Promise<unknown>, gids: readonly string[], everyMs: number) {
  const times: number[] = [];
  for (const gid of gids) {
    const sinceMs = world.clock.monotonicMs();
    await world.clock.settled(begin(gid));
    await world.allFinal([gid], 30_000);
    expect(world.statusOf(gid)).toBe('committed');
    times.push(world.clock.monotonicMs() - sinceMs);
    await world.clock.advance(everyMs);
  }
  return times;
}

it('is not throttled while participants answer 64 % of all calls, and no deadline expires', async () => {
  const world = aTroubledWorld();
  const { engine } = await world.start('a');
  const random = new SeededRandom(7);
  world.branches.otherwise(() => (random.fraction() < 0.64 ? { kind: 'succeeds' } : { kind: 'fails' }));
  const gids = many(320);
  const branches = ['stock', 'money', 'mail', 'hotel'];
  for (let from = 0; from < gids.length; from += 32) {
    const together = gids.slice(from, from + 32);
    const request = (gid: string, index: number) => (index % 2 === 0 ? saga : tcc)(gid, ...branches.slice(0, 1 + (index % 4)));
    await world.clock.settled(Promise.all(together.map((gid, index) => engine.begin(request(gid, index)))));
    await world.allFinal(together, 30_000);
  }
  expect(gids.filter((gid) => world.statusOf(gid) !== 'committed')).toEqual([]);
  const states = engine.participantStates();
  expect(states.map(({ breaker, throttle }) => [breaker.openedTotal, throttle.heldTotal])).toEqual(states.map(() => [0, 0]));
});

describe('a contract that always fails', () => {
  it.each(['fails', 'lost'] as const)('does not slow other contracts of its participant (%s)', async (kind) => {
    const world = aTroubledWorld();
    const { engine } = await world.start('a');
    world.branches.otherwise((call) => (contractOf(call) === 'hotel.rooom' ? { kind } : { kind: 'succeeds' }));
    const begin = (gid: string) => engine.begin(calling(gid, 'hotel.room'));
    const [usualMs = 0] = await timesOf(world, begin, ['first'], 0);
    await world.clock.settled(Promise.all(many(100, 'bad').map((gid) => engine.begin(calling(gid, 'hotel.rooom', 'endless')))));
    const times = await timesOf(world, begin, many(30), 3_000);
    expect(Math.max(...times)).toBeLessThanOrEqual(2 * usualMs);
    expect(engine.participantStates()[0]!.throttle.contracts).toMatchObject([{ contract: 'hotel.rooom' }]);
  });

  it('has two calls in flight at a time', async () => {
    const world = aTroubledWorld();
    const { engine } = await world.start('a', { breaker: { silenceMs: Number.POSITIVE_INFINITY, probeEveryMs: 1_000 } });
    world.branches.otherwise(() => ({ kind: 'lost' }));
    await world.clock.settled(Promise.all(many(200).map((gid) => engine.begin(calling(gid, 'hotel.rooom', 'endless')))));
    await world.clock.advance(20_000);
    expect(engine.participantStates()[0]).toMatchObject({ submitted: 2, throttle: { contracts: [{ limit: 2 }] } });
  });

  it('does not delay transactions of other contracts', async () => {
    const world = aTroubledWorld();
    const { engine } = await world.start('a');
    world.branches.otherwise(({ gid }) => (gid.startsWith('bad') ? { kind: 'fails' } : { kind: 'succeeds' }));
    await world.clock.settled(Promise.all(many(100, 'bad').map((gid) => engine.begin(calling(gid, 'hotel.room', 'endless')))));
    await world.clock.advance(10_000);
    const times = await timesOf(world, (gid) => engine.begin(calling(gid, 'hotel.room')), many(7), 1_000);
    expect(Math.max(...times)).toBeLessThan(100);
  });
});
