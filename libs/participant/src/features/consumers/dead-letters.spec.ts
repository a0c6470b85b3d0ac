/** Replays, skips and discards whose letters are early, late, or changed by another operator at the same time. */
import { aChange, aHandler, aLetter, anEvent, NOW_MS, resolving, withoutDatabase } from '../../../test/support/consumed-events.js';
import { keyOf, PAID } from '../../../test/support/event-stage.js';
import { upTo } from '../../../test/support/outbox-messages.js';
import { DeadLetterService } from './dead-letters.js';
import { lateCauses } from './lateness.js';
import type { DeadLetter, DeadLetterKey } from './letter-rows.js';
import { type Visit, walkLetters } from './letter-walk.js';

const letter = aLetter(anEvent(3));
const awaits = keyOf(anEvent(2));
const LATE = { early: null, late: lateCauses.passed };

function serviceOf(found: DeadLetter | null = letter) {
  const order = resolving({
    objectionsTo: { early: null, late: null },
    gapsOf: [],
    noteLate: null,
    replayedLate: null,
    reportReplay: null,
    skip: null,
    skipped: [],
    skipBefore: null,
  });
  const events = resolving({ untilReleased: null, releaseAfter: null, release: null, awaiting: [] });
  const parts = {
    transactions: withoutDatabase,
    letters: {
      ...resolving({ find: found, lock: found, waitingKeys: [letter], end: null, store: null, counts: [] }),
      scan: jest.fn().mockReturnValue([]),
    },
    inbox: resolving({ followsOutcome: false, enter: true }),
    processor: resolving({ handle: 'handled' }),
    handlers: () => [aHandler({ topic: PAID }), aHandler(), aHandler({ consumer: 'reporting', order: 'report' })],
    unhandled: () => ['shop.unhandled'],
    now: () => NOW_MS,
  };
  return {
    ...parts,
    order,
    events,
    service: new DeadLetterService({ ...parts, holds: { order, events } } as never),
    withoutHolds: new DeadLetterService(parts as never),
  };
}

it.each([
  ['is gone', null, undefined],
  ['has no consumer', { ...letter, consumer: 'gone' }, 'no_handler'],
  ['has no subscriber', aLetter(anEvent(3, { topic: 'other' }), { consumer: 'shop.unhandled' }), 'no_handler'],
  ['has no event', { ...letter, body: 'text' }, 'no_event'],
  ['is held', { ...letter, awaits }, 'held'],
  ['is discarded', { ...letter, state: 'discarded' as const }, 'not_waiting'],
])('neither replays a letter that %s nor discards it as late', async (_, found, code) => {
  const { service, order } = serviceOf(found);
  order.objectionsTo.mockResolvedValue(LATE);
  expect(await service.replay(letter)).toEqual(found && expect.objectContaining({ code }));
  expect(await service.replayAll(undefined)).toEqual({ replayed: 0, failed: 1, more: false });
  expect(await service.discardLate(undefined, 'late')).toEqual({ discarded: 0, more: false });
});

it('refuses a letter that is deleted before it is locked', async () => {
  const { service, letters } = serviceOf();
  letters.lock.mockResolvedValue(null);
  const refusal = { code: 'not_waiting', detail: expect.stringContaining('deleted') };
  expect(await service.replay(letter)).toMatchObject(refusal);
  expect(await service.discard(letter, 'why')).toMatchObject(refusal);
  expect(await service.replayAll(undefined)).toMatchObject({ replayed: 0, failed: 1 });
});

it('does not count a late letter that is deleted before its discard', async () => {
  const { service, letters } = serviceOf(null);
  letters.find.mockResolvedValueOnce({ ...letter, cause: lateCauses.passed });
  expect(await service.discardLate(undefined, 'late')).toMatchObject({ discarded: 0 });
});

it('replays an event without a handler for all its subscribers, and reports it as handled if one of them ran', async () => {
  const { service, processor, order } = serviceOf({ ...letter, consumer: 'shop.unhandled' });
  processor.handle.mockResolvedValueOnce('handled').mockResolvedValue('repeated');
  expect(await service.replay(letter)).toEqual({ kind: 'handled' });
  expect(processor.handle.mock.calls).toMatchObject(
    ['placed', 'reporting'].map((consumer) => [{}, { consumer }, { id: 'e3' }, { attempt: 0, isLate: false }]),
  );
  expect(order.replayedLate).not.toHaveBeenCalled();
});

it("applies no order to a transaction's event, and does not replay it after the outcome", async () => {
  const { service, inbox, order, events } = serviceOf({ ...letter, body: JSON.stringify(aChange(1, 'active')) });
  expect(await service.skip(letter, 'why')).toMatchObject({ code: 'not_held' });
  expect(await service.replay(letter)).toEqual({ kind: 'handled' });
  inbox.followsOutcome.mockResolvedValue(true);
  expect(await service.replay(letter)).toEqual({ kind: 'stale' });
  for (const method of [...Object.values(order), ...Object.values(events)]) expect(method).not.toHaveBeenCalled();
});

it.each([
  ['handled', 1],
  ['repeated', 0],
])('reports a late replay only if its handler has run (%s)', async (kind, reports) => {
  const { service, processor, order } = serviceOf();
  order.objectionsTo.mockResolvedValue(LATE);
  processor.handle.mockResolvedValue(kind);
  await service.replay(letter);
  expect(processor.handle.mock.lastCall?.[3]).toMatchObject({ isLate: true });
  expect(order.replayedLate).toHaveBeenCalledTimes(reports);
  expect(order.reportReplay).toHaveBeenCalledTimes(reports);
});

