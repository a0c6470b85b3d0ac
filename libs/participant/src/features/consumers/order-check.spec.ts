/** What stops an event, given the state of its predecessors, and what each value of `order` does about that. */
import { aHandler, aLetter, anEvent, NOW_MS, resolving, withoutDatabase } from '../../../test/support/consumed-events.js';
import { DAY_MS, keyOf, MINUTE_MS, PAID } from '../../../test/support/event-stage.js';
import { EventOrder } from './event-order.js';
import { lateCauses } from './lateness.js';
import type { EventOfConsumer } from './newest-rows.js';
import { forOperator, OrderCheck } from './order-check.js';
import type { EventState } from './order-rows.js';

const BEGAN_MS = NOW_MS - DAY_MS;
const LONG_AGO_MS = NOW_MS - 40 * DAY_MS;
const [holding, reporting] = [aHandler(), aHandler({ order: 'report' })];
const [e1, e2] = [anEvent(1), anEvent(2, { topic: PAID })];
const e3 = anEvent(3, { after: [e1, e2] });
const CONFIRMED = {};

interface World {
  /** By event id. */
  states?: Record<string, Partial<EventState>>;
  /** The last handled event, by consumer. */
  last?: Record<string, object>;
  beganAtMs?: number;
  purgedUpToMs?: number;
  retentionMs?: number;
}

async function checkOf({ states = {}, last = {}, beganAtMs = BEGAN_MS, purgedUpToMs = 0, retentionMs = 30 * DAY_MS }: World = {}) {
  const statesOf = jest.fn(async (events: EventOfConsumer[], lastOf: EventOfConsumer[], _from: unknown) => ({
    states: events.map(({ event }) => ({ isHandled: false, isSkipped: false, letter: null, ...states[event.id] })),
    last: lastOf.map(({ consumer }) => last[consumer] ?? null),
    purgedUpToMs,
  }));
  const parts = {
    transactions: { ...withoutDatabase, dialect: { outside: CONFIRMED } },
    rows: { statesOf, ...resolving({ startOf: { beganAtMs, expectsFromMs: beganAtMs, backlogAtMs: beganAtMs } }) },
    newest: resolving({ purgedUpToMs, noteBacklog: null, markSkipped: null }),
    handlers: () => [
      holding,
      aHandler({ consumer: 'audit', topic: PAID, order: 'report' }),
      aHandler({ topic: PAID }),
      aHandler({ consumer: 'twin' }),
    ],
    log: { restored: jest.fn(), joined: jest.fn() },
    now: jest.fn(() => NOW_MS),
    retentionMs,
  };
  const check = new OrderCheck(parts as never);
  await check.start();
  return { ...parts, check };
}

