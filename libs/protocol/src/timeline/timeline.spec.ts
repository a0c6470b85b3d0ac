import { shippedPolicies } from '../index.js';
import { missedDeadline } from '../model/outcome.js';
import type { BranchView, OpView } from '../view/branch.js';
import type { TransactionView } from '../view/transaction.js';
import { headlineOf } from './headline.js';
import { momentInWords, momentsOf, type TimelineCall } from './history.js';
import { durationInWords, timeInWords } from './times.js';

/** 2026-11-22 02:13:33 UTC. */
const begunAtMs = 1_795_313_613_000;

const op = (name: OpView['op'], outcome: OpView['outcome'], more: Partial<OpView> = {}): OpView => ({
  op: name,
  outcome,
  attempts: 1,
  ...more,
});

function branch(contract: string, forward: OpView, end: OpView | null, attention: BranchView['attention'] = 'none'): BranchView {
  return { id: contract, contract, after: [], pivot: false, run: 'coordinator', forward, end, attention };
}

const cancelling: TransactionView = {
  gid: 'g',
  name: 'checkout',
  key: null,
  pattern: 'tcc',
  driver: 'coordinator',
  policy: { name: 'standard', version: 1 },
  status: 'aborting',
  version: 4,
  mixed: false,
  paused: false,
  createdAtMs: begunAtMs,
  deadlineAtMs: begunAtMs + 30_000,
  finishedAtMs: null,
  decision: { kind: 'abort', atMs: begunAtMs + 30_000, reason: missedDeadline({ ...shippedPolicies[0]!, deadlineMs: 30_000 }) },
  branches: [
    branch('inventory.reserve', op('try', 'succeeded'), op('cancel', 'succeeded')),
    branch('shipping.book', op('try', 'unknown'), op('cancel', 'by_hand')),
    branch(
      'payment.freeze',
      op('try', 'succeeded'),
      op('cancel', 'waiting', { attempts: 7, nextAtMs: begunAtMs + 102_000, problem: { code: 'connect_failed', message: 'refused' } }),
      'retrying',
    ),
  ],
};

const failed: TimelineCall = {
  branch: 'payment.freeze',
  op: 'cancel',
  attempt: 7,
  startedAtMs: begunAtMs + 31_000,
  durationMs: 3,
  outcome: 'unknown',
  code: 'connect_failed',
  message: 'refused',
};

