/** A small campaign of generated saga programs on the real engine; `npm run sim` runs a large one. */
import { itAgainInMatrix, runsAllDatabases } from '../../../support/databases.js';
import { type Build, currentBuild, hasRelease, releasedBuild } from './builds.js';
import { Invariants } from './invariants.js';

/** Seeds beyond the first hundred that show a planted bug, or a fault that has been repaired. A change of the generator outdates them. */
const RARE_SEEDS = [117, 137, 343, 352, 430, 479, 527, 630, 995, 1252, 8626];

const SEEDS = runsAllDatabases ? 100 : 30;

const describeWithRelease = hasRelease() ? describe : describe.skip;
let released: Build | undefined;

beforeAll(() => {
  released = hasRelease() ? releasedBuild() : undefined;
});

async function check(build: Build, seeds: readonly number[]): Promise<Invariants> {
  const invariants = new Invariants(build, released);
  for (const seed of seeds) await invariants.check(seed);
  return invariants;
}

itAgainInMatrix(`holds the invariants on ${SEEDS + RARE_SEEDS.length} generated programs`, async () => {
  const { violations, counts } = await check(currentBuild, [...Array.from({ length: SEEDS }, (_, index) => index + 1), ...RARE_SEEDS]);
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

describeWithRelease('in the released build, and not in the current one, the invariants find', () => {
  it.each([
    ['a signal that a loser of saga.race has counted, and the next race counts again', 74, 'signals'],
    ['a callback on a lost wait that counts a signal twice', 130, 'signals'],
    ['a helper that takes a signal from the successor', 527, 'signals'],
    ['signals that came in time, but lose to a timer after an outage', 85, 'outage'],
    ['a schema that changes the payload of a successor', 137, 'successor'],
    ['a background handler whose work is lost at the hand-over', 479, 'signals'],
    ['a compensation that undoes the retry of its step', 29, 'error'],
    ['a passing error inside a race that becomes permanent', 352, 'end'],
  ])('%s', async (_fault, seed, invariant) => {
    expect((await check(released!, [seed])).violations.map((violation) => violation.invariant)).toContain(invariant);
    expect((await check(currentBuild, [seed])).violations).toEqual([]);
  });
});
