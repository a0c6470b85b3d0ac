import type { Attention } from '../view/attention.js';
import type { BranchView, OpView } from '../view/branch.js';
import type { TransactionView } from '../view/transaction.js';
import type { TimelineCall } from './history.js';
import { summaryOf } from './present.js';

const beganMs = 1_000_000;
const decidedMs = beganMs + 40;

const op = (name: OpView['op'], outcome: OpView['outcome'], more: Partial<OpView> = {}): OpView => ({
  ...{ op: name, outcome, attempts: 1 },
  ...more,
});

const branch = (id: string, forward: OpView | null, end: OpView | null = null, more: Partial<BranchView> = {}): BranchView => ({
  ...{ id, contract: `${id}.work`, after: [], pivot: false, run: 'coordinator', forward, end, attention: 'none' },
  ...more,
});

const active: TransactionView = {
  ...{ gid: 'g', name: 'checkout', key: null, pattern: 'saga', driver: 'coordinator', policy: { name: 'standard', version: 1 } },
  ...{ status: 'active', version: 1, mixed: false, paused: false, createdAtMs: beganMs, deadlineAtMs: beganMs + 30_000 },
  ...{ finishedAtMs: null, decision: null, branches: [] },
};
const aborting: TransactionView = { ...active, status: 'aborting', decision: { kind: 'abort', atMs: decidedMs } };

const summed = (view: TransactionView, attention: readonly Attention[] = [], calls: readonly TimelineCall[] = []) =>
  summaryOf(view, beganMs + 1_000, attention, calls);

const problem = { code: 'http_500', message: 'disk full' };
const held = { branch: 'pay', kind: 'waiting', participant: 'pay', sinceMs: beganMs + 70 } as const;

