import { itForSeeds } from '../../support/seeds.js';
import { runExternalWorlds } from './world.js';

itForSeeds(
  { always: 2, inMatrix: 5 },
  'a card is charged once, and an operator is asked only if nothing else can tell (seed %i)',
  async (seed) => {
    expect(await runExternalWorlds(seed)).toEqual([]);
  },
);
