import { runExternalWorlds } from './world.js';

it.each([1, 2, 3, 4, 5])('a card is charged once, and an operator is asked only if nothing else can tell (seed %i)', async (seed) => {
  expect(await runExternalWorlds(seed)).toEqual([]);
});
