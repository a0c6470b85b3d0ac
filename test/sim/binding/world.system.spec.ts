import { itInMatrix } from '../../support/databases.js';
import { runBindingWorld } from './world.js';

describe('no outage aborts a saga function with a binding step in effect', () => {
  const expectNoAbort = async (seed: number) => expect(await runBindingWorld(seed)).toEqual([]);

  // The worlds with even seeds have a crash.
  it('with a crash', () => expectNoAbort(2));
  itInMatrix('without a crash', () => expectNoAbort(1));
});
