import { itForSeeds } from '../support/seeds.js';
import { runGatewayWorld } from './gateways.js';

itForSeeds({ always: 2, inMatrix: 20 }, 'a gateway hides no outage, and changes no outcome (seed %i)', async (seed) => {
  expect(await runGatewayWorld(seed)).toEqual([]);
});
