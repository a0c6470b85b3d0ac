/** What the consumers' tables remember about events, positions and failures. */
import { aChange, aHandler, aLetter, anEvent, NOW_MS } from '../../../test/support/consumed-events.js';
import { openSqlite } from '../../../test/support/data-sources.js';
import { EventStage, keyOf } from '../../../test/support/event-stage.js';
import { upTo } from '../../../test/support/outbox-messages.js';
import { LocalTransactions } from '../../index.js';
import { HeldRows } from './held-rows.js';
import { ConsumerRecords, InboxRows } from './inbox.js';
import { type DeadLetter, DeadLetters, FIRST_KEY } from './letter-rows.js';
import { NewestRows } from './newest-rows.js';
import { defaultRetryRule } from './options.js';
import { OrderRows } from './order-rows.js';
import { type EventDelivery, OutcomeProcessor } from './processor.js';
import type { AnyEvent } from './read-event.js';

const stage = new EventStage(openSqlite());
const now = () => stage.nowMs;
const [e1, e2, e3] = [anEvent(1), anEvent(2), anEvent(3)];

function tables() {
  const transactions = LocalTransactions.of(stage.dataSource);
  const onReused = jest.fn();
  const inbox = new InboxRows(transactions, now, onReused);
  const letters = new DeadLetters(transactions.dialect, () => ['placed']);
  const newest = new NewestRows(transactions, now);
  return {
    transactions,
    onReused,
    inbox,
    letters,
    newest,
    records: new ConsumerRecords(transactions, now),
    held: new HeldRows(transactions),
    order: new OrderRows(transactions, newest, now, () => ['shop.unhandled']),
    enter: (event: AnyEvent) => transactions.execute((statements) => inbox.enter(statements, 'placed', event, event.atMs)),
    store: (...stored: DeadLetter[]) =>
      transactions.execute(async (statements) => {
        for (const letter of stored) await letters.store(statements, letter);
      }),
  };
}

describe('the records of a consumer', () => {
  it('know the events that it has handled or stored, also under the ids of earlier releases', async () => {
    const { records, enter, store } = tables();
    await enter(e1);
    await enter(aChange(1, 'active'));
    await store(aLetter(e2), aLetter(e3, { id: 'e3:0' }));
    for (const event of [e1, e2, e3, aChange(1, 'active')]) expect(await records.knows('placed', event)).toBe(true);
    for (const event of [anEvent(4), aChange(2, 'active')]) expect(await records.knows('placed', event)).toBe(false);
  });

  it('keep its latest position, its first inherited name and its renamings apart', async () => {
    const { records } = tables();
    expect(await records.position('placed')).toBeNull();
    for (const seq of [1, 2]) await records.savePosition('placed', { seq, streamCreatedMs: 5 });
    await records.storeRenamings('shop', ['store']);
    await records.storeRenamings('bank', ['till']);
    await records.inherit('placed', 'first');
    expect(await records.position('placed')).toEqual({ seq: 2, streamCreatedMs: 5, savedAtMs: NOW_MS });
    expect(await records.inherit('placed', 'second')).toBe('first');
    expect([...(await records.inheritedNames())]).toEqual([['placed', 'first']]);
    expect(await records.allNamesOf(['store'])).toEqual(['store', 'shop']);
  });

  it('report a reused id only if clocks cannot explain its time', async () => {
    const { enter, onReused } = tables();
    for (const laterMs of [0, 30_000, 30_001]) await enter({ ...e1, atMs: NOW_MS + laterMs });
    expect(onReused.mock.calls).toMatchObject([['placed', { atMs: NOW_MS + 30_001 }]]);
  });

  it('are purged up to a time, and remember the newest event that they have forgotten', async () => {
    const { inbox, newest, records, enter } = tables();
    await records.savePosition('placed', { seq: 1, streamCreatedMs: 5 });
    await enter(e1);
    stage.nowMs += 3;
    await enter(e2);
    expect(await inbox.purgeLagMs(NOW_MS + 10)).toBe(10);
    expect(await inbox.purge(NOW_MS + 10)).toBe(3);
    expect(await inbox.purgeLagMs(NOW_MS + 10)).toBe(0);
    expect(await newest.purgedUpToMs()).toBe(NOW_MS + 3);
  });

  it('tell the events of different consumers and publishers apart', async () => {
    const { order, enter, store } = tables();
    await enter(e1);
    await store(aLetter(e2), aLetter(e3, { consumer: 'shop.unhandled' }));
    const own = [e1, { ...e1, service: 'other' }, e2, e3].map((event) => ({ consumer: 'placed', event }));
    const { states } = await order.statesOf([...own, { consumer: 'paid', event: e1 }, { consumer: 'paid', event: e2 }], []);
    expect(states.map(({ isHandled, letter }) => letter?.consumer ?? isHandled)).toEqual([
      true,
      false,
      'placed',
      'shop.unhandled',
      false,
      false,
    ]);
  });

  it('move the mark of a skip only forward', async () => {
    const { transactions, newest, order } = tables();
    const events = [e2, e1].map((event) => ({ consumer: 'placed', event }));
    await transactions.execute((statements) => newest.markSkipped(statements, events));
    expect((await order.statesOf(events, [])).states).toMatchObject([{ isSkipped: true }, { isSkipped: true }]);
  });
});

