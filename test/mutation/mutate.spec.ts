/** The options and the report of `npm run mutate`. Stryker itself is too slow to run here. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { parts } from './parts.mjs';
import { judge, type Mutant } from './score.mjs';

const mutant = (status: Mutant['status'], line = 1): Mutant => ({
  status,
  file: 'a.ts',
  line,
  original: 'a <\n  b',
  replacement: 'a <= b',
});

describe('the report of a part', () => {
  const mutants = [mutant('Survived', 9), mutant('NoCoverage', 2), mutant('Killed'), mutant('Timeout', 10), mutant('RuntimeError', 11)];

  it('counts timeouts as detected and uncovered mutants as missed, and passes at the floor', () => {
    expect(judge('saga', 50, mutants)).toMatchObject({ passes: true, summary: 'saga: 50 % (2 of 4 mutants detected), the floor is 50 %' });
  });

  it('fails below the floor, and if no mutant was judged', () => {
    expect(judge('saga', 51, mutants)).toMatchObject({ passes: false, summary: expect.stringContaining('BELOW THE FLOOR of 51 %') });
    expect(judge('saga', 1, []).passes).toBe(false);
  });

  it('lists every mutant that no assertion has detected, in the order of the lines', () => {
    const places = ['a.ts:2 not covered', 'a.ts:9 survived', 'a.ts:10 timed out', 'a.ts:11 not judged'];
    expect(judge('saga', 50, mutants).details).toEqual(places.map((place) => `${place}\n  - a < b\n  + a <= b`));
  });
});

it('takes its suites from folders that exist', () => {
  const folders = Object.values(parts).flatMap(({ suites }) => suites.folders);
  expect(folders.filter((folder) => !existsSync(folder))).toEqual([]);
});

it.each([
  [['--part', 'sagas'], 'There is no part "sagas"'],
  [['--sample', '0'], '--sample needs a whole number from 1'],
  [['--sead', '1'], "Unknown option '--sead'"],
])('refuses the options %j before it installs anything', (args, problem) => {
  const { status, stderr } = spawnSync(process.execPath, ['scripts/run.mjs', 'stryker', ...args], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([1, expect.stringContaining(problem)]);
});