describe('a transaction in one line', () => {
  it('names the decision with its time and reason, the progress, and the pending retry', () => {
    expect(headlineOf(cancelling, begunAtMs + 30_000)).toBe(
      'ABORT decided 02:14:03 (deadline of 30 s exceeded); 2 of 3 undone; waiting for payment.cancel, attempt 7 failed (connect_failed: refused), retry in 72 s',
    );
  });

  it('names the code of a requested abort, which scripts look for', () => {
    const reason = { code: 'aborted_by_request', message: 'changed my mind' };
    const requested: TransactionView = { ...cancelling, decision: { kind: 'abort', atMs: begunAtMs, reason } };
    expect(headlineOf(requested, begunAtMs)).toContain('(requested: aborted_by_request: changed my mind)');
  });

  it('names parked operations first, and the branch if a participant has several', () => {
    const [, , waiting] = cancelling.branches as [BranchView, BranchView, BranchView];
    const problem = { code: 'attempts_exhausted', message: 'gave up after attempt 3' };
    const parked = { ...branch('payment.fee', op('try', 'succeeded'), op('cancel', 'unknown', { problem }), 'parked'), id: 'fee' };
    expect(headlineOf({ ...cancelling, paused: true, branches: [waiting, parked] }, begunAtMs)).toBe(
      'ABORT decided 02:14:03 (deadline of 30 s exceeded); 0 of 2 undone; payment.cancel of fee is PARKED (attempts_exhausted: gave up after attempt 3); ' +
        'waiting for payment.cancel of payment.freeze, attempt 7 failed (connect_failed: refused), retry in 102 s; PAUSED by an operator',
    );
  });

  it('describes an undecided transaction, and one that waits for the initiator', () => {
    const active = { ...cancelling, status: 'active', decision: null } as const;
    const running = { ...active, branches: [branch('a.b', op('try', 'in_flight', { attempts: 2 }), null)] };
    expect(headlineOf(running, begunAtMs)).toBe(
      'undecided, started 02:13:33, deadline 02:14:03; 0 of 1 done; waiting for a.try, attempt 2 in progress',
    );
    expect(headlineOf({ ...active, driver: 'initiator', deadlineAtMs: null, branches: [] }, begunAtMs)).toBe(
      'undecided, started 02:13:33, no deadline; no branches yet; waiting for the initiator',
    );
  });

  it('names the next operation before its first call', () => {
    const first = branch('a.b', op('action', 'succeeded'), null);
    const next = { ...branch('pay.c', op('action', 'none', { attempts: 0 }), null), after: ['a.b'] };
    const last = { ...branch('d.e', op('action', 'none', { attempts: 0 }), null), after: ['pay.c'] };
    const held = { ...cancelling, status: 'active', decision: null, branches: [first, next, last] } as const;
    expect(headlineOf(held, begunAtMs)).toBe('undecided, started 02:13:33, deadline 02:14:03; 1 of 3 done; waiting for pay.action');
  });

  it('names the reason why a call is held back', () => {
    const [, , waiting] = cancelling.branches as [BranchView, BranchView, BranchView];
    const held = { branch: 'payment.freeze', kind: 'waiting', participant: 'payment', sinceMs: begunAtMs + 60_000 } as const;
    const tried = { ...cancelling, branches: [waiting] };
    expect(headlineOf(tried, begunAtMs + 200_000, [{ ...held, code: 'breaker_open' }])).toBe(
      'ABORT decided 02:14:03 (deadline of 30 s exceeded); 0 of 1 undone; ' +
        'waiting for payment.cancel, attempt 7 failed (connect_failed: refused): circuit breaker of payment open since 02:14:33',
    );
    const unsent = { ...cancelling, branches: [branch('payment.freeze', op('try', 'succeeded'), op('cancel', 'none', { attempts: 0 }))] };
    expect(headlineOf(unsent, begunAtMs, [{ ...held, code: 'dispatch_paused' }])).toMatch(
      /waiting for payment.cancel, not sent yet: payment paused by an operator since 02:14:33$/,
    );
  });

  it('names the end, and whether it was mixed', () => {
    const ended = { ...cancelling, status: 'aborted', finishedAtMs: begunAtMs + 86_400_000, mixed: true } as const;
    expect(headlineOf(ended, begunAtMs)).toBe(
      'ABORT decided 02:14:03 (deadline of 30 s exceeded); ABORTED 2026-11-23 02:13:33; 2 of 3 undone; ended MIXED: a branch does not match the decision',
    );
  });

  it.each(['deadline', 'attempts_exhausted'])('shows who gave %s as a reason of its own', (code) => {
    const branches = [branch('payment.freeze', op('try', 'rejected'), null)];
    const headline = (by: object) =>
      headlineOf(
        { ...cancelling, branches, decision: { kind: 'abort', atMs: null, reason: { code, message: 'too late', ...by } } },
        begunAtMs,
      );
    expect(headline({ branch: 'payment.freeze' })).toContain(`ABORT decided (payment.freeze rejected: ${code}: too late)`);
    expect(headline({})).toContain(`ABORT decided (requested: ${code}: too late)`);
  });

  it('says which branch used up its attempts', () => {
    const branches = [branch('payment.freeze', op('try', 'unknown'), null)];
    const reason = { branch: 'payment.freeze', code: 'attempts_exhausted', message: 'payment.freeze failed after 3 attempts' };
    const view = { ...cancelling, branches, decision: { kind: 'abort', atMs: null, reason } } as const;
    expect(headlineOf(view, begunAtMs)).toContain('ABORT decided (payment.freeze failed after 3 attempts)');
  });

  it('does not claim that there was nothing to undo after retention has deleted the branches', () => {
    const ended = { ...cancelling, status: 'aborted', finishedAtMs: begunAtMs + 60_000, branches: [] } as const;
    expect(headlineOf(ended, begunAtMs)).toBe('ABORT decided 02:14:03 (deadline of 30 s exceeded); ABORTED 02:14:33');
  });
});

