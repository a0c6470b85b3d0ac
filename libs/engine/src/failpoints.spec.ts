/** The state at each failpoint, as described in `libs/protocol/src/failpoints.ts`. */
import type { FailpointName } from '@assent/protocol';
import { MemoryDatabase, MemoryTransactionStore } from '../../../test/sim/simulator/stores/index.js';
import { NotingFailpoints } from '../test/noting-failpoints.js';
import { saga, tcc } from '../test/requests.js';
import { World } from '../test/world.js';

const aWorld = () =>
  new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );

/** The state of transaction g in the store and at its branches each time the failpoint is passed. */
async function seenAt(name: FailpointName, script: (world: ReturnType<typeof aWorld>) => void = () => undefined) {
  const world = aWorld();
  const failpoints = new NotingFailpoints(name, () => ({ status: world.statusOf('g'), sent: world.branches.sent.length }));
  const { engine } = await world.start('a', {}, failpoints);
  script(world);
  // Waits for the first heartbeat.
  await world.clock.advance(100);
  failpoints.notes.length = 0;
  await world.clock.settled(engine.begin(saga('g', 'stock', 'charge')));
  await world.allFinal(['g']);
  return failpoints.notes;
}

describe('a failpoint', () => {
  it('engine.before-flush is passed before the store has any part of the flush', async () => {
    const notes = await seenAt('engine.before-flush');
    expect(notes[0]).toEqual({ status: 'absent', sent: 0 });
    expect(notes.at(-1)).toEqual({ status: 'active', sent: 2 });
  });

  it('writer.after-commit is passed when the flush is stored, before any action on it', async () => {
    const notes = await seenAt('writer.after-commit');
    expect(notes[0]).toEqual({ status: 'active', sent: 0 });
    expect(notes.at(-1)).toEqual({ status: 'committed', sent: 2 });
  });

  it('driver.after-persist is passed once per transaction, between acceptance and first call', async () => {
    expect(await seenAt('driver.after-persist')).toEqual([{ status: 'active', sent: 0 }]);
  });

  it('driver.before-call is passed for each call, before it leaves', async () => {
    expect(await seenAt('driver.before-call')).toEqual([
      { status: 'active', sent: 0 },
      { status: 'active', sent: 1 },
    ]);
  });

  it('driver.after-call is passed after the response of a branch, before the next call', async () => {
    expect(await seenAt('driver.after-call')).toEqual([
      { status: 'active', sent: 1 },
      { status: 'active', sent: 2 },
    ]);
  });

  it('driver.before-decision-flush is passed before the decision is durable, and before its calls', async () => {
    expect(await seenAt('driver.before-decision-flush')).toEqual([{ status: 'active', sent: 2 }]);
    const aborted = await seenAt('driver.before-decision-flush', ({ branches }) =>
      branches.script('charge', 'action', { kind: 'refuses', code: 'NO_MONEY' }),
    );
    expect(aborted).toEqual([{ status: 'active', sent: 2 }]);
  });

  it('ownership.after-declare is passed before the takeover, ownership.between-chunks during it', async () => {
    const world = aWorld();
    const gids = Array.from({ length: 20 }, (_, index) => `g${index}`);
    world.branches.script('stock', 'action', ...gids.map(() => ({ kind: 'held' }) as const));
    const a = await world.start('a');
    await world.clock.settled(Promise.all(gids.map((gid) => a.engine.begin(tcc(gid, 'stock')))));
    const dead = a.engine.state().incarnation;
    world.crash(a);
    const left = () => gids.filter((gid) => world.row(gid).owner === dead).length;
    const declared = new NotingFailpoints('ownership.after-declare', left);
    const between = new NotingFailpoints('ownership.between-chunks', left);
    const hit = (name: FailpointName) => {
      declared.hit(name);
      between.hit(name);
    };
    await world.start('b', { firstChunk: 8, largestChunk: 8 }, { hit, isArmed: () => false });
    await world.allFinal(gids, 60_000);
    expect(declared.notes).toEqual([20]);
    expect(between.notes.slice(0, 2)).toEqual([12, 4]);
  });

  it('drain.before-rest is passed after the last call, before the release of the transactions', async () => {
    const world = aWorld();
    const failpoints = new NotingFailpoints('drain.before-rest', () => world.row('g').owner);
    const { engine } = await world.start('a', {}, failpoints);
    world.branches.script('stock', 'action', { kind: 'lost' });
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    const { incarnation } = engine.state();
    await world.clock.settled(engine.drain(1_000));
    expect(failpoints.notes).toEqual([incarnation]);
    expect(world.row('g').owner).toBeNull();
  });
});
