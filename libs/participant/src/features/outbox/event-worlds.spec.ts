/** Random worlds with two relays and a broker that forgets: every event arrives, and in order for each key. */
import { itAgainInMatrix, runsAllDatabases } from '../../../../../test/support/databases.js';
import { OutboxWorld } from '../../../test/support/outbox-world.js';

const SEEDS = runsAllDatabases ? 60 : 20;

itAgainInMatrix.each(['explained', 'unexplained'] as const)(
  'publishes every event, in order for each key, and only with the lease, with %s errors',
  async (errors) => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const world = new OutboxWorld(seed, errors);
      await world.run();
      expect({ seed, violations: world.violations }).toEqual({ seed, violations: [] });
    }
  },
);
