import { runFailoverWorlds } from './failovers.js';

const seeds = Array.from({ length: 30 }, (_, index) => index + 1);

it.each(seeds)('no call follows a lost transaction, and a cut of two seconds aborts no order (seed %i)', async (seed) => {
  expect(await runFailoverWorlds(seed)).toEqual([]);
});
