/** What the tries of a cart cost the coordinator must not grow faster than its lines. */
import { branch, initiatorTcc } from '../../test/requests.js';
import { aTroubledWorld, many } from '../../test/troubled-world.js';

const lines = many(20, 'line');

async function aCart() {
  const world = aTroubledWorld();
  const { engine, store } = await world.start('node');
  await world.clock.advance(1_000);
  await world.clock.settled(engine.begin(initiatorTcc('g')));
  const register = (id: string) => engine.register('g', { branch: branch(id, { hash: id }), waitMs: 30_000 });
  const commit = async () => {
    await world.clock.settled(engine.submit('g', { branches: lines, by: 'local' }));
    await world.allFinal(['g']);
  };
  return { world, store, register, commit };
}

afterEach(() => jest.restoreAllMocks());

describe('a cart of twenty lines', () => {
  it('shares the writes of its parallel tries, and of its confirms', async () => {
    const { world, register, commit } = await aCart();
    await world.clock.settled(Promise.all(lines.map(register)));
    await commit();
    // The start, at most two for the registrations, the decision and the end.
    expect(world.row('g').version).toBeLessThanOrEqual(5);
  });

  it('writes once for each try in a sequence, and never reads its row', async () => {
    const { world, store, register, commit } = await aCart();
    const read = jest.spyOn(store, 'read');
    for (const id of lines) await world.clock.settled(register(id));
    await commit();
    expect(world.row('g').version).toBeLessThanOrEqual(lines.length + 3);
    expect(read).not.toHaveBeenCalled();
  });

  it('does not parse the result of a try again for each later one', async () => {
    const { world, register } = await aCart();
    const result = '{"reservation":1}';
    world.branches.script('first', 'try', { kind: 'succeeds', result });
    const { forward } = await world.clock.settled(register('first'));
    expect(forward?.result).toEqual({ reservation: 1 });
    const parse = jest.spyOn(JSON, 'parse');
    for (const id of lines) await world.clock.settled(register(id));
    expect(parse.mock.calls.filter(([text]) => text === result)).toHaveLength(0);
  });
});
