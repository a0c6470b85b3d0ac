/** The requests of one TCC order reach one node or several (docs/internals/storage.md#commands-at-other-nodes). */
import { branch, initiatorTcc } from '../../test/requests.js';
import { aTroubledWorld, many } from '../../test/troubled-world.js';
import type { EngineOptions } from '../options.js';

const noThanks = { code: 'aborted_by_request', message: 'changed my mind', by: 'local' };

async function anOrderOn(count: number, options: Partial<EngineOptions> = {}) {
  const world = aTroubledWorld();
  const nodes: Awaited<ReturnType<typeof world.start>>[] = [];
  for (const name of many(count, 'node')) nodes.push(await world.start(name, options));
  await world.clock.advance(1_000);
  const at = (index: number) => nodes[index % count]!;
  await world.clock.settled(at(0).engine.begin(initiatorTcc('g')));
  const register = (index: number, id: string, waitMs = 30_000) =>
    at(index).engine.register('g', { branch: branch(id, { hash: id }), waitMs });
  const commit = async (index: number, branches: string[]) => {
    await world.clock.settled(at(index).engine.submit('g', { branches, by: 'local' }));
    await world.allFinal(['g']);
  };
  return { world, at, register, commit };
}

describe('on several nodes', () => {
  it('tries in sequence need no forwarded command', async () => {
    const { world, register, commit } = await anOrderOn(3);
    const recorded = jest.spyOn(world.database.commands, 'set');
    for (const [index, id] of ['a', 'b', 'c'].entries()) await world.clock.settled(register(index, id), 100);
    await commit(0, ['a', 'b', 'c']);
    expect(recorded).not.toHaveBeenCalled();
    expect(world.statusOf('g')).toBe('committed');
  });

  it('an order continues at once if its node dies between two tries', async () => {
    const { world, at, register } = await anOrderOn(2);
    await world.clock.settled(register(0, 'a'));
    await world.clock.until('it is handed back', () => world.row('g').owner === null, 50);
    at(0).crash();
    const { forward } = await world.clock.settled(register(1, 'b'), 100);
    expect(forward?.outcome).toBe('succeeded');
  });

  it('twelve concurrent branches are each tried and confirmed once', async () => {
    const { world, register, commit } = await anOrderOn(3);
    const ids = many(12, 'b');
    await world.clock.settled(Promise.all(ids.map((id, index) => register(index, id))), 1_000);
    await commit(1, ids);
    expect(world.branches.sent.toSorted()).toEqual(ids.flatMap((id) => [`g ${id} try 1`, `g ${id} confirm 1`]).sort());
  });

  it('a try can wait for one that is registered at another node', async () => {
    const { world, at, register } = await anOrderOn(2);
    world.branches.script('a', 'try', { kind: 'held' });
    const first = register(0, 'a');
    await world.clock.until('the try is open', () => world.branches.sent.length === 1);
    await world.clock.settled(register(1, 'b'), 500);
    expect(world.row('g').owner).toBe(at(0).engine.state().incarnation);
    world.branches.release('a', 'try');
    await world.clock.settled(first);
  });

  it('a caller that has stopped waiting gets the outcome from another node', async () => {
    const { world, register } = await anOrderOn(2);
    world.branches.script('a', 'try', { kind: 'held' });
    await world.clock.settled(register(0, 'a', 50));
    const repeated = register(1, 'a');
    await world.clock.advance(500);
    world.branches.release('a', 'try');
    const { forward } = await world.clock.settled(repeated, 150);
    expect(forward?.outcome).toBe('succeeded');
    expect(world.branches.sent).toEqual(['g a try 1']);
  });

  it('the outcome of a try does not wait for a stalled database', async () => {
    const { world, at, register } = await anOrderOn(2);
    world.branches.script('a', 'try', { kind: 'held' });
    const registering = register(0, 'a');
    await world.clock.until('the try is open', () => world.branches.sent.length === 1);
    jest.spyOn(at(0).store, 'flush').mockReturnValue(new Promise(() => undefined));
    world.branches.release('a', 'try');
    const { forward } = await world.clock.settled(registering, 50);
    expect(forward?.outcome).toBe('succeeded');
  });
});

describe('on a single node', () => {
  it('an order reads no row, and writes once for each try', async () => {
    const { world, at, register, commit } = await anOrderOn(1);
    const [read, readMany] = [jest.spyOn(at(0).store, 'read'), jest.spyOn(at(0).store, 'readMany')];
    await at(0).engine.creatorOf('g', 'local');
    for (const id of ['a', 'b']) await world.clock.settled(register(0, id));
    await world.clock.advance(100);
    expect(world.row('g').version).toBe(3);
    await commit(0, ['a', 'b']);
    expect([...read.mock.calls, ...readMany.mock.calls]).toEqual([]);
  });

  it('another caller causes a read, so that timing reveals no gid', async () => {
    const { world, at } = await anOrderOn(1);
    const read = jest.spyOn(at(0).store, 'readMany');
    await world.clock.settled(at(0).engine.creatorOf('g', 'mallory'));
    expect(read).toHaveBeenCalledTimes(1);
  });

  it('no try is sent after an abort by a node that has not been noticed yet', async () => {
    const { world, register } = await anOrderOn(1);
    const { engine } = await world.start('newcomer');
    await world.clock.settled(engine.abort('g', noThanks));
    await expect(world.clock.settled(register(0, 'a'))).rejects.toMatchObject({ code: 'already_decided' });
    expect(world.branches.sent).toEqual([]);
  });

  it('remembered rows stay within the memory limit, and refuse no transaction', async () => {
    const { world, at } = await anOrderOn(1, { maxInMemory: 10 });
    const gids = many(20, 'order');
    for (const gid of gids) await world.clock.settled(at(0).engine.begin(initiatorTcc(gid)));
    const read = jest.spyOn(at(0).store, 'readMany');
    await world.clock.settled(Promise.all(gids.map((gid) => at(0).engine.creatorOf(gid, 'local'))));
    expect(read).toHaveBeenCalledTimes(10);
  });
});
