/** When the actions of operators apply, and why they are refused. */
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
  STEP,
  saga,
  sagaWithoutJournal,
  standard,
  transaction,
} from '../../test/driven.js';
import { type Definition, hasOnlyRepeatedCalls, withUnchangedSince } from '../index.js';

const NEXT = `${FUNCTION} next`;
const FORCE = { force: true } as const;
const parking = { ...patient, deadlineMs: 60_000, forwardAttempts: 1, endAttempts: 1 };
const three = [branch('a'), branch('b', { after: ['a'] }), branch('c', { after: ['b'] })];

const retry = (driven: Driven, id: string | null = null, endsDelay = false) =>
  driven.apply({ kind: 'retryRequested', branch: id, endsDelay });
const delayed = () => message().submit(null, { delayMs: 5_000 });
const ofDtm = (pattern: Definition['pattern']) => {
  const branches = ['a', 'b'].map((id) => branch(id, { run: 'self' }));
  return transaction({ pattern, driver: 'initiator', branches, dialect: { type: pattern, protocol: 'http', headers: {} } }).submit([
    'a',
    'b',
  ]);
};

describe('resolving an op that is not parked', () => {
  it.each<[string, () => Driven, string]>([
    ['the first action', transaction, 'a action'],
    ['a retried action', () => transaction().call('a', FAILURE), 'a action'],
    ['a pending action', () => transaction().call('a').call('b', PENDING), 'b action'],
    ['the last compensation', () => transaction().call('a').send('b').abort(), 'b compensate'],
    [
      'an undo beside later steps',
      () =>
        saga()
          .request({ a: STEP })
          .call('a')
          .request({ b: STEP })
          .call('b')
          .request({ u: { undo: 'a' } }),
      'a compensate',
    ],
    ['the first confirmation of a dtm TCC', () => ofDtm('tcc'), 'b confirm'],
    ['the first commit of a dtm XA', () => ofDtm('xa'), 'a commit'],
    ['a check-back', () => message().abort(), `${FUNCTION} check`],
    ['a function that is due', saga, NEXT],
    ['a function after the pivot', () => saga().request({ ship: PIVOT }).call('ship'), NEXT],
    [
      'a function that has just woken up',
      () =>
        sagaWithoutJournal()
          .request({ nap: { sleepMs: 5 } })
          .pass(5),
      NEXT,
    ],
  ])('needs force for %s', (_what, start, call) => {
    expect(start().resolve(call, 'succeeded').answer).toContain('is not parked. If its service is permanently gone');
    expect(start().resolve(call, 'succeeded', FORCE).answer).toBe('done');
  });

  it.each<[string, () => Driven, string]>([
    ['an action that has succeeded', () => transaction().call('a'), 'a action'],
    ['an action whose turn has not come', transaction, 'b action'],
    [
      'an action with an unfinished predecessor',
      () => transaction({ branches: [branch('a'), branch('b'), branch('c', { after: ['a', 'b'] })] }).call('a'),
      'c action',
    ],
    ['an action after the abort', () => transaction().call('a', FAILURE).abort(), 'a action'],
    [
      "the initiator's own call",
      () => transaction({ pattern: 'tcc', driver: 'initiator', branches: [branch('a', { run: 'self' })] }),
      'a try',
    ],
    ['a compensation whose turn has not come', () => transaction().call('a').send('b').abort(), 'a compensate'],
    [
      'a compensation behind an indirect successor',
      () =>
        transaction({ branches: three.with(1, { ...three[1]!, compensate: 'none' }) })
          .call('a')
          .call('b')
          .send('c')
          .abort(),
      'a compensate',
    ],
    ['a delivery whose turn has not come', () => message({ branches: three }).submit(null).call('a'), 'c deliver'],
    ['the second confirmation of a dtm TCC', () => ofDtm('tcc'), 'a confirm'],
    ['the second commit of a dtm XA', () => ofDtm('xa'), 'b commit'],
    ['a function that waits for a step', () => saga().request({ a: STEP }), NEXT],
    ['a function that sleeps', () => sagaWithoutJournal().request({ nap: { sleepMs: 5 } }), NEXT],
  ])('is refused for %s even with force', (_what, start, call) => {
    expect(start().resolve(call, 'succeeded', FORCE).answer).toContain('is not parked. Only parked operations');
  });

  it('names an unknown branch or op', () => {
    expect(transaction().resolve('ghost action', 'failed').answer).toContain('has no branch "ghost"');
    expect(transaction().resolve('a confirm', 'failed').answer).toContain('No operation of branch "a" is parked');
    expect(transaction().resolve(NEXT, 'failed').answer).toContain(`No operation of branch "${FUNCTION}" is parked`);
  });

  it('cancels a delayed delivery without force, but only during the delay', () => {
    expect(delayed().resolve('a deliver', 'failed').tx.status).toBe('committed');
    const refused = [delayed().resolve('a deliver', 'succeeded'), delayed().pass(5_000).resolve('a deliver', 'failed')];
    expect(refused.map(({ answer }) => answer.split(':')[0])).toEqual(['refused not_parked', 'refused not_parked']);
  });
});

