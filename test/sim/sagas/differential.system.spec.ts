/** A small campaign of generated saga programs; `npm run sim` runs a large one. */
import { answerNext } from '@assent/client';
import { itAgainInMatrix, runsAllDatabases } from '../../support/databases.js';
import { Differential } from './differential.js';
import { releasedLibrary } from './shop.js';

const PROGRAMS = runsAllDatabases ? 200 : 80;

itAgainInMatrix(
  `runs ${PROGRAMS} generated programs like plain JavaScript`,
  async () => {
    const differential = new Differential(answerNext);
    for (let seed = 1; seed <= PROGRAMS; seed += 1) await differential.check(seed);
    expect(differential.failures).toEqual([]);
    expect(differential.counts['committed like the reference']).toBeGreaterThan(PROGRAMS / 2);
    expect(differential.continuations).toBeGreaterThan(PROGRAMS / 2);
    expect(Object.keys(differential.counts)).toEqual(
      expect.arrayContaining(['committed like the reference, with crashes', 'ended like the released library', 'reported a change']),
    );
  },
  300_000,
);

it.each([
  ['a loser that goes on after the return', 410, 'FAILED to stop a loser after the return'],
  ['a failed value that changes in a replay', 272, 'FAILED to agree with the reference'],
  ['a lost wait that aborts a loop', 330, 'FAILED to agree with the reference'],
  ['a background sleep that delays the commit', 324, 'FAILED to agree with the reference'],
])('finds %s in the library of version 0.2.0, and not in the current one', async (_fault, seed, verdict) => {
  const [released, current] = [new Differential(releasedLibrary()), new Differential(answerNext)];
  await released.check(seed);
  await current.check(seed);
  expect([released.failures[0]?.verdict, current.failures]).toEqual([verdict, []]);
});
