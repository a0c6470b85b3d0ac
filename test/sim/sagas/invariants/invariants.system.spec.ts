/** A small campaign of generated saga programs on the real engine; `npm run sim` runs a large one. */
import { itAgainInMatrix, runsAllDatabases } from '../../../support/databases.js';
import { currentBuild, hasRelease, releasedBuild } from './builds.js';
import { Invariants } from './invariants.js';

/** Seeds that show a planted bug, or a fault that has been repaired. A change of the generator outdates them. */
const RARE_SEEDS = [74, 85, 117, 130, 137, 343, 352, 430, 479, 527, 630, 995, 1252, 8626];

const SEEDS = runsAllDatabases ? 100 : 30;
const seeds = new Set([...Array.from({ length: SEEDS }, (_, index) => index + 1), ...RARE_SEEDS]);

itAgainInMatrix(`holds the invariants on ${seeds.size} generated programs`, async () => {
  const released = hasRelease() ? releasedBuild() : undefined;
  const invariants = new Invariants(currentBuild, released);
  for (const seed of seeds) await invariants.check(seed);
  const { violations, counts } = invariants;
  expect(violations).toEqual([]);
  expect(counts['error: the same result']).toBeGreaterThan(SEEDS / 2);
  expect(counts['outage: the same result']).toBeGreaterThan(SEEDS / 5);
  expect(counts['release: the same result'] ?? 0).toBeGreaterThanOrEqual(released === undefined ? 0 : SEEDS / 2);
  expect(Object.keys(counts)).toEqual(
    expect.arrayContaining([
      'signals: wrong, with a warning',
      'successor: wrong, with a warning',
      'strict: parked, and ended after a repair',
      'strict: parked, and ended without strict',
    ]),
  );
});