describe('the check of the order', () => {
  it.each<[World, number]>([
    [{}, NOW_MS - 29 * DAY_MS],
    [{ purgedUpToMs: NOW_MS }, NOW_MS + 30_000],
    [{ purgedUpToMs: NOW_MS, retentionMs: 30_000 }, NOW_MS + 1_000],
  ])('trusts the inbox with a margin, or if the consumer is too young to have purged (%j)', async (world, sinceMs) => {
    const older = anEvent(1, { atMs: sinceMs - 1 });
    const { check } = await checkOf({ ...world, beganAtMs: 0 });
    expect(await check.mayHaveForgotten('placed', anEvent(1, { atMs: sinceMs }))).toBe(false);
    expect(await check.mayHaveForgotten('placed', older)).toBe(true);
    const young = await checkOf({ ...world, beganAtMs: sinceMs });
    expect(await young.check.mayHaveForgotten('placed', older)).toBe(false);
  });

  it('counts other topics, and needs confirmed reads, only for holding handlers', async () => {
    const { check, rows } = await checkOf();
    expect(await check.gapsOf(holding, e3)).toMatchObject([{ consumer: 'placed' }, { consumer: 'paid' }]);
    expect(await check.gapsOf(reporting, e3)).toMatchObject([{ consumer: 'placed' }]);
    expect(rows.statesOf.mock.calls.map(([, , from]) => from)).toEqual([CONFIRMED, undefined]);
  });

  it('lets an event wait for its own id only on another topic', async () => {
    const { check } = await checkOf();
    expect(await check.gapsOf(holding, { ...e1, after: [e1, { ...e2, id: 'e1' }] })).toMatchObject([{ consumer: 'paid' }]);
  });

  it('reads nothing for a recent event without links', async () => {
    const { check, rows } = await checkOf();
    expect(await check.onArrival(holding, { ...e1, after: undefined })).toBeNull();
    expect(rows.statesOf).not.toHaveBeenCalled();
  });

  it('never stops a duplicate of a handled event', async () => {
    const { check } = await checkOf({ states: { e3: { isHandled: true } } });
    expect(await check.onArrival(holding, e3)).toBeNull();
    expect(await check.onRelease(holding, e3, aLetter(e3))).toBeNull();
    expect(await check.onReplay(holding, e3, aLetter(e3))).toEqual({ early: null, late: null });
  });

  it('notes a backlog at most every ten seconds', async () => {
    const { check, newest, now } = await checkOf();
    for (const [laterMs, olderMs, notes] of [
      [0, 0, 0],
      [0, 1, 1],
      [9_999, 1, 1],
      [10_000, 1, 2],
    ] as const) {
      now.mockReturnValue(NOW_MS + laterMs);
      await check.onArrival(holding, { ...e1, atMs: BEGAN_MS - olderMs });
      expect(newest.noteBacklog).toHaveBeenCalledTimes(notes);
    }
  });

  it('gives up a predecessor from before the consumer a minute after a restart, and a later one never', async () => {
    const { check, newest, log, now } = await checkOf();
    const release = (atMs: number) => check.onRelease(holding, { ...e3, after: [{ ...e1, atMs }] }, aLetter(e3));
    expect(await release(BEGAN_MS - 1)).toMatchObject({ dueAtMs: NOW_MS + MINUTE_MS });
    now.mockReturnValue(NOW_MS + MINUTE_MS);
    expect(await release(BEGAN_MS)).toMatchObject({ awaits: keyOf(e1), dueAtMs: null });
    expect(await release(BEGAN_MS - 1)).toBeNull();
    expect(await check.disorderOf(reporting, { ...e3, after: [{ ...e1, atMs: 0 }] })).toBeNull();
    expect(newest.markSkipped).toHaveBeenCalledTimes(1);
    expect(log.joined).toHaveBeenCalledTimes(1);
  });

  it.each([
    [{}, true],
    [{ id: 'other' }, false],
    [{ consumer: 'other' }, false],
  ])('keeps waiting beyond the retention only for the predecessor that was found missing (%j)', async (difference, waits) => {
    const { check } = await checkOf({ beganAtMs: 0 });
    const letter = aLetter(e3, { awaits: { ...keyOf(e1), ...difference } });
    const obstacle = await check.onRelease(holding, { ...e3, after: [{ ...e1, atMs: LONG_AGO_MS }] }, letter);
    expect(obstacle !== null).toBe(waits);
  });

  it.each([
    [{ atMs: BEGAN_MS }, 'paid'],
    [{ atMs: BEGAN_MS - 1 }, 'placed'],
    [{ seq: 0 }, 'placed'],
  ])('awaits a lost predecessor before a dead letter only if it is newer and expected (%j)', async (lost, consumer) => {
    const { check } = await checkOf({ states: { e1: { letter: keyOf(e1) } } });
    const event = { ...e3, after: [e1, { ...e2, ...lost }] };
    expect(await check.onRelease(holding, event, aLetter(e3, { awaits: keyOf(e1) }))).toMatchObject({ awaits: { consumer } });
  });

  it.each([
    [{ placed: e3, paid: e3 }, -1, lateCauses.passed],
    [{ paid: e3 }, 0, lateCauses.passed],
    [{ paid: e3 }, -1, null],
    [{ twin: e3, audit: e3 }, 0, null],
  ])("lets other topics pass only the events from before the consumer's start (%#)", async (last, laterMs, late) => {
    const { check, log } = await checkOf({ last });
    expect(await check.onReplay(holding, { ...e1, atMs: BEGAN_MS + laterMs }, aLetter(e1))).toEqual({ early: null, late });
    expect(log.restored).not.toHaveBeenCalled();
  });

  it('reports a restore only for a replay that can run', async () => {
    const { check, log } = await checkOf({ last: { placed: anEvent(9), paid: e2 } });
    for (const event of [e3, e1]) await check.onReplay(holding, event, aLetter(event));
    expect(log.restored.mock.calls).toEqual([['placed', e1]]);
  });

  it.each([
    ['placed', null],
    ['shop.unhandled', lateCauses.forgotten],
  ])("trusts the inbox about an old letter only if it is the consumer's own (%s)", async (consumer, late) => {
    const { check } = await checkOf({ beganAtMs: 0 });
    expect(await check.onReplay(holding, { ...e1, atMs: LONG_AGO_MS }, aLetter(e1, { consumer }))).toEqual({ early: null, late });
  });
});

