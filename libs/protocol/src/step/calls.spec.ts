/** Replies that arrive late or twice, calls that must not be sent, and the requests that bring a retry or a poll forward. */
import {
  branch,
  type Driven,
  FAILURE,
  FUNCTION,
  message,
  PENDING,
  PIVOT,
  patient,
  REJECTION,
  START_MS,
  STEP,
  SUCCESS,
  saga,
  standard,
  transaction,
} from '../../test/driven.js';
import { type Invoke, type Outcome, ProtocolBug, policyInName } from '../index.js';

const once = { ...standard, forwardAttempts: 1 };
const TIMEOUT: Outcome = { kind: 'unknown', code: 'timeout', message: 'late' };

describe('a call that was not planned', () => {
  const send = (driven: Driven, call: string, attempt = 1) => {
    const [id, op] = call.split(' ') as [string, Invoke['op']];
    return () => driven.apply({ kind: 'sent', branch: id, op, attempt });
  };

  it.each<[string, () => Driven, string, number]>([
    ['an op that has succeeded', () => transaction().call('a'), 'a action', 2],
    ['an action after the abort', () => transaction().abort(), 'a action', 1],
    ['an action outside the horizon', () => transaction({ stepwise: true }), 'b action', 1],
    ['a call of the function after its rejection', () => saga().functionEnds(REJECTION), `${FUNCTION} next`, 2],
  ])('is a bug: %s', (_what, start, call, attempt) => {
    expect(send(start(), call, attempt)).toThrow(ProtocolBug);
  });

  it('names the number that is next', () => {
    expect(send(transaction(), 'a action', 3)).toThrow('call 1 is next');
  });
});

it.each([
  ['a', 1],
  ['b', 0],
  ['ghost', 2],
])('ignores the end of the call %s %i, which is not in flight', (id, attempt) => {
  const driven = transaction().call('a', FAILURE).wait(1_000).send('a');
  const call = { branch: id, op: 'action', attempt } as const;
  expect(driven.apply({ kind: 'replied', ...call, outcome: SUCCESS, random: 0 }).answer).toBe('ignored late_reply');
  expect(driven.apply({ kind: 'withdrawn', ...call }).answer).toBe('ignored late_reply');
});

describe('a forward call that ends after the decision', () => {
  const submitted = (policy = standard) =>
    transaction({ pattern: 'tcc', driver: 'initiator', branches: [branch('a')] }, policy)
      .send('a')
      .submit(['a']);
  const BY_INITIATOR = { kind: 'succeeded', by: 'initiator' };

  it.each<[Outcome, object]>([
    [SUCCESS, { kind: 'succeeded', by: 'answer' }],
    [REJECTION, REJECTION],
    [FAILURE, BY_INITIATOR],
    [PENDING, BY_INITIATOR],
  ])('replaces the success that the initiator has reported only with a definite outcome: %j', (outcome, state) => {
    expect(submitted().call('a', outcome).branch('a').forward.state).toEqual(state);
  });

  it('is not parked when its attempts run out', () => {
    expect(submitted(once).call('a', FAILURE).branch('a').forward.state).toEqual(BY_INITIATOR);
    const aborted = transaction({}, once).send('a').abort().call('a', FAILURE);
    expect([aborted.branch('a').forward.state, aborted.due]).toMatchObject([
      { kind: 'retrying', problem: { code: 'http_500' } },
      ['a compensate'],
    ]);
  });

  it('keeps the transaction from finishing even if it needs no compensation', () => {
    const driven = transaction({ branches: [branch('a', { compensate: 'none' })] })
      .send('a')
      .abort();
    expect([driven.tx.status, driven.call('a').tx.status]).toEqual(['aborting', 'aborted']);
  });

  it.each([
    [REJECTION, []],
    [SUCCESS, ['card undo']],
  ])('makes the compensation of an inline step unnecessary only if it is a rejection: %j', (outcome, due) => {
    expect(
      saga()
        .request({ card: { inline: true } })
        .send('card')
        .abort()
        .call('card', outcome).due,
    ).toEqual(due);
  });
});

