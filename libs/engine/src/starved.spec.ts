/** A node whose process gets too little CPU time, while its database is healthy. */
import { MemoryDatabase, MemoryTransactionStore } from '../../../test/sim/simulator/stores/index.js';
import { saga } from '../test/requests.js';
import { World } from '../test/world.js';
import { defaultEngineOptions } from './options.js';

it('a node whose timers have not run for a lease says so in its responses, and once in its log', async () => {
  const world = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );
  const { engine, monitor } = await world.start('a');
  const laterMs = world.clock.monotonicMs() + defaultEngineOptions.leaseMs;
  jest.spyOn(world.clock, 'monotonicMs').mockReturnValue(laterMs);
  for (const gid of ['g', 'h']) await expect(engine.begin(saga(gid, 'stock'))).rejects.toThrow('short of CPU time');
  expect(monitor.alarms).toEqual([expect.stringMatching(/^lease_expired: /)]);
});
