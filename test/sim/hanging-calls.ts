/**
 * Worlds in which sagas fill the slots of one contract with calls that time out. If the calls hang at one supplier, the healthy orders of
 * that contract must commit. If they queue for one row, the node must not bury the participant under further calls.
 */
import type { Engine } from '@assent/engine';
import { branch, initiatorTcc, saga } from '../../libs/engine/test/requests.js';
import { aTroubledWorld, many, type TroubledWorld } from '../../libs/engine/test/troubled-world.js';
import { COMMIT_MS, isForward, oneRow, type Service, serveBy } from './busy-participant.js';
import { SimRandom } from './simulator/kernel/index.js';

const HEALTHY_ORDERS = 20;
const SAGA_EVERY_MS = 2;
const OTHER_CONTRACT_EVERY_MS = 500;
const WAIT_FOR_TRY_MS = 5_000;
const DEADLINE_MS = 30_000;

/** Returns what went wrong in the worlds of this seed. */
export async function runHangingWorlds(seed: number): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const hangMs = random.int(3_500, 10_000);
  return [
    // The healthy orders are in the middle of the queue.
    ...(await besideHangingCalls(100, () => hangMs, random.int(120, 160))),
    // They come after a hundred, or after more than can time out while they wait.
    ...(await besideHangingCalls(100, () => hangMs, random.int(1_500, 12_000))),
    ...(await besideHangingCalls(random.int(150, 250), () => hangMs, random.int(7_000, 12_000))),
    // Some of the supplier's calls are just in time, as in a backlog.
    ...(await besideHangingCalls(100, () => random.int(2_000, 10_000), random.int(1_500, 12_000))),
    ...(await burstOnOneRow(random.int(75, 85))),
  ];
}

async function besideHangingCalls(sagas: number, supplierMs: () => number, healthyAfterMs: number): Promise<readonly string[]> {
  const world = aTroubledWorld();
  const engine = await startSagas(world, sagas, (call) => (isForward(call) ? supplierMs() : COMMIT_MS));
  await world.clock.advance(healthyAfterMs);
  const healthy = many(HEALTHY_ORDERS, 'healthy');
  await world.clock.settled(Promise.all(healthy.map((gid) => buy(engine, gid))));
  const committed = countCommitted(world, healthy);
  return committed === HEALTHY_ORDERS ? [] : [`only ${committed} healthy orders commit, ${healthyAfterMs} ms after ${sagas} hanging sagas`];
}

async function burstOnOneRow(holdMs: number): Promise<readonly string[]> {
  const sagas = 600;
  const world = aTroubledWorld();
  await startSagas(world, sagas, oneRow(world, holdMs));
  await world.clock.advance(DEADLINE_MS);
  const committed = countCommitted(world, many(sagas, 'saga'));
  const isMostTimeUsed = committed * holdMs >= 0.7 * DEADLINE_MS;
  return isMostTimeUsed ? [] : [`only ${committed} of ${sagas} sagas commit that each hold one row for ${holdMs} ms`];
}

/** `service` gets the calls of the sagas. All others succeed at once, and those of another contract keep the circuit breaker closed. */
async function startSagas(world: TroubledWorld, count: number, service: Service): Promise<Engine> {
  serveBy(world, (call) => (call.gid.startsWith('saga') ? service(call) : COMMIT_MS));
  const { engine } = await world.start('a');
  const beginEvery = (everyMs: number, gids: readonly string[], contract: string) => {
    for (const [index, gid] of gids.entries()) {
      const request = saga(gid);
      const definition = { ...request.definition, branches: [branch('stock', { endpoint: { contract } })] };
      // The node may refuse the tail of a burst.
      world.clock.after(index * everyMs, () => void engine.begin({ ...request, definition }).catch(() => undefined));
    }
  };
  beginEvery(SAGA_EVERY_MS, many(count, 'saga'), 'stock.work');
  beginEvery(OTHER_CONTRACT_EVERY_MS, many(DEADLINE_MS / OTHER_CONTRACT_EVERY_MS, 'other'), 'stock.count');
  return engine;
}

async function buy(engine: Engine, gid: string): Promise<void> {
  await engine.begin(initiatorTcc(gid));
  const { forward } = await engine.register(gid, { branch: branch('stock'), waitMs: WAIT_FOR_TRY_MS });
  if (forward?.outcome === 'succeeded') await engine.submit(gid, { branches: ['stock'], by: 'order' });
}

function countCommitted(world: TroubledWorld, gids: readonly string[]): number {
  return gids.filter((gid) => world.statusOf(gid).startsWith('commit')).length;
}