describe('resolving a parked op', () => {
  const parked = (entry: object) => saga({}, parking).request({ a: entry }).call('a', FAILURE);

  it('needs force for an inline step or a child, which is then compensated if it has failed', () => {
    expect(parked({ inline: true }).resolve('a run', 'failed').answer).toMatch(/^refused force_required: The inline step/);
    expect(parked({ child: 'shop.part' }).resolve('a action', 'failed').answer).toMatch(
      /^refused force_required: The step "a" is the child/,
    );
    expect(parked({ inline: true }).resolve('a run', 'failed', FORCE).due).toContain('a undo');
  });

  it('does not undo a failed step that has a barrier or no compensation', () => {
    expect(parked(STEP).resolve('a action', 'failed').branch('a').isUndone).toBeUndefined();
    expect(parked({ inline: true, compensate: 'none' }).resolve('a run', 'failed', FORCE).branch('a').isUndone).toBeUndefined();
  });

  it('cannot prepare an XA branch, but can give it up or commit it', () => {
    const xa = () => transaction({ pattern: 'xa', branches: [branch('a')] }, parking);
    expect(xa().call('a', FAILURE).resolve('a prepare', 'succeeded').answer).toMatch(/^refused holds_locks/);
    expect(xa().call('a', FAILURE).resolve('a prepare', 'failed').tx.status).toBe('aborting');
    expect(xa().call('a').call('a', FAILURE).resolve('a commit', 'succeeded').tx.status).toBe('committed');
  });

  it('compensates a step that was resolved as succeeded without ever being called', () => {
    expect(transaction().resolve('a action', 'succeeded', FORCE).abort().due).toEqual(['a compensate']);
  });

  it('decides a message as the operator answers its check-back', () => {
    const answered = (outcome: 'succeeded' | 'failed') =>
      message({}, parking).abort().call(FUNCTION, FAILURE).resolve(`${FUNCTION} check`, outcome);
    expect([answered('succeeded').tx.status, answered('failed').tx.status]).toEqual(['committing', 'aborted']);
  });

  it('ends a function with a result or an abort, unless its steps are running or its pivot has succeeded', () => {
    const stuck = (start = saga({}, parking)) => start.functionEnds(FAILURE);
    expect(stuck().resolve(NEXT, 'succeeded', { result: '7' }).tx).toMatchObject({
      status: 'committed',
      next: { state: { by: 'hand', result: '7' } },
    });
    expect(stuck().resolve(NEXT, 'failed').tx.decision?.reason).toMatchObject({ branch: FUNCTION, code: 'resolved_by_hand' });
    expect(stuck(saga({}, parking).request({ a: STEP, b: STEP }).call('a')).resolve(NEXT, 'succeeded').answer).toContain(
      'while its steps are running',
    );
    expect(stuck(saga({}, parking).request({ ship: PIVOT }).call('ship')).resolve(NEXT, 'failed').answer).toMatch(
      /^refused already_committing/,
    );
    expect(stuck(sagaWithoutJournal(parking).request({ a: STEP }).call('a')).resolve(NEXT, 'succeeded').tx.status).toBe('committed');
  });
});

describe('a retry', () => {
  it('renews only the branch that it names, or else all waiting ops', () => {
    const failing = () =>
      saga().request({ a: STEP, b: STEP, c: STEP }).call('a', FAILURE).call('b', FAILURE).call('c').functionEnds(FAILURE);
    expect([retry(failing(), 'b').due, retry(failing(), FUNCTION).due]).toEqual([['b action'], [NEXT]]);
    expect(retry(failing()).due.sort()).toEqual([NEXT, 'a action', 'b action']);
  });

  it('renews the compensation, and not the failed action, after an abort', () => {
    expect(retry(transaction().call('a', FAILURE).abort()).answer).toMatch(/^refused not_parked: g has no parked or waiting operation\.$/);
    expect(retry(transaction().call('a').abort().call('a', FAILURE)).due).toEqual(['a compensate']);
  });

  it('starts the check-back of an undecided message', () => {
    expect(retry(message()).due).toEqual([`${FUNCTION} check`]);
  });

  it('says why there is nothing to retry', () => {
    expect(retry(transaction(), 'ghost').answer).toContain('has no branch "ghost"');
    expect(retry(message(), 'a').answer).toMatch(/"a" has no parked or waiting operation\.$/);
    expect(retry(saga().request({ nap: { sleepMs: 5 } })).answer).toContain('The saga is sleeping');
    for (const refused of [retry(delayed()), retry(delayed(), 'a', true)]) expect(refused.answer).toContain('The message is delayed');
  });

  it('fails a step whose timeout has passed unnoticed, instead of calling it again', () => {
    const driven = saga()
      .request({ a: { ...STEP, timeoutMs: 500 } })
      .call('a', FAILURE);
    expect(retry(driven.pass(500)).history.steps.a).toMatchObject({ refused: { code: 'timed_out' } });
  });
});