describe('the table of dead letters', () => {
  it('cuts a cause and a note to their columns', async () => {
    const { transactions, letters, store } = tables();
    await store(aLetter(e1, { cause: 'x'.repeat(5_000) }));
    await transactions.execute((statements) => letters.end(statements, keyOf(e1), 'discarded', 'y'.repeat(5_000), 7));
    expect(await letters.find(keyOf(e1))).toEqual(
      aLetter(e1, { cause: 'x'.repeat(4_096), note: 'y'.repeat(1_024), state: 'discarded', endedAtMs: 7 }),
    );
  });

  it('is scanned for a literal text across pages', async () => {
    const { letters, store } = tables();
    await store(...upTo(102).map((seq) => aLetter(anEvent(seq, { key: seq === 1 ? 'a-b' : 'a_b' }))));
    const found: DeadLetter[] = [];
    for await (const letter of letters.scan({ containing: 'a_b' })) found.push(letter);
    expect(found).toHaveLength(101);
  });

  it('treats a letter as held only while it waits and its consumer holds', async () => {
    const { transactions, letters, held } = tables();
    const other = aLetter(e2, { consumer: 'other' });
    for (const letter of [aLetter(e2), other]) await held.insert(letter, { cause: 'closed', awaits: keyOf(e1), dueAtMs: null });
    expect(await letters.waitingKeys(undefined, undefined, 9)).toMatchObject([{ consumer: 'other' }]);
    expect(await letters.find(other)).toEqual(other);
    await transactions.execute((statements) => letters.end(statements, keyOf(e2), 'discarded', '', 7));
    expect(await letters.find(keyOf(e2))).not.toHaveProperty('awaits');
    expect(await held.awaiting(keyOf(e1).id)).toMatchObject([{ consumer: 'other' }]);
  });

  it('lets only one of two instances record an attempt', async () => {
    const { held, store } = tables();
    await store(aLetter(e1));
    const record = () => held.update(aLetter(e1), { cause: 'closed', awaits: null, dueAtMs: 1 }, 2);
    expect(await record()).toBe(true);
    expect(await record()).toBe(false);
  });
});

