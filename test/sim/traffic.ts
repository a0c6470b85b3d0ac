/** Selects the transactions of a seed. The remainders of the rarer kinds are those that no known seed has, so that each keeps its world. */
import type { WorldOptions } from '../../libs/simulator/src/index.js';

/** The seeds above this one are worlds with tries. */
export const TRY_SEEDS = 1_000_000_000;
const SEEDS_PER_TRY_SEED = 8;

/** Returns the seed, and after every eighth one a seed with tries, so that each campaign has its share of them. */
export function withTrySeed(seed: number): readonly number[] {
  return seed < TRY_SEEDS && seed % SEEDS_PER_TRY_SEED === 0 ? [seed, TRY_SEEDS + seed / SEEDS_PER_TRY_SEED] : [seed];
}

export function trafficOf(seed: number): WorldOptions['traffic'] {
  if (seed > TRY_SEEDS) return 'tries';
  if ([2, 5].includes(seed % 8)) return 'orders';
  if ([1, 16].includes(seed % 32)) return 'batches';
  if ([12, 23].includes(seed % 32)) return 'waited';
  if ([7, 19].includes(seed % 32)) return 'batched calls';
  return seed % 32 === 14 ? 'crowd' : 'pools';
}
