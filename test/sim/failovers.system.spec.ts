import { itForSeeds } from '../support/seeds.js';
import { runFailoverWorlds } from './failovers.js';

itForSeeds(
  { always: 5, inMatrix: 30 },
  'no call follows a lost transaction, and a cut of two seconds aborts no order (seed %i)',
  async (seed) => {
    expect(await runFailoverWorlds(seed)).toEqual([]);
  },
);
