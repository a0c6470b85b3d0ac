/** Several nodes divide the transactions that become due together. */
import { MemoryDatabase, MemoryTransactionStore } from '../../../../test/sim/simulator/stores/index.js';
import { saga, under } from '../../test/requests.js';
import { World } from '../../test/world.js';

const gids = Array.from({ length: 1_200 }, (_, index) => `g${index}`);

/** A world without running nodes, in which all these transactions are due. */
async function withDueCrowd() {
  const world = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );
  const waits = { initialIntervalMs: 60_000, maxIntervalMs: 60_000, jitter: 0, deadlineMs: null };
  world.database.policies.push({ ...world.database.policies[0]!, name: 'slow', ...waits });
  const { engine } = await world.start('first');
  for (const gid of gids) world.branches.script(gid, 'action', { kind: 'lost' });
  await world.clock.settled(Promise.all(gids.map((gid) => engine.begin(under('slow', saga(gid, gid))))));
  await world.clock.settled(engine.drain(10_000));
  return world;
}

afterEach(() => jest.restoreAllMocks());

it('lets four nodes read each row about twice, and claim it once', async () => {
  const world = await withDueCrowd();
  for (const name of 'abcd') await world.start(name);
  await world.clock.advance(10_000);
  const reads = jest.spyOn(MemoryTransactionStore.prototype, 'readDue');
  const flushes = jest.spyOn(MemoryTransactionStore.prototype, 'flush');
  await world.allFinal(gids, 70_000);
  const rows = (await Promise.all(reads.mock.results.map(({ value }) => value as Promise<unknown[]>))).flat();
  const claims = flushes.mock.calls.flatMap(([{ updates }]) => updates).filter(({ image, owner }) => image === null && owner !== null);
  expect(rows.length / gids.length).toBeLessThan(2.5);
  expect(claims).toHaveLength(gids.length);
});

it('takes over the share of a live node that has no room', async () => {
  const world = await withDueCrowd();
  await world.start('full', { maxInMemory: 0 });
  await world.start('free');
  await world.allFinal(gids, 80_000);
  expect(world.branches.sent).toHaveLength(2 * gids.length);
});
