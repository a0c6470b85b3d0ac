/** The warnings about an attempt of an inline step whose outcome does not reach the saga. */
import { setImmediate as turn } from 'node:timers/promises';
import { BusinessRejection } from '@assent/context';
import { Attempts } from './attempts.js';
import { LateResults } from './late-results.js';

type End = readonly ['first' | 'retry', unknown];
const declined = new BusinessRejection('DECLINED', 'no');

/** Lets the first attempt time out, starts a retry, and ends them in the given order. Returns the warnings. */
async function warningsAfter(ends: readonly End[], reads: 'key' | 'signal' = 'key'): Promise<string[]> {
  const late = new LateResults();
  const warnings: string[] = [];
  const finishers = new Map<string, (outcome: unknown) => void>();
  const start = (name: End[0], remainingMs: number) => {
    const call = { gid: 'g', begunAtMs: 0, remainingMs, endsAtMs: performance.now() + remainingMs };
    const attempts = new Attempts({ ...call, warn: (message) => warnings.push(message) }, 'card', late);
    const invoke = async (argument: object) => {
      Reflect.get(argument, reads);
      const outcome = await new Promise((resolve) => finishers.set(name, resolve));
      if (outcome instanceof Error) throw outcome;
      return outcome;
    };
    const textOf = (result: unknown) => JSON.stringify(result) ?? null;
    return attempts.withinTimeout(() => attempts.run({ name: 'action', attempt: 1, invoke, textOf })).catch(() => undefined);
  };
  await start('first', 0);
  const retry = start('retry', 60_000);
  for (const [name, outcome] of ends) {
    finishers.get(name)!(outcome);
    await turn();
  }
  await retry;
  return warnings;
}

it.each<[string, End, End, RegExp]>([
  ['the retry returns another result last', ['first', 1], ['retry', 2], /different results.*callTimeoutMs.*signal/],
  ['the first attempt returns another result last', ['retry', 2], ['first', 1], /different results/],
  ['the first attempt succeeds after the retry was rejected', ['retry', declined], ['first', 1], /"card".*not compensated/],
  ['a rejection comes too late', ['first', declined], ['retry', new Error('busy')], /rejected after.*callTimeoutMs/],
])('warns if %s', async (_case, one, other, warning) => {
  expect(await warningsAfter([one, other])).toEqual([expect.stringMatching(warning)]);
});

it.each<[string, End, End]>([
  ['the results are equal', ['first', { a: 1, b: 2 }], ['retry', { b: 2, a: 1 }]],
  ['there are no results', ['retry', undefined], ['first', undefined]],
  ['the saga has the success, and the retry is rejected as a duplicate', ['first', 1], ['retry', declined]],
  ['the saga has the rejection', ['retry', declined], ['first', declined]],
  ['the first attempt fails', ['first', new Error('reset')], ['retry', 2]],
])('is quiet if %s', async (_case, one, other) => {
  expect(await warningsAfter([one, other])).toEqual([]);
});

describe('a late attempt that has read its signal', () => {
  const partial: End = ['first', 'partial'];

  it('is not compared, because it may have given up', async () => {
    expect(await warningsAfter([partial, ['retry', 2]], 'signal')).toEqual([]);
    expect(await warningsAfter([['retry', 2], partial], 'signal')).toEqual([]);
  });

  it('is still reported after a rejection', async () => {
    expect(await warningsAfter([['retry', declined], partial], 'signal')).toEqual([expect.stringContaining('not compensated')]);
  });
});