function processorOf(fields: Parameters<typeof aHandler>[0] = {}) {
  const { transactions, inbox, letters } = tables();
  const metrics = { ended: jest.fn(), handledAfter: jest.fn() };
  const ordering = { admit: jest.fn().mockResolvedValue({ kind: 'run' }), entered: jest.fn(), committed: jest.fn(), postpone: jest.fn() };
  const processor = new OutcomeProcessor(transactions, inbox, letters, metrics, now, undefined, { ordering });
  const handler = aHandler({ transaction: '*', ...fields });
  const deliver = (event: object, more: Partial<EventDelivery> = {}) =>
    processor.process(handler, { subject: 's', body: JSON.stringify(event), attempt: 1, streamPosition: '1', ...more });
  return { metrics, ordering, letters, deliver };
}
const fail = () => Promise.reject(new Error('closed'));

describe('after a restore of the coordinator, a consumer', () => {
  const committed = aChange(3, 'committed');
  const LATER_MS = NOW_MS + 30_001;

  it.each([
    ['the same outcome under another version', 'repeated', committed, aChange(2, 'committed', LATER_MS)],
    ['another outcome under the same version', 'handled', committed, aChange(3, 'aborted', LATER_MS)],
    ['the outcome from before the restore', 'repeated', aChange(2, 'aborted', LATER_MS), committed],
    ['an outcome under the version of another event', 'handled', aChange(3, 'active'), committed],
    ['a redelivered outcome', 'repeated', committed, committed],
    ['the progress of the second run', 'stale', committed, aChange(2, 'active', LATER_MS)],
    ['delayed progress of the first run', 'handled', committed, aChange(2, 'active', LATER_MS - 1)],
  ])('counts %s as %s', async (_, end, first, second) => {
    const { metrics, deliver } = processorOf();
    await deliver(first);
    await deliver(second);
    expect(metrics.ended).toHaveBeenLastCalledWith('placed', end, 1);
    expect(await tables().records.hasHandled('placed', second)).toBe(true);
  });

  it.each([
    [
      ['active', 'committed', 'aborted'],
      ['g1:3', 'g1:3-aborted', 'g1:3-committed'],
    ],
    [['committed', 'committed', 'active'], ['g1:3']],
  ] as const)('stores failed events of one version that are %j as %j', async (statuses, ids) => {
    const { letters, deliver } = processorOf({ handle: fail });
    for (const status of statuses) await deliver(aChange(3, status), { attempt: 6 });
    expect((await letters.list('waiting', { after: FIRST_KEY, limit: 9 })).map(({ id }) => id)).toEqual(ids);
  });
});

describe('a delivery', () => {
  it.each([
    ['hold', 10_000, 'again'],
    ['hold', 10_001, 'done'],
    ['report', 10_001, 'again'],
  ] as const)('that fails with the order %s and a delay of %d ms tells the broker "%s"', async (order, initialIntervalMs, kind) => {
    const { deliver, ordering } = processorOf({ handle: fail, order, retry: { ...defaultRetryRule, initialIntervalMs } });
    expect(await deliver(e1)).toMatchObject({ kind });
    expect(ordering.committed).toHaveBeenCalledTimes(kind === 'done' ? 1 : 0);
  });

  it('is repeated if its event can be neither checked nor stored', async () => {
    const { deliver, ordering } = processorOf({ handle: fail });
    ordering.admit.mockImplementationOnce(fail);
    ordering.postpone.mockImplementationOnce(fail);
    expect(await deliver(e1, { attempt: 6 })).toMatchObject({ kind: 'again' });
    expect(await deliver(e1, { isLastInTime: true })).toMatchObject({ kind: 'again', delayMs: 60_000 });
  });

  it('has a delay only if it handles an event with a time', async () => {
    const { deliver, metrics } = processorOf();
    stage.nowMs += 7;
    for (const event of [e1, e1, { ...e2, atMs: undefined }]) await deliver(event);
    expect(metrics.handledAfter.mock.calls).toEqual([['placed', 7]]);
  });

  it('keeps bytes that are not text', async () => {
    const { deliver, letters } = processorOf();
    await deliver({}, { bytes: Uint8Array.of(255) });
    expect(await letters.find({ consumer: 'placed', id: '1' })).toMatchObject({ body: 'data:application/octet-stream;base64,/w==' });
  });
});
