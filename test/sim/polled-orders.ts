/**
 * A world in which a supplier stalls, and its orders repeat their registrations meanwhile. The node reads so slowly that each order is being
 * loaded nearly all the time, which hides it from the scans for due transactions.
 */
import { type Engine, EngineError } from '@assent/engine';
import { branch, initiatorTcc } from '../../libs/engine/test/requests.js';
import { many } from '../../libs/engine/test/troubled-world.js';
import { World } from '../../libs/engine/test/world.js';
import { SimRandom } from './simulator/kernel/index.js';
import { MemoryDatabase, MemoryTransactionStore } from './simulator/stores/index.js';

const ORDERS = many(60, 'order');
const ORDER_EVERY_MS = 100;
/** The deadline of the last order, and a few seconds more. */
const DECIDED_BY_MS = 40_000;
/** An order is begun, registered, and stored once or twice as waiting. One that serves as a probe is written a few more times. */
const MAX_WRITES_IN_STALL = 10;

/** Returns what went wrong in the world of this seed. */
export async function runPolledWorld(seed: number): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const stallMs = random.int(8_000, 16_000);
  const world = await stalledWorld(seed, random.int(100, 300));
  await world.clock.advance(stallMs);
  const writes = Math.max(...ORDERS.map((gid) => world.row(gid).version));
  world.branches.otherwise(() => ({ kind: 'succeeds' }));
  await world.clock.advance(DECIDED_BY_MS - stallMs);
  const failed = ORDERS.filter((gid) => world.statusOf(gid) !== 'committed');

  const endless = await stalledWorld(seed, random.int(100, 300));
  await endless.clock.advance(DECIDED_BY_MS);
  const undecided = ORDERS.filter((gid) => endless.statusOf(gid) === 'active');
  return [
    ...(writes > MAX_WRITES_IN_STALL ? [`an order was written ${writes} times while it only waited for its supplier`] : []),
    ...(failed.length > 0 ? [`${failed.length} orders have failed, although their supplier was back after ${stallMs} ms`] : []),
    ...(undecided.length > 0 ? [`${undecided.length} orders have outlived their deadline, because their supplier never came back`] : []),
  ];
}

async function stalledWorld(seed: number, readMs: number) {
  const slowReads = (operation: string) => new Promise<void>((done) => world.clock.after(operation === 'read' ? readMs : 0, done));
  const world: World<MemoryDatabase, MemoryTransactionStore> = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database, slowReads),
    seed,
  );
  const { engine } = await world.start('busy');
  world.branches.otherwise(() => ({ kind: 'lost' }));
  for (const [index, gid] of ORDERS.entries()) world.clock.after(index * ORDER_EVERY_MS, () => void buy(engine, gid));
  return world;
}

/** Like the client, it repeats the registration until the try has ended or the transaction is decided. */
async function buy(engine: Engine, gid: string): Promise<void> {
  const register = () => engine.register(gid, { branch: branch('stock', { hash: 'stock' }), waitMs: 1_000 });
  await engine.begin(initiatorTcc(gid));
  try {
    while ((await register()).forward?.outcome !== 'succeeded');
    await engine.submit(gid, { branches: ['stock'], by: 'order' });
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
  }
}
