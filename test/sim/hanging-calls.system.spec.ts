import { itForSeeds } from '../support/seeds.js';
import { runHangingWorlds } from './hanging-calls.js';

itForSeeds({ always: 1, inMatrix: 3 }, 'calls that time out stop neither healthy orders nor a burst (seed %i)', async (seed) => {
  expect(await runHangingWorlds(seed)).toEqual([]);
});
