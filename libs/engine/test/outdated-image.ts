import { MemoryDatabase, MemoryTransactionStore } from '../../../test/sim/simulator/stores/index.js';
import { Gate } from './gate.js';
import { branch, initiatorTcc } from './requests.js';
import { World } from './world.js';

/**
 * Two nodes `a` and `b`, and a transaction `g` that no node drives. Node `a` has loaded `g` for the registration of a branch, whose write
 * waits for `gate`. If a test lets `b` change `g` now, the state in the memory of `a` is outdated, and must not decide the answer to the
 * next command at `a`.
 */
export async function withOutdatedImage() {
  const gate = new Gate();
  // Taken by the first store, that of `a`.
  const gates = [gate];
  const world = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => {
      const own = gates.pop();
      return new MemoryTransactionStore(database, async (operation) => (operation === 'flush' ? own?.passed : undefined));
    },
  );
  const a = await world.start('a');
  const b = await world.start('b');
  await world.clock.settled(a.engine.begin(initiatorTcc('g')));
  gate.close();
  const registering = a.engine.register('g', { branch: branch('own', { run: 'self', hash: 'o' }), waitMs: 0 });
  await world.clock.advance(5);
  return { world, a, b, gate, registering };
}
