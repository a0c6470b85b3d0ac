/** What the outbox sends to the coordinator about signals and locks, and how it reads the responses. */
import { aSignal, aStart, BY_KEY, SENT } from '../../../test/support/outbox-messages.js';
import type { CoordinatorAnswer, CoordinatorLink } from '../../core/coordinator/link.js';
import { LockQuestions } from './lock-questions.js';
import { declaredLimitsIn, lockAnswer, lockNameIn } from './start-message.js';
import { beginTransaction } from './transaction-relay.js';

type Read = (answer: CoordinatorAnswer) => unknown;

function answering(status: number, body: object | null) {
  const requests: object[] = [];
  const send = async (path: string, text: string, _timeoutMs: number, read: Read, headers: object) => {
    requests.push({ path, body: JSON.parse(text), headers });
    return read({ status, body });
  };
  const get = jest.fn(async (_path: string, _timeoutMs: number, read: Read) => read({ status, body }));
  const link = { send, get } as unknown as CoordinatorLink;
  return {
    requests,
    get,
    questions: new LockQuestions(link),
    deliver: (message = aStart(1), nowMs = 0) => beginTransaction(link, message, nowMs),
  };
}

describe('a signal', () => {
  it.each([
    ['gid', aSignal(1), '/v1/transactions/g1/signals', {}],
    ['key', aSignal(1, BY_KEY), '/v1/signals', { target: BY_KEY }],
    ['earlier recipient', aSignal(1, BY_KEY, 'add', 'g7'), '/v1/transactions/g7/signals', {}],
  ])('goes to its %s, and names the saga that has accepted it', async (_, signal, path, target) => {
    const { deliver, requests } = answering(200, { gid: 'g7' });
    expect(await deliver(signal)).toEqual({ kind: 'sent', recipient: 'g7' });
    expect(requests).toEqual([{ path, body: { name: 'add', payload: {}, ...target }, headers: {} }]);
  });

  it.each([
    [200, { gid: 'g1', duplicate: true, status: 'committed' }, 'sent', true],
    [200, { gid: 'g1', duplicate: true, status: 'active' }, 'sent', undefined],
    [409, { code: 'signal_refused' }, 'failed', true],
    [409, { code: 'content_differs' }, 'failed', true],
    [409, { code: 'key_ambiguous' }, 'failed', undefined],
    [403, { code: 'forbidden' }, 'held', undefined],
  ])('may be misdirected only if its key has led to an ended saga (%d %j)', async (status, body, kind, mayBeMisdirected) => {
    const { deliver } = answering(status, body);
    const byGid = await deliver(aSignal(1));
    expect(byGid.kind).toBe(kind);
    expect(byGid.mayBeMisdirected).toBeUndefined();
    expect(await deliver(aSignal(1, BY_KEY))).toEqual({ ...byGid, mayBeMisdirected });
  });

  it('waits an hour for its saga, which begins again with a resend', async () => {
    const { deliver } = answering(404, { code: 'not_found' });
    expect(await deliver(aSignal(1), 3_600_000)).toMatchObject({ kind: 'failed' });
    expect(await deliver({ ...aSignal(1), resentAtMs: 1 }, 3_600_000)).toMatchObject({ kind: 'early' });
  });

  it.each([
    ['g7', 'not_found'],
    [`next-${'0'.repeat(32)}`, 'signal_refused'],
  ])('that %s had accepted goes to no other saga after %s', async (recipient, code) => {
    const { deliver, requests } = answering(404, { code, gid: 'other' });
    expect(await deliver(aSignal(1, BY_KEY, 'add', recipient))).not.toHaveProperty('recipient');
    expect(requests).toHaveLength(1);
  });
});

describe('a start', () => {
  it('carries its trace', async () => {
    const { deliver, requests } = answering(202, { gid: 'g1' });
    await deliver(aStart(1, { trace: 't' }));
    expect(requests).toEqual([{ path: '/v1/transactions', body: {}, headers: { traceparent: 't' } }]);
  });

  it.each([
    ['{\t\n}', []],
    ['{}\t', ['policy']],
    ['{}\n', ['deadlineMs']],
  ])('that is stored as %j has declared %j', (payload, limits) => {
    expect(declaredLimitsIn(aStart(1, { payload }))).toEqual(limits);
  });

  it.each([
    [null, null],
    [{ name: 7 }, null],
    [{ name: 'seat' }, 'seat'],
  ])('with the lock %j queues for %j', (lock, name) => {
    expect(lockNameIn({ lock })).toBe(name);
  });

  it.each([
    [200, {}, 'away'],
    [200, null, 'away'],
    [199, { gid: 'g1' }, 'away'],
    [300, { gid: 'g1' }, 'away'],
    [400, { code: 'overloaded' }, 'held'],
    [409, { code: 'gid_conflict', lock: { state: 'waiting' } }, 'failed'],
  ])('is not accepted by %d %j', async (status, body, kind) => {
    expect(await answering(status, body).deliver()).toMatchObject({ kind });
  });

  it.each([
    [true, 5_000],
    [false, 60_000],
  ])('is not reported as a repeat (resumed: %s, clocks differ by %d ms)', async (resumed, createdAtMs) => {
    const { deliver } = answering(200, { gid: 'g1', resumed, createdAt: new Date(0).toISOString() });
    expect(await deliver(aStart(1, { createdAtMs }))).toEqual(SENT);
  });

  it.each([
    [{ state: 'held' }, 'active', { answer: lockAnswer.held, isFinal: false }],
    [{ state: 'released' }, 'committed', { answer: lockAnswer.held, isFinal: true }],
    [{ state: 'missed' }, 'aborted', { answer: lockAnswer.missed }],
    [{ state: 'waiting', holder: 'g0' }, 'active', { answer: lockAnswer.waiting }],
    [{ state: 'waiting' }, 'active', { kind: 'early' }],
  ])('notes that its lock is %j', async (lock, status, expected) => {
    expect(await answering(202, { gid: 'g1', status, lock }).deliver()).toMatchObject({ ...SENT, ...expected });
  });
});

describe('before a resend, the outbox', () => {
  it.each([
    [200, { status: 'active' }, 'unfinished'],
    [200, { status: 'aborted' }, 'final'],
    [404, { code: 'not_found' }, 'absent'],
  ])('reads %d %j as %s', async (status, body, state) => {
    expect(await answering(status, body).questions.stateOf('g1')).toBe(state);
  });

  it('takes no error for a lost transaction or a free lock', async () => {
    await expect(answering(404, null).questions.stateOf('g1')).rejects.toThrow('404 from another server');
    await expect(answering(503, { code: 'draining' }).questions.stateOf('g1')).rejects.toThrow('503 draining');
    await expect(answering(500, {}).questions.holderOf('seat')).rejects.toThrow('500');
  });

  it('learns whether a transaction finishes soon', async () => {
    expect(await answering(200, {}).questions.finishesSoon('g1')).toBe(true);
    expect(await answering(202, {}).questions.finishesSoon('g1')).toBe(false);
  });

  it('finds the holder of a lock among its waiters, and none if the coordinator refuses the question', async () => {
    const locks = [undefined, { name: 'other', state: 'held' }, { name: 'seat', state: 'waiting' }, { name: 'seat', state: 'held' }];
    const { questions, get } = answering(200, { items: locks.map((lock, at) => ({ gid: `g${at}`, lock })) });
    expect(await questions.holderOf('seat')).toBe('g3');
    expect(get.mock.lastCall?.[0]).toContain('lock=seat');
    expect(await answering(400, null).questions.holderOf('seat')).toBeUndefined();
  });
});
