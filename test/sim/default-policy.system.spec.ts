import { itForSeeds } from '../support/seeds.js';
import { runDefaultPolicyWorlds } from './default-policy.js';

itForSeeds(
  { always: 2, inMatrix: 20 },
  'sagas without a policy are shed, and keep the deadlines that they declare (seed %i)',
  async (seed) => {
    expect(await runDefaultPolicyWorlds(seed)).toEqual([]);
  },
);