it.each([
  ['closed', 1],
  [lateCauses.passed, 0],
])('notes once that a letter is late (its cause: %s)', async (cause, notes) => {
  const { service, order } = serviceOf({ ...letter, cause });
  order.objectionsTo.mockResolvedValue(LATE);
  expect(await service.replayAll(undefined)).toMatchObject({ replayed: 0, late: 1 });
  expect(order.noteLate).toHaveBeenCalledTimes(notes);
});

it('keeps a letter late whose replay fails', async () => {
  const { service, processor, letters } = serviceOf({ ...letter, cause: lateCauses.forgotten });
  processor.handle.mockRejectedValue(new Error('closed'));
  expect(await service.replayAll(undefined, { late: 'replay' })).toMatchObject({ replayed: 0, failed: 1 });
  expect(letters.store.mock.lastCall?.[1]).toMatchObject({ attempts: 2, cause: `${lateCauses.forgotten}; besides: Error: closed` });
});

it('continues a late replay only with the successors that are late too', async () => {
  const { service, letters, events } = serviceOf();
  const stored = [{ ...letter, cause: lateCauses.passed }, aLetter(anEvent(4), { cause: lateCauses.passed }), aLetter(anEvent(5))];
  letters.find.mockImplementation(async (key: DeadLetterKey) => stored.find(({ id }) => id === key.id) ?? null);
  events.awaiting.mockResolvedValueOnce([4, 5, 6].map((seq) => keyOf(anEvent(seq))));
  expect(await service.replayAll(undefined, { late: 'replay' })).toEqual({ replayed: 2, failed: 0, more: false });
});

it('gives up the predecessor of a failed letter for a skip, but not for a discard', async () => {
  const { service, order } = serviceOf();
  const gaps = [{ consumer: 'placed', event: anEvent(2), letter: null }];
  order.gapsOf.mockResolvedValue(gaps);
  await service.discard(letter, 'obsolete');
  await service.skip(letter, 'lost');
  expect(order.skipped.mock.calls).toEqual([
    [[], 'obsolete'],
    [gaps, 'lost'],
  ]);
});

it('lets a skip release a held letter whose predecessor has just been handled', async () => {
  expect(await serviceOf({ ...letter, awaits }).service.skip(letter, 'lost')).toMatchObject({ kind: 'skipped' });
});

it.each([
  ['placed', 1, null, 'refused'],
  ['placed', 0, null, 'skipped'],
  ['placed', 1, awaits, 'skipped'],
  ['reporting', 0, null, 'refused'],
])('skips by time only for a holding consumer, and never past a failed letter (%s, %d ms, %j)', async (consumer, laterMs, stored, kind) => {
  const { service, letters, order } = serviceOf();
  letters.scan.mockReturnValue([aLetter(anEvent(1)), { ...letter, awaits }]);
  order.gapsOf.mockResolvedValue([{ consumer, event: anEvent(2), letter: stored }]);
  expect(await service.skipBefore(consumer, new Date(NOW_MS + laterMs))).toMatchObject({ kind });
});

it('counts and replays letters, and skips nothing, if it is constructed without the parts for held events', async () => {
  const { withoutHolds } = serviceOf({ ...letter, cause: lateCauses.passed });
  expect(await withoutHolds.counts()).toEqual([]);
  expect(await withoutHolds.replayAll(undefined, { late: 'replay' })).toMatchObject({ replayed: 1 });
  expect(await withoutHolds.skip(letter, 'lost')).toMatchObject({ code: 'not_held' });
  expect(await withoutHolds.skipBefore('placed', new Date(0))).toMatchObject({ code: 'no_handler' });
});

describe('a bulk action', () => {
  const key = (n: number, consumer = 'placed') => ({ consumer, id: String(n) });
  const RESOLVED: Visit = { kind: 'resolved', successors: [] };
  const walk = (count: number, visit: (key: DeadLetterKey) => Promise<Visit>) => {
    const keys = upTo(count).map((n) => key(n));
    const waitingKeys = async (_consumer: string, after: DeadLetterKey | undefined, limit: number) =>
      keys.slice(Number(after?.id ?? 0)).slice(0, limit);
    return walkLetters({ waitingKeys } as never, 'placed', visit);
  };

  it('ends after 1,000 letters, without counting those that it leaves', async () => {
    const visit = jest.fn().mockResolvedValue(RESOLVED).mockResolvedValueOnce({ kind: 'left' }).mockResolvedValueOnce({ kind: 'failed' });
    expect(await walk(1_002, visit)).toEqual({ resolved: 999, failed: 1, refused: 0, left: 1, more: true });
  });

  it('returns to early letters after their predecessor, and visits each successor of its consumer once', async () => {
    const early: Visit = { kind: 'refused', awaits: key(3) };
    const visits: Visit[] = [early, early, { kind: 'resolved', successors: [key(5), key(6, 'other')] }];
    const visit = jest.fn(async (_key: DeadLetterKey) => visits.shift() ?? RESOLVED);
    expect(await walk(5, visit)).toMatchObject({ resolved: 5, refused: 0, more: false });
    expect(visit.mock.calls.flat()).toEqual([1, 2, 3, 1, 2, 5, 4].map((n) => key(n)));
  });
});
