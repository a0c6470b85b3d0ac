import type { AttentionCount } from '@assent/engine';
import type { TransactionView } from '@assent/protocol';
import { readRetryProblems } from './retry-problems.js';
import type { Problem } from './situation.js';

const NOW_MS = 1_000_000;

function causeWith(changes: Partial<AttentionCount>): AttentionCount {
  return {
    ...{ kind: 'retrying', participant: 'payment', code: 'http_503', op: 'confirm', cause: 'http_503' },
    ...{ count: 2, oldestMs: NOW_MS - 30_000, firstDeadlineMs: null, samples: ['g'], ...changes },
  };
}

function problemsFor(changes: Partial<AttentionCount>, known: readonly Problem[] = []) {
  return readRetryProblems({ nowMs: NOW_MS, causes: [causeWith(changes)], commitsOf: () => 0 }, known, async () => null);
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
    ['a participant', {}, 'payment'],
    ['a step of a saga function', { saga: 'shop.order', step: 'payment.card' }, 'payment.card'],
  ])('says that %s is waiting for its provider, and does not blame the cancel that repeats its try', async (_, location, who) => {
    const problems = await problemsFor({ op: 'cancel', code: 'http_500', errorCode: 'external_repeating', ...location });
    const { title, message, withoutAction } = problems[0]!;
    expect(title).toBe(`${who} is waiting for its provider`);
    expect(`${message} ${withoutAction}`).not.toMatch(/cancel|external_repeating|limits of the policy/);
  });

  it('is one problem for the tries and the cancels that wait for a provider, and names their contract', async () => {
    const repeating = { code: 'http_500', errorCode: 'external_repeating' };
    const causes = [
      causeWith({ ...repeating, op: 'try', oldestMs: NOW_MS, firstDeadlineMs: 5 }),
      causeWith({ ...repeating, op: 'cancel' }),
    ];
    const end = { op: 'cancel', problem: { code: 'http_500', error: { code: 'external_repeating' } } };
    const sample = { gid: 'g', branches: [{ contract: 'payment.card', forward: null, end }] } as unknown as TransactionView;
    const problems = await readRetryProblems({ nowMs: NOW_MS, causes, commitsOf: () => 0 }, [], async () => sample);
    expect(problems).toMatchObject([{ title: 'payment.card is waiting for its provider', count: 4, firstDeadlineMs: 5 }]);
    expect(problems[0]!.query).not.toContain('op=');
  });

  it('blames a cancel whose own handler throws', async () => {
    const problems = await problemsFor({ op: 'cancel', code: 'http_500', errorCode: 'internal' });
    expect(problems).toMatchObject([{ title: 'The cancel of payment keeps failing' }]);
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

describe('A step for which sagas wait in vain', () => {
  const stalled = { op: 'action', code: 'http_500', count: 10 };
  const repeating = { ...stalled, errorCode: 'external_repeating' };

  async function severitiesOf(changes: readonly Partial<AttentionCount>[], commits = 0) {
    const facts = { nowMs: NOW_MS, causes: changes.map(causeWith), commitsOf: (flow: string) => (flow === 'checkout' ? commits : 0) };
    const sample = { gid: 'g', name: 'checkout', branches: [] } as unknown as TransactionView;
    const problems = await readRetryProblems(facts, [], async () => sample);
    return problems.map(({ severity }) => severity);
  }

  it.each([
    ['a listed step', stalled],
    ['an inline step', { ...stalled, op: 'run', saga: 'shop.order', step: 'card' }],
    ['the try of a saga function', { ...stalled, op: 'try', saga: 'shop.order', step: 'payment.card' }],
    ['a saga function that is not found', { ...stalled, op: 'next', code: 'http_404', saga: 'shop.order' }],
    ['a step that waits for its provider', repeating],
  ])('is critical for %s', async (_what, cause) => {
    expect(await severitiesOf([cause], 9)).toEqual(['critical']);
  });

  it('is critical although its errors differ', async () => {
    const halves = ['http_500', 'http_429'].map((code) => ({ ...stalled, code, count: 5 }));
    expect(await severitiesOf(halves)).toEqual(['critical', 'critical']);
  });

  it('is not crowded out by older failures of single sagas', async () => {
    const singles = [...'abcde'].map((participant) => ({ ...stalled, participant, count: 1, oldestMs: 0 }));
    expect(await severitiesOf([...singles, stalled])).toContain('critical');
  });

  it.each([
    ['few sagas wait', { ...stalled, count: 9 }, 0],
    ['as many sagas of the flow have just committed', stalled, 10],
    ['the transactions are already decided', { ...stalled, op: 'compensate' }, 0],
    ['it is the try of a TCC transaction', { ...repeating, op: 'try' }, 0],
  ])('is only a warning if %s', async (_why, cause, commits) => {
    expect(await severitiesOf([cause], commits)).toEqual(['warning']);
  });
});
