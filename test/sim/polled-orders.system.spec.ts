import { runPolledWorld } from './polled-orders.js';

it.each([1, 2, 3])('orders that poll a busy node during a stall cause no writes, and commit after it (seed %i)', async (seed) => {
  expect(await runPolledWorld(seed)).toEqual([]);
});