it('compensates no step that follows a rejected one, even if a takeover has left its call in doubt', () => {
  const branches = [branch('a'), branch('b', { after: ['a'] }), branch('c', { after: ['b'] }), branch('other')];
  expect(transaction({ branches }).reload().call('a', REJECTION).due.sort()).toEqual(['a compensate', 'other compensate']);
});

describe('a function that keeps failing', () => {
  it('aborts the saga with its name under a policy that aborts', () => {
    const reasonOf = (driven: Driven) => driven.functionEnds(FAILURE).tx.decision?.reason?.message;
    expect(reasonOf(saga({}, once))).toBe('shop.checkout failed after 1 attempts: http_500: broken');
    expect(reasonOf(saga({ endpoint: { urls: { next: 'https://shop' } } }, once))).toMatch(/^the function failed/);
  });

  it('is parked at once under a policy that parks, and after the pivot', () => {
    const parked = saga({}, { ...patient, forwardAttempts: 1 }).functionEnds(FAILURE);
    expect([parked.tx.status, parked.tx.next?.state.kind, parked.flush]).toEqual(['active', 'parked', 'now']);
    const committed = saga({}, { ...standard, endAttempts: 1 })
      .request({ ship: PIVOT })
      .call('ship')
      .functionEnds(FAILURE);
    expect([committed.tx.status, committed.tx.next?.state.kind]).toEqual(['committing', 'parked']);
  });

  it('cannot reject the saga after the pivot, and keeps its rejection before it', () => {
    expect(saga().request({ ship: PIVOT }).call('ship').functionEnds(REJECTION).tx.next?.state.kind).toBe('retrying');
    expect(saga().functionEnds(REJECTION).tx.next?.state).toEqual(REJECTION);
  });
});

describe('under a dtm policy with a retry limit', () => {
  const limited = policyInName('dtm.0.10.1.5')!;
  const waitOf = (driven: Driven) => driven.plan.wakeAtMs! - START_MS;

  it('a pending action counts as a failed attempt, and is retried quickly', () => {
    const driven = transaction({}, limited).call('a', PENDING);
    expect([driven.branch('a').forward.state, waitOf(driven)]).toMatchObject([{ kind: 'retrying', problem: { code: 'ongoing' } }, 50]);
    expect(transaction({}, limited).call('a').due).toEqual(['b action']);
  });

  it('a compensation is polled and retried at the usual interval', () => {
    const compensating = () => transaction({}, limited).call('a').abort();
    expect([compensating().call('a', PENDING).branch('a').end.state.kind, waitOf(compensating().call('a', FAILURE))]).toEqual([
      'pending',
      10_000,
    ]);
  });
});

describe('a step with limits of its own', () => {
  it('may stay pending until its timeout, but its compensation only as long as the policy allows', () => {
    const policy = { ...patient, maxPendingMs: 10_000 };
    const driven = saga({}, policy)
      .request({ a: { ...STEP, timeoutMs: 60_000 } })
      .call('a', PENDING)
      .wait(10_000)
      .call('a', PENDING);
    expect(driven.branch('a').forward.state.kind).toBe('pending');
    expect(driven.abort().call('a', PENDING).wait(10_000).call('a', PENDING).branch('a').end.state.kind).toBe('parked');
  });

  it('waits for its "callTimeoutMs" after a call has timed out, because that call may still arrive', () => {
    expect(
      saga()
        .request({ a: { ...STEP, callTimeoutMs: 90_000 } })
        .call('a', TIMEOUT).plan.wakeAtMs,
    ).toBe(START_MS + 90_000);
  });
});

