import { runBindingWorld } from './world.js';

it.each([1, 2, 3, 4])('no outage aborts a saga function with a binding step in effect (seed %i)', async (seed) => {
  expect(await runBindingWorld(seed)).toEqual([]);
});
