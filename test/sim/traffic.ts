/** Selects the transactions of a seed. The remainders of the rarer kinds are those that no known seed has, so that each keeps its world. */
import type { WorldOptions } from './simulator/index.js';

export function trafficOf(seed: number): WorldOptions['traffic'] {
  if ([2, 5].includes(seed % 8)) return 'orders';
  if ([1, 16].includes(seed % 32)) return 'batches';
  if ([12, 23].includes(seed % 32)) return 'waited';
  if ([7, 19].includes(seed % 32)) return 'batched calls';
  return seed % 32 === 14 ? 'crowd' : 'pools';
}