describe('expediting', () => {
  const expedite = (driven: Driven, id: string) => driven.apply({ kind: 'expedited', branch: id });

  it.each<[string, () => Driven, string]>([
    ['a retry', () => transaction().call('a', FAILURE), 'a action'],
    ['a poll', () => transaction().call('a', PENDING), 'a action'],
    ['a compensation', () => transaction().call('a').abort().call('a', FAILURE), 'a compensate'],
    ['the function', () => saga().functionEnds(FAILURE), `${FUNCTION} next`],
    ['a check-back', () => message().abort().call(FUNCTION, FAILURE), `${FUNCTION} check`],
  ])('makes %s due', (_what, start, call) => {
    expect([start().due, expedite(start(), call.split(' ')[0]!).due]).toEqual([[], [call]]);
  });

  it.each<[string, () => Driven, string]>([
    ['a retry that is due', () => transaction().call('a', FAILURE).pass(200), 'a'],
    ['a call in flight', () => transaction().call('a', FAILURE).pass(200).send('a').pass(-100), 'a'],
    ['a function that is due', saga, FUNCTION],
    ['another branch than the function', () => saga().functionEnds(FAILURE), 'ghost'],
    ['a saga without a function', transaction, FUNCTION],
  ])('ignores %s', (_what, start, id) => {
    expect(expedite(start(), id).answer).toBe('ignored expedited_nothing');
  });

  it('leaves the other op of the branch as it is', () => {
    const driven = transaction().call('a', FAILURE).abort().pass(500).call('a', FAILURE);
    const { forward } = driven.branch('a');
    expect(expedite(driven, 'a').branch('a').forward).toBe(forward);
  });
});

describe('a request to poll', () => {
  const poll = (driven: Driven, id = 'a') => driven.apply({ kind: 'pollRequested', branch: id });

  it('makes a pending action or compensation due', () => {
    expect(poll(transaction().call('a', PENDING)).due).toEqual(['a action']);
    expect(poll(transaction().call('a').abort().call('a', PENDING)).due).toEqual(['a compensate']);
  });

  it('repeats a call in flight at once if that is still pending, but not if it fails', () => {
    const after = (outcome: Outcome) => poll(transaction().send('a')).call('a', outcome).due;
    expect([after(PENDING), after(FAILURE)]).toEqual([['a action'], []]);
  });

  it('changes nothing about a retry, a poll that is due, an unknown branch or a finished transaction', () => {
    const asked = [
      poll(transaction().call('a', FAILURE)),
      poll(transaction().call('a', PENDING).pass(1_000)),
      poll(transaction(), 'ghost'),
      poll(transaction().abort()),
    ];
    expect(asked.map(({ answer }) => answer)).toEqual(['repeated', 'repeated', 'repeated', 'repeated']);
  });
});

it.each([FAILURE, PENDING])('tells a timer that is early from one for a call that was $kind', (outcome) => {
  const driven = transaction().call('a', outcome);
  const waitMs = driven.plan.wakeAtMs! - START_MS;
  expect([driven.wait(waitMs - 1).answer, driven.wait(1).answer]).toEqual(['ignored early_wake', 'done']);
});

it('backs off from failed polls, and quotes the last one when the op has been pending for too long', () => {
  const driven = transaction({}, { ...patient, pollIntervalMs: 100, maxPendingMs: 7_000 }).call('a', PENDING);
  const nextWait = (afterMs: number) => driven.wait(afterMs).call('a', FAILURE).plan.wakeAtMs! - driven.nowMs;
  expect([nextWait(100), nextWait(1_000), nextWait(2_000)]).toEqual([1_000, 2_000, 4_000]);
  expect(driven.branch('a').forward).toMatchObject({ attempts: 1, state: { failed: { count: 3, sinceMs: START_MS + 100 } } });
  const problem = { code: 'pending_too_long', message: expect.stringContaining('the last poll failed with http_500: broken') };
  expect(driven.wait(4_000).call('a', FAILURE).branch('a').forward.state).toMatchObject({ kind: 'parked', problem });
});
