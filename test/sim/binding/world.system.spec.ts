import { runBindingWorld } from './world.js';

// The worlds with even seeds have a crash.
it.each([1, 2])('no outage aborts a saga function with a binding step in effect (seed %i)', async (seed) => {
  expect(await runBindingWorld(seed)).toEqual([]);
});
