/** A small campaign of generated saga programs; `npm run sim` runs a large one. */
import { answerNext } from '@assent/client';
import { Differential } from './differential.js';

it('runs 200 generated programs like plain JavaScript', async () => {
  const differential = new Differential(answerNext);
  for (let seed = 1; seed <= 200; seed += 1) await differential.check(seed);
  expect(differential.failures).toEqual([]);
  expect(differential.counts['committed like the reference']).toBeGreaterThan(100);
  expect(Object.keys(differential.counts)).toEqual(
    expect.arrayContaining(['committed like the reference, with crashes', 'ended like the released library', 'reported a change']),
  );
}, 300_000);
