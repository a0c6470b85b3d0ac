/** When a start with a lock, or a signal for its saga, is sent and resent. */
import { aSignal, aStart, BY_KEY, notSent, SENT, upTo } from '../../../test/support/outbox-messages.js';
import { LockedStarts } from './locked-starts.js';
import { type LockAnswer, lockAnswer, type StartDelivery } from './start-message.js';

const { held, missed, waiting } = lockAnswer;
const locked = (seq: number, answer: LockAnswer | null = null, lockKey = 'seat') =>
  aStart(seq, { answer, lockKey, payload: '{"lock":"seat"}' });

function locksOf(states: Record<string, 'unfinished' | 'final'> = {}) {
  const rows = { oldestOf: jest.fn(), firstUnsentSeq: async () => 5, unsentStartOf: jest.fn().mockResolvedValue(locked(5)) };
  const questions = {
    stateOf: jest.fn(async (gid: string) => states[gid] ?? ('absent' as const)),
    finishesSoon: jest.fn(async () => false),
    holderOf: jest.fn(),
  };
  const warn = jest.fn();
  const send = jest.fn(async () => SENT);
  const locks = new LockedStarts({ rows, questions, warn });
  const sendQueue = async (...answers: (LockAnswer | null)[]) => {
    const { delivered } = await locks.sendQueue(
      answers.map((answer, at) => locked(at + 1, answer)),
      send,
    );
    return delivered.map(({ delivery }) => delivery.kind).join(' ');
  };
  const signal = async (seq: number, recipient?: string) => (await locks.afterTheirStarts(send))(aSignal(seq, BY_KEY, 'add', recipient));
  return { locks, rows, questions, warn, send, sendQueue, signal };
}

describe('the queue of a lock', () => {
  it('is tried with the page that has its head, or with a new start', async () => {
    const { locks, rows } = locksOf();
    const [a1, a2, b3, b4, c5] = [locked(1), locked(2), locked(3, null, 'b'), locked(4, null, 'b'), locked(5, null, 'c')];
    rows.oldestOf.mockResolvedValue([a2, a1, b3, b4, c5]);
    expect(await locks.queuesOf([a1, b4, locked(6, null, 'empty')], [c5, aStart(7)])).toEqual([[a1, a2], [c5]]);
    expect(rows.oldestOf).toHaveBeenCalledWith(['seat', 'b', 'empty', 'c'], 17);
  });

  it('sends 16 starts in a round, and names the next', async () => {
    const { locks, send } = locksOf();
    expect(
      await locks.sendQueue(
        upTo(17).map((seq) => locked(seq)),
        send,
      ),
    ).toMatchObject({ next: 'g17' });
    expect(send).toHaveBeenCalledTimes(16);
  });

  it.each([null, held])('passes a failed start, and stops at one that will be retried (first answer: %s)', async (answer) => {
    const { send, sendQueue } = locksOf();
    send.mockResolvedValueOnce(notSent('failed')).mockResolvedValueOnce(notSent('held'));
    expect(await sendQueue(answer, answer, answer)).toBe('failed held');
  });
});

describe('a resent start', () => {
  it.each([
    [{}, false, 'early', 1],
    [{}, true, 'sent sent', 2],
    [{ g1: 'unfinished' }, true, 'early', 0],
    [{ g1: 'final' }, false, 'sent sent', 1],
    [{ g1: 'unfinished', g2: 'unfinished' }, false, 'sent sent', 0],
  ] as const)('must finish before the next lost one (%j, finishes soon: %s)', async (states, finishesSoon, kinds, requests) => {
    const { questions, send, sendQueue } = locksOf(states);
    questions.finishesSoon.mockResolvedValue(finishesSoon);
    expect(await sendQueue(held, held)).toBe(kinds);
    expect(send).toHaveBeenCalledTimes(requests);
  });

  it('holds up neither a new start nor one that had missed its lock', async () => {
    expect(await locksOf().sendQueue(held, missed, null)).toBe('sent sent sent');
  });

  it.each([
    ['other', 'early'],
    ['g1', 'sent'],
  ])('whose lock is held by %s is %s', async (holder, kind) => {
    const { questions, sendQueue } = locksOf();
    questions.holderOf.mockResolvedValue(holder);
    expect(await sendQueue(held)).toBe(kind);
    expect(questions.holderOf).toHaveBeenCalledWith('seat');
  });

  it.each<[LockAnswer, StartDelivery, string[]]>([
    [held, SENT, []],
    [held, { ...SENT, answer: missed }, ['Run a reconciliation']],
  ])('causes a warning if its result may differ from the first (%d, then %j)', async (answer, delivery, warnings) => {
    const { send, warn, sendQueue } = locksOf();
    send.mockResolvedValue(delivery);
    await sendQueue(answer);
    expect(warn.mock.calls).toEqual(warnings.map((text) => [locked(1, answer), expect.stringContaining(text)]));
  });

  it('is left to an operator if it may never have run', async () => {
    const { send, sendQueue } = locksOf();
    expect(await sendQueue(waiting)).toBe('failed');
    expect(send).not.toHaveBeenCalled();
  });

  it('waits while the coordinator cannot tell its state', async () => {
    const { questions, sendQueue } = locksOf();
    questions.stateOf.mockRejectedValue(new Error('503'));
    expect(await sendQueue(held, held)).toBe('away');
  });
});

describe('a signal behind an unsent start', () => {
  it('waits unless the coordinator has that saga or its earlier recipient', async () => {
    expect(await locksOf().signal(6)).toMatchObject({ kind: 'early' });
    expect(await locksOf().signal(6, 'g1')).toMatchObject({ kind: 'early' });
    expect(await locksOf({ g5: 'unfinished' }).signal(6)).toEqual(SENT);
    expect(await locksOf({ g1: 'unfinished' }).signal(6, 'g1')).toEqual(SENT);
  });

  it('does not wait for the start of another saga', async () => {
    const { rows, signal } = locksOf();
    rows.unsentStartOf.mockResolvedValue(undefined);
    expect(await signal(6)).toEqual(SENT);
  });

  it('waits for a start without a lock only after it has met an ended saga', async () => {
    const { rows, send, signal } = locksOf();
    expect(await signal(4)).toEqual(SENT);
    send.mockResolvedValue({ ...SENT, mayBeMisdirected: true });
    expect(await signal(4)).toMatchObject({ kind: 'early' });
    expect(rows.unsentStartOf.mock.calls).toEqual([[BY_KEY, 4, 'all']]);
  });
});