describe('the option "order"', () => {
  const delivery = { subject: 's', body: '{}', attempt: 1, streamPosition: '1' };

  function orderOf() {
    const parts = {
      check: resolving({ disorderOf: 'early', mayHaveForgotten: true, onArrival: null, onReplay: {}, gapsOf: [] }),
      newest: resolving({ markLast: null }),
      letters: resolving({ find: null }),
      heldRows: resolving({ insert: true }),
      held: resolving({ release: null, releaseAfter: null }),
      metrics: { ended: jest.fn() },
      log: resolving({
        outOfOrder: null,
        forgotten: null,
        replayedLate: null,
        failed: null,
        stored: null,
        unlinked: null,
        droppedFor: null,
      }),
      now: () => NOW_MS,
    };
    const logged = () => Object.entries(parts.log).flatMap(([name, { mock }]) => mock.calls.map(() => name));
    return { ...parts, logged, order: new EventOrder(parts as never) };
  }

  it('neither stops nor blames a reporting handler if the check fails', async () => {
    const { order, check, logged } = orderOf();
    for (const read of Object.values(check)) read.mockRejectedValue(new Error('no database'));
    expect(await order.admit(reporting, e1, delivery)).toEqual({ kind: 'run', disorder: null });
    await order.committed(reporting, e1, 'handled', null);
    await order.reportReplay([reporting], e1, { consumer: 'shop.unhandled', id: 'e1' });
    expect(logged()).toEqual([]);
  });

  it.each([
    ['handled', ['outOfOrder', 'forgotten']],
    ['repeated', []],
  ] as const)('reports an old and early event that is %s with %j', async (end, lines) => {
    const { order, logged } = orderOf();
    await order.committed(reporting, e1, end, 'early');
    expect(logged()).toEqual(lines);
  });

  it.each([
    [{ order: 'hold' }, 'shop.unhandled', []],
    [{ order: 'report' }, 'placed', ['outOfOrder']],
    [{ order: 'ignore' }, 'shop.unhandled', ['replayedLate']],
    [{ order: 'ignore', takes: 'newest' }, 'shop.unhandled', []],
  ] as const)('reports a replay by %j of an old letter of %s with %j', async (options, consumer, lines) => {
    const { order, logged } = orderOf();
    await order.reportReplay([aHandler(options)], e1, { consumer, id: 'e1' });
    expect(logged()).toEqual(lines);
  });

  it.each([
    ['k', ['unlinked']],
    [null, []],
  ])('marks and releases nothing for an event without links whose key is %s', async (key, lines) => {
    const { order, newest, held, logged } = orderOf();
    const event = { ...e1, key, after: undefined };
    await order.admit(holding, event, delivery);
    await order.entered({} as never, holding, event);
    await order.committed(holding, event, 'handled', null);
    expect(newest.markLast).not.toHaveBeenCalled();
    expect(held.releaseAfter).not.toHaveBeenCalled();
    expect(logged()).toEqual(lines);
  });

  it.each([
    ['stored', 'repeated', []],
    [forOperator('late'), 'dead_letter', ['stored']],
    [{ awaits: keyOf(e1) }, 'held', []],
  ])('counts an arrival with the obstacle %j as %s', async (obstacle, end, lines) => {
    const { order, check, logged } = orderOf();
    check.onArrival.mockResolvedValue(obstacle);
    expect(await order.admit(holding, e3, delivery)).toEqual({ kind: 'stored', end });
    expect(logged()).toEqual(lines);
  });

  it('logs a postponed event once, although two instances store it', async () => {
    const { order, heldRows, logged } = orderOf();
    heldRows.insert.mockResolvedValueOnce(false);
    await order.postpone(holding, e1, delivery, 'closed');
    await order.postpone(holding, e1, delivery, 'closed');
    expect(logged()).toEqual(['failed']);
  });
});