describe('an action of an operator', () => {
  const wordsOf = (more: object) => {
    const operatorAction = {
      atMs: begunAtMs,
      principal: 'ada',
      action: 'resolve',
      reason: 'confirmed by the bank',
      outcome: 'done',
      ...more,
    };
    return momentInWords(cancelling, { atMs: begunAtMs, known: 'time', kind: 'action', operatorAction });
  };

  it('is described with its target and its approver', () => {
    const settled = { branch: 'freeze', op: 'cancel', as: 'succeeded', forced: true, approvedBy: 'ben' } as const;
    expect(wordsOf(settled)).toBe('ada: resolve freeze cancel as succeeded, forced, approved by ben (reason: confirmed by the bank)');
    expect(wordsOf({ action: 'change-policy', reason: '', policy: { name: 'patient', version: 1 } })).toBe(
      'ada: change-policy to patient v1',
    );
    expect(wordsOf({ action: 'retry', outcome: 'refused: not_parked' })).toBe(
      'ada: retry, refused: not_parked (reason: confirmed by the bank)',
    );
  });
});

describe('the history of a transaction', () => {
  it('does not claim that the transaction was accepted with its later policy', () => {
    const operatorAction = { atMs: begunAtMs + 1, principal: 'ada', action: 'change-policy', reason: '', outcome: 'done' };
    const first = (outcome: string) => momentInWords(cancelling, momentsOf(cancelling, [], [{ ...operatorAction, outcome }])[0]!);
    expect([first('refused: policy_unfit'), first('done')]).toEqual([
      'accepted (deadline 30 s, policy standard v1)',
      'accepted (policy changed later)',
    ]);
  });

  it('lists failed calls, successful calls and operator actions in order', () => {
    const operatorAction = { atMs: begunAtMs + 40_000, principal: 'ada', action: 'retry', reason: 'it is back', outcome: 'done' };
    const moments = momentsOf(cancelling, [failed], [operatorAction]);
    expect(
      moments.map((moment) => `${moment.known === 'time' ? moment.atMs - begunAtMs : '-'} ${momentInWords(cancelling, moment)}`),
    ).toEqual([
      '0 accepted (deadline 30 s, policy standard v1)',
      '- inventory.reserve try succeeded',
      '- shipping.book try unknown',
      '- payment.freeze try succeeded',
      '30000 decided: abort (deadline of 30 s exceeded)',
      '- inventory.reserve cancel succeeded',
      '- shipping.book cancel by_hand',
      '31000 payment.freeze cancel attempt 7 unknown in 3 ms (connect_failed: refused)',
      '40000 ada: retry (reason: it is back)',
    ]);
  });

  it('lists steps that were undone in the same millisecond in reverse order', () => {
    const times = { times: { startedAtMs: begunAtMs + 30_001, durationMs: 0 } };
    const [first, second] = ['inventory.deduct', 'payment.charge'].map((contract) =>
      branch(contract, op('action', 'succeeded'), op('compensate', 'succeeded', times)),
    ) as [BranchView, BranchView];
    const saga: TransactionView = { ...cancelling, pattern: 'saga', branches: [first, { ...second, after: [first.id] }] };
    expect(momentsOf(saga, [], []).flatMap((moment) => (moment.kind === 'call' ? `${moment.call.branch} ${moment.call.op}` : []))).toEqual([
      'inventory.deduct action',
      'payment.charge action',
      'payment.charge compensate',
      'inventory.deduct compensate',
    ]);
  });

  it('contains the times of successful calls', () => {
    const times = (startedMs: number, durationMs: number) => ({ times: { startedAtMs: begunAtMs + startedMs, durationMs } });
    const branches = [branch('hotel.room', op('try', 'succeeded', times(2, 40)), op('confirm', 'succeeded', times(60, 2_000)))];
    const decision = { kind: 'commit', atMs: begunAtMs + 50 } as const;
    const committed = { ...cancelling, status: 'committed', decision, finishedAtMs: begunAtMs + 2_070, branches } as const;
    const told = (view: TransactionView) =>
      momentsOf(view, [], []).map((moment) => `${moment.known} ${moment.atMs - begunAtMs} ${momentInWords(view, moment)}`);
    expect(told(committed).slice(1)).toEqual([
      'time 2 hotel.room try succeeded in 40 ms',
      'time 50 decided: commit',
      'time 60 hotel.room confirm succeeded in 2000 ms',
      'time 2070 committed',
    ]);
    const quick = {
      ...committed,
      finishedAtMs: begunAtMs + 70,
      branches: [branch('hotel.room', op('try', 'succeeded'), op('confirm', 'succeeded'))],
    };
    expect(told(quick).slice(1, 4)).toEqual([
      'time 0 hotel.room try succeeded',
      'time 50 decided: commit',
      'time 50 hotel.room confirm succeeded',
    ]);
    const at = (startedMs: number) => ({ times: { startedAtMs: begunAtMs + startedMs, durationMs: null } });
    const delayed = {
      ...committed,
      decision: { kind: 'commit', atMs: begunAtMs + 60_150 },
      finishedAtMs: begunAtMs + 60_200,
      branches: [branch('hotel.room', op('try', 'succeeded', at(60_150)), op('confirm', 'succeeded', at(60_200)))],
    } as const;
    expect(told(delayed).slice(1, 4)).toEqual([
      'time 60150 hotel.room try succeeded',
      'time 60150 decided: commit',
      'time 60200 hotel.room confirm succeeded',
    ]);
  });

  it('lists a decision without a time after the calls that led to it', () => {
    const late = { ...failed, op: 'try' };
    const branches = [branch('payment.freeze', op('try', 'succeeded', { attempts: 8 }), op('confirm', 'succeeded'))];
    const confirming = { ...cancelling, status: 'committing', decision: { kind: 'commit', atMs: null }, branches } as const;
    expect(headlineOf(confirming, begunAtMs)).toBe('COMMIT decided; 1 of 1 confirmed');
    const moments = momentsOf(confirming, [late], []).map((moment) => `${moment.known} ${momentInWords(confirming, moment)}`);
    expect(moments.slice(1)).toEqual([
      'time payment.freeze try attempt 7 unknown in 3 ms (connect_failed: refused)',
      'order payment.freeze try succeeded',
      'order decided: commit',
      'order payment.freeze confirm succeeded',
    ]);
  });

  it('includes a success after failed attempts', () => {
    const done = { ...cancelling, branches: [branch('payment.freeze', op('try', 'rejected'), op('cancel', 'succeeded', { attempts: 8 }))] };
    const calls = momentsOf(done, [failed], []).filter(({ kind }) => kind === 'call');
    expect(calls.map((moment) => momentInWords(done, moment))).toEqual([
      'payment.freeze try rejected',
      'payment.freeze cancel attempt 7 unknown in 3 ms (connect_failed: refused)',
      'payment.freeze cancel succeeded (nothing to undo)',
    ]);
  });
});

