import { itForSeeds } from '../support/seeds.js';
import { runPolledWorld } from './polled-orders.js';

itForSeeds(
  { always: 1, inMatrix: 3 },
  'orders that poll a busy node during a stall cause no writes, and commit after it (seed %i)',
  async (seed) => {
    expect(await runPolledWorld(seed)).toEqual([]);
  },
);
