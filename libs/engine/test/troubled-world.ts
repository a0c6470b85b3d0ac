/** For tests of `dispatch`: a `World` with operators' orders, long transactions, and a participant `stock` that can be unreachable. */
import {
  MemoryDatabase,
  MemoryParticipantControlStore,
  MemoryTransactionSearch,
  MemoryTransactionStore,
} from '../../../test/sim/simulator/stores/index.js';
import type { Answer } from './scripted-branches.js';
import { World } from './world.js';

export type TroubledWorld = ReturnType<typeof aTroubledWorld>;

export function aTroubledWorld() {
  const world = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );
  const policy = { ...world.database.policies[0]!, jitter: 0, deadlineMs: null };
  // Without a deadline, transactions outlive any outage.
  world.database.policies.push({ ...policy, name: 'endless' });
  world.database.policies.push({ ...policy, name: 'slow', initialIntervalMs: 60_000, maxIntervalMs: 60_000 });
  world.participants = new MemoryParticipantControlStore(world.database);
  world.search = new MemoryTransactionSearch(world.database);
  return world;
}

/** So many gids: `g0`, `g1`, ... */
export const many = (count: number, prefix = 'g') => Array.from({ length: count }, (_, index) => `${prefix}${index}`);

/** Makes the participant `stock` unreachable until `returns` is called. `silence`: what happens to its calls meanwhile. */
export function stockIsAway(world: TroubledWorld, silence: Answer = { kind: 'lost' }): { readonly returns: () => void } {
  let isUnavailable = true;
  world.branches.otherwise((call) => (isUnavailable && call.branch === 'stock' ? silence : { kind: 'succeeds' }));
  return {
    returns: () => {
      isUnavailable = false;
    },
  };
}

export function callsTo(world: TroubledWorld, branch: string): readonly string[] {
  return world.branches.sent.filter((line) => line.includes(` ${branch} `));
}

/** A circuit breaker that never opens. */
export const noBreaker = { silenceMs: Number.POSITIVE_INFINITY, probeEveryMs: 1_000 };