describe('a pause', () => {
  const pause = (driven: Driven, via?: string) => driven.apply({ kind: 'paused', by: 'ada', via }).answer;
  const resume = (driven: Driven, via?: string) => driven.apply({ kind: 'resumed', by: 'ada', via }).answer;

  it("of a saga's own outlasts that of its parent", () => {
    const driven = saga();
    expect([resume(driven, 'p'), pause(driven, 'p'), pause(driven, 'p'), pause(driven), pause(driven), resume(driven, 'p')]).toEqual([
      ...['repeated', 'done', 'repeated'],
      ...['done', 'repeated', 'repeated'],
    ]);
    expect([resume(driven), resume(driven), pause(driven, 'p'), resume(driven, 'p')]).toEqual(['done', 'repeated', 'done', 'done']);
  });

  it('means nothing to a finished transaction', () => {
    const finished = transaction().abort();
    expect([pause(finished), resume(finished)]).toEqual(['ignored already_final', 'ignored already_final']);
  });
});

it('settles a mixed transaction once, and keeps its other ops', () => {
  const settle = (driven: Driven) => driven.apply({ kind: 'settledByHand' }).answer.split(':')[0];
  const driven = transaction({ branches: three }).call('a').call('b').call('c', REJECTION).call('c');
  expect([settle(driven), settle(driven.resolve('b compensate', 'failed', FORCE)), settle(driven)]).toEqual([
    'refused not_mixed',
    'done',
    'repeated',
  ]);
  expect(settle(driven.resolve('a compensate', 'failed', FORCE))).toBe('done');
  expect(driven.tx.branches.map(({ end }) => 'settled' in end.state)).toEqual([true, true, false]);
});

it('changes the policy if its name or its version differs, and it fits the pattern', () => {
  const change = (driven: Driven, more: object) =>
    driven.apply({ kind: 'policyChanged', policy: { ...standard, ...more } }).answer.split(':')[0];
  expect([{}, { version: 2 }, { name: 'other' }].map((more) => change(transaction(), more))).toEqual(['repeated', 'done', 'done']);
  expect(change(transaction({ pattern: 'tcc' }), { version: 2, deadlineMs: null })).toBe('refused policy_unfit');
  expect(change(transaction().abort(), { version: 2 })).toBe('refused already_final');
});

it('edits only the payload of a known step that was never called', () => {
  const edit = (driven: Driven, id: string, payload = '{"n":2}') =>
    driven.apply({ kind: 'payloadEdited', branch: id, payload }).answer.split(':')[0];
  const driven = saga()
    .request({ a: STEP, b: STEP, card: { inline: true } })
    .send('a');
  const answers = [edit(driven, 'ghost'), edit(driven, 'card'), edit(driven, 'a'), edit(driven, 'a', '{}'), edit(driven, 'b')];
  expect(answers).toEqual(['refused unknown_branch', 'refused unknown_branch', 'refused already_sent', 'repeated', 'done']);
  expect([driven.branch('b').definition.payload, edit(driven.abort(), 'b')]).toEqual(['{"n":2}', 'refused already_decided']);
});

describe('the versions that an operator may take for the current one', () => {
  const compensating = () => transaction().call('a').abort();

  it.each<[string, () => Driven, (driven: Driven) => Driven, boolean]>([
    ['a failed action', transaction, (driven) => driven.call('a', FAILURE), true],
    ['a poll of a compensation', compensating, (driven) => driven.call('a', PENDING), true],
    ['a failed call of the function', saga, (driven) => driven.functionEnds(FAILURE), true],
    ['a successful action', transaction, (driven) => driven.call('a'), false],
    ['a successful compensation', () => transaction().call('a').call('b', REJECTION), (driven) => driven.call('b'), false],
    ['a pause', transaction, (driven) => driven.apply({ kind: 'paused', by: 'ada' }), false],
    ['the end of a sleep', () => saga().request({ nap: { sleepMs: 5 } }), (driven) => driven.wait(5), false],
  ])('reach back only across retries and polls: %s', (_what, start, change, isSame) => {
    const driven = start();
    expect(hasOnlyRepeatedCalls(driven.tx, change(driven).tx)).toBe(isSame);
  });

  it('reach back to the last real change while calls are repeated', () => {
    const driven = transaction({ branches: [branch('a'), branch('b')] });
    let [stored, version] = [driven.tx, 1];
    const write = () => {
      driven.tx = withUnchangedSince(driven.tx, stored, version);
      [stored, version] = [driven.tx, version + 1];
      return stored.unchangedSince;
    };
    const changes = [
      () => driven.call('a', FAILURE),
      () => driven.wait(1_000).call('a', PENDING),
      () => driven.call('b'),
      () => driven.wait(1_000).call('a'),
    ];
    expect(changes.map((change) => change() && write())).toEqual([1, 1, 4, null]);
    expect(withUnchangedSince(saga().functionEnds(FAILURE).tx, null, 0).unchangedSince).toBeNull();
  });
});