describe('times in words', () => {
  it('include the day only if it differs', () => {
    expect(timeInWords(begunAtMs, begunAtMs)).toBe('02:13:33');
    for (const text of ['2000-02-29', '2026-12-31', '2024-03-01', '1999-01-01']) {
      expect(timeInWords(Date.parse(`${text}T23:59:59Z`), begunAtMs)).toBe(`${text} 23:59:59`);
    }
  });

  it('use the most precise unit for durations', () => {
    expect([0, 999, 1_000, 119_499, 120_000, 7_200_000, 172_800_000].map(durationInWords)).toEqual([
      '0 ms',
      '999 ms',
      '1 s',
      '119 s',
      '2 min',
      '2 h',
      '2 d',
    ]);
  });
});

describe('the timeline of other patterns', () => {
  const times = (startedAtMs: number, durationMs: number) => ({ times: { startedAtMs: begunAtMs + startedAtMs, durationMs } });
  const linesOf = (view: TransactionView) => momentsOf(view, [], []).map((moment) => momentInWords(view, moment));

  it('says how long an XA branch held its row locks', () => {
    const debit = branch('bank.debit', op('prepare', 'succeeded', times(2, 10)), op('commit', 'succeeded', times(50, 3)));
    const decision = { kind: 'commit', atMs: begunAtMs + 40 } as const;
    expect(linesOf({ ...cancelling, pattern: 'xa', decision, branches: [debit] })).toEqual([
      'accepted (deadline 30 s, policy standard v1)',
      'bank.debit prepare succeeded in 10 ms: rows locked',
      'decided: commit',
      'bank.debit commit succeeded in 3 ms: rows were locked for 41 ms',
    ]);
  });

  it('says what the initiator of a message answered', () => {
    const checkBack = { contract: 'order.placed', call: op('check', 'succeeded') };
    const decision = { kind: 'commit', atMs: begunAtMs + 40 } as const;
    const message: TransactionView = { ...cancelling, pattern: 'message', driver: 'initiator', decision, checkBack, branches: [] };
    expect(linesOf(message)).toContain('asked order.placed whether it committed: yes');
    const waiting = { ...checkBack, call: op('check', 'waiting', { nextAtMs: begunAtMs + 2_000 }) };
    expect(headlineOf({ ...message, status: 'active', decision: null, checkBack: waiting }, begunAtMs)).toMatch(
      /; asking order\.placed whether it committed, again in 2 s$/,
    );
  });

  it('tells what the function of a saga as code has named, and that it has returned', () => {
    const at = (ms: number) => ({ times: { startedAtMs: begunAtMs + ms, durationMs: 5 } });
    const refused = op('action', 'rejected', { problem: { code: 'NO_FUNDS', message: 'empty' } });
    const view: TransactionView = {
      ...cancelling,
      ...{ pattern: 'saga', status: 'committed', finishedAtMs: begunAtMs + 3_000, decision: { kind: 'commit', atMs: begunAtMs + 3_000 } },
      code: { contract: 'order.checkout', call: op('next', 'succeeded') },
      branches: [
        branch('inventory.deduct', op('action', 'succeeded', at(1_000)), null),
        branch('points.grant', op('action', 'succeeded', at(1_000)), null),
        { ...branch('payment.charge', refused, null), after: ['inventory.deduct', 'points.grant'] },
        { ...branch('credit.charge', op('action', 'succeeded', at(2_500)), null), after: ['inventory.deduct', 'points.grant'] },
      ],
    };
    const call = { branch: 'payment.charge', op: 'action', attempt: 1, startedAtMs: begunAtMs + 2_000, durationMs: 4 };
    const lost = { branch: '_initiator', op: 'next', attempt: 2, startedAtMs: begunAtMs + 1_500, durationMs: 2 };
    const calls = [
      { ...lost, outcome: 'unknown', code: 'http_500', message: 'oops' },
      { ...call, outcome: 'rejected', code: 'NO_FUNDS', message: 'empty' },
    ];
    expect(momentsOf(view, calls, []).map((moment) => momentInWords(view, moment))).toEqual([
      'accepted (deadline 30 s, policy standard v1)',
      'order.checkout requested inventory.deduct, points.grant',
      'inventory.deduct action succeeded in 5 ms',
      'points.grant action succeeded in 5 ms',
      'order.checkout failed (http_500: oops)',
      'order.checkout requested payment.charge',
      'payment.charge action attempt 1 rejected in 4 ms (NO_FUNDS: empty); passed to the saga function',
      'order.checkout requested credit.charge',
      'credit.charge action succeeded in 5 ms',
      'order.checkout has returned',
      'decided: commit',
      'committed',
    ]);
  });

  it('says until when a saga as code sleeps, and when its function is parked', () => {
    const saga = (outcome: OpView['outcome'], more: Partial<OpView> = {}): TransactionView => ({
      ...{ ...cancelling, pattern: 'saga', status: 'active', decision: null, deadlineAtMs: null },
      branches: [branch('inventory.deduct', op('action', 'succeeded'), null)],
      code: { contract: 'order.checkout', call: op('next', outcome, more) },
    });
    const waitsFor = [{ kind: 'sleep', id: 'nap', untilMs: begunAtMs + 900_000 }] as const;
    expect(headlineOf({ ...saga('none', { attempts: 0 }), waitsFor }, begunAtMs)).toMatch(/1 of 1 done; asleep until 02:28:33 in "nap"$/);
    expect(headlineOf(saga('in_flight'), begunAtMs)).toMatch(/; asking order\.checkout for its next steps$/);
    const problem = { code: 'contract_broken', message: 'SOLD_OUT' };
    expect(headlineOf(saga('unknown', { problem }), begunAtMs)).toMatch(/; order\.checkout is PARKED \(contract_broken: SOLD_OUT\)$/);
  });

  it('says until when a message is delayed', () => {
    const decision = { kind: 'commit', atMs: begunAtMs, notBeforeMs: begunAtMs + 900_000 } as const;
    expect(headlineOf({ ...cancelling, pattern: 'message', status: 'committing', decision, branches: [] }, begunAtMs)).toMatch(
      /; delayed until 02:28:33$/,
    );
  });
});
