import type { AttentionCount } from '@assent/engine';
import { readRetryProblems } from './retry-problems.js';
import type { Problem } from './situation.js';

const NOW_MS = 1_000_000;

function problemsFor(changes: Partial<AttentionCount>, known: readonly Problem[] = []) {
  const cause: AttentionCount = {
    ...{ kind: 'retrying', participant: 'payment', code: 'http_503', op: 'confirm', cause: 'http_503' },
    ...{ count: 2, oldestMs: NOW_MS - 30_000, firstDeadlineMs: null, samples: ['g'], ...changes },
  };
  return readRetryProblems({ nowMs: NOW_MS, causes: [cause] }, known, async () => null);
}

describe('A call that is being retried', () => {
  it('is a problem after half a minute, even if its transaction cannot be read', async () => {
    expect(await problemsFor({})).toMatchObject([
      {
        severity: 'warning',
        title: 'The confirm of payment keeps failing',
        message: 'payment responds with an error: http_503. 2 transactions wait for this call.',
        sinceMs: NOW_MS - 30_000,
      },
    ]);
  });

  it.each([
    ['after a restart of ten seconds', { oldestMs: NOW_MS - 26_000 }],
    ['while its participant reports that it is still working', { code: 'pending' }],
    ['if its error is already reported as incurable', { code: 'http_401' }],
  ])('is no problem %s', async (_, changes) => {
    expect(await problemsFor(changes)).toEqual([]);
  });

  it('is not reported again if its participant does not respond at all', async () => {
    expect(await problemsFor({}, [{ kind: 'breaker_open', participant: 'payment' } as Problem])).toEqual([]);
  });
});