describe('the summary of a transaction', () => {
  it('counts forward operations, and after the decision rollbacks that are needed', () => {
    const branches = [branch('stock', op('action', 'succeeded')), branch('pay', op('action', 'none')), branch('mail', null)];
    expect(summed({ ...active, branches })).toMatchObject({ done: 1, total: 3, remaining: ['pay', 'mail'] });
    const ends = [
      branch('stock', null, op('compensate', 'by_hand')),
      branch('pay', null, op('compensate', 'none')),
      branch('mail', null, op('compensate', 'skipped')),
    ];
    expect(summed({ ...aborting, branches: ends })).toMatchObject({ done: 1, total: 2, remaining: ['pay'], waits: [] });
  });

  it('lists first what needs an operator, and at most five waits', () => {
    const retried = ['a', 'b', 'c', 'd', 'e'].map((id) =>
      branch(id, null, op('cancel', 'waiting', { problem, nextAtMs: beganMs + 5_000 })),
    );
    const parked = branch('pay', null, op('cancel', 'unknown', { problem }), { attention: 'parked' });
    const attention = { branch: 'pay', kind: 'parked', code: 'attempts_exhausted', participant: 'pay', sinceMs: beganMs + 90 } as const;
    const failed = { branch: 'a', op: 'cancel', attempt: 1, startedAtMs: beganMs + 60, durationMs: 1, outcome: 'unknown' };
    const { waits, withoutAction } = summed({ ...aborting, branches: [...retried, parked] }, [attention], [failed]);
    expect(waits).toHaveLength(5);
    expect(waits.slice(0, 3)).toEqual([
      { branch: 'pay', participant: 'pay', kind: 'parked', ...problem, sinceMs: beganMs + 90, nextAtMs: null },
      { branch: 'a', participant: 'a', kind: 'retrying', ...problem, sinceMs: beganMs + 60, nextAtMs: beganMs + 5_000 },
      { branch: 'b', participant: 'b', kind: 'retrying', ...problem, sinceMs: decidedMs, nextAtMs: beganMs + 5_000 },
    ]);
    expect(withoutAction).toEqual({ message: 'It stays parked until an operator retries or resolves the operation.', atMs: null });
  });

  it('says that a transaction with a failed branch stays parked if another branch is', () => {
    const failed = branch('pay', null, op('cancel', 'failed', { problem }), { attention: 'failed' });
    const parked = branch('stock', null, op('cancel', 'unknown', { problem }), { attention: 'parked' });
    const mixed = { ...held, kind: 'mixed', code: 'x' } as const;
    const messageOf = (...branches: readonly BranchView[]) => summed({ ...aborting, branches }, [mixed]).withoutAction.message;
    expect(messageOf(failed, parked)).toBe('It stays parked until an operator retries or resolves the operation.');
    expect(messageOf(failed)).toBe('It continues by itself.');
  });

  it('says why a call is held back, and who lets it continue', () => {
    const view = { ...aborting, branches: [branch('pay', null, op('cancel', 'none'))] };
    expect(summed(view, [{ ...held, code: 'breaker_open' }])).toMatchObject({
      waits: [{ kind: 'waiting', code: 'breaker_open', message: 'The circuit breaker of pay is open.', sinceMs: beganMs + 70 }],
      withoutAction: { message: 'It continues when pay accepts the call.' },
    });
    expect(summed(view, [{ ...held, code: 'dispatch_paused' }]).withoutAction.message).toBe('It continues when an operator resumes pay.');
  });

  it('names the deadline while it can still abort', () => {
    const calling = [branch('pay', op('action', 'in_flight'))];
    const deadline = { message: 'Unless it is decided before its deadline, it aborts.', atMs: beganMs + 30_000 };
    expect(summed({ ...active, branches: calling })).toMatchObject({ waits: [{ kind: 'calling' }], withoutAction: deadline });
    const pivot = [branch('pay', op('action', 'waiting', { problem }), null, { pivot: true })];
    expect(summed({ ...active, branches: pivot }).withoutAction.message).toBe('It continues when pay accepts the call.');
  });

  it('names the initiator that has to decide, or the check-back that asks it', () => {
    const message: TransactionView = {
      ...active,
      pattern: 'message',
      driver: 'initiator',
      checkBack: { contract: 'order.placed', call: null },
    };
    expect(summed(message)).toMatchObject({
      waits: [{ kind: 'initiator', branch: null }],
      withoutAction: { message: 'Unless it is decided before its deadline, the coordinator asks the initiator whether it committed.' },
    });
    const call = op('check', 'waiting', { problem, nextAtMs: beganMs + 2_000 });
    expect(summed({ ...message, checkBack: { contract: 'order.placed', call } })).toMatchObject({
      waits: [{ kind: 'retrying', branch: null, participant: 'order' }],
      withoutAction: { message: 'It continues when order accepts the call.', atMs: beganMs + 2_000 },
    });
  });

  it('says when a saga as code continues that is asleep, unless its deadline comes first', () => {
    const call = op('next', 'none', { attempts: 0, nextAtMs: beganMs + 20_000 });
    const waitsFor = [{ kind: 'sleep', id: 'nap', untilMs: beganMs + 20_000 }] as const;
    const asleep: TransactionView = { ...active, code: { contract: 'order.checkout', call }, waitsFor };
    expect(summed(asleep)).toMatchObject({
      waits: [{ kind: 'delayed', code: 'asleep' }],
      withoutAction: { message: 'It continues when it wakes.', atMs: beganMs + 20_000 },
    });
    expect(summed({ ...asleep, deadlineAtMs: beganMs + 10_000 }).withoutAction.message).toMatch(/before its deadline, it aborts/);
    const parked = { ...active, code: { contract: 'order.checkout', call: op('next', 'unknown', { problem }) }, deadlineAtMs: null };
    expect(summed(parked)).toMatchObject({ waits: [{ kind: 'parked', branch: null, participant: 'order', ...problem }] });
  });

  it('says until when a message is delayed, and that a pause does not end by itself', () => {
    const delayed: TransactionView = {
      ...active,
      ...{ status: 'committing', pattern: 'message' },
      decision: { kind: 'commit', atMs: decidedMs, notBeforeMs: beganMs + 60_000 },
    };
    expect(summed(delayed).withoutAction).toEqual({ message: 'It is delivered when it is due.', atMs: beganMs + 60_000 });
    const paused = summed({ ...delayed, paused: true });
    expect(paused.waits.map(({ kind }) => kind)).toEqual(['paused', 'delayed']);
    expect(paused.withoutAction.message).toBe('It stays paused until an operator resumes it.');
  });

  it('waits for nothing after the end, unless a branch differs from the decision', () => {
    const ended: TransactionView = { ...aborting, status: 'aborted', finishedAtMs: decidedMs + 10 };
    expect(summed(ended)).toMatchObject({ waits: [], withoutAction: { message: 'Nothing remains to be done.' } });
    const branches = [branch('pay', null, op('cancel', 'failed', { problem }), { attention: 'failed' })];
    expect(summed({ ...ended, mixed: true, branches }, [{ ...held, kind: 'mixed', code: 'x' }])).toMatchObject({
      waits: [{ kind: 'mixed', ...problem }],
      withoutAction: { message: 'It stays mixed.' },
    });
  });
});
