/** How the relay gets through a backlog with failing events and busy keys. It runs in virtual time, and each test scripts its reads. */
import { Timeline } from '../../../../../test/sim/simulator/kernel/index.js';
import { resolving } from '../../../test/support/consumed-events.js';
import { aStart, notSent, SENT, upTo } from '../../../test/support/outbox-messages.js';
import { BusyKeys } from './busy-keys.js';
import { defaultEventRelayOptions, EventRelay } from './event-relay.js';
import type { OutboxEvent, PublishedEvent } from './event-rows.js';

/** One event for each letter, which is its key. A dash is an event without a key. */
const batch = (keys: string, firstSeq = 1): OutboxEvent[] =>
  keys.split('').map((key, at) => ({ ...aStart(firstSeq + at), key: key === '-' ? null : key, isBehind: false }));

function relayOf(
  reads: OutboxEvent[][],
  { ackMs = 1, answer = (_event: OutboxEvent) => SENT, leaseMs = 10_000, offerEveryMs = 60_000 } = {},
) {
  const timeline = new Timeline();
  const clock = { monotonicMs: () => timeline.nowMs, after: timeline.after.bind(timeline) };
  const rows = resolving({
    takeLease: true,
    releaseLease: null,
    offerAgain: null,
    unblockKeys: null,
    read: [],
    readAhead: [],
    storeOutcomes: null,
  });
  for (const events of reads) rows.read.mockResolvedValueOnce(events);
  const log = { sent: jest.fn(), held: jest.fn(), failed: jest.fn(), waiting: jest.fn(), recovered: jest.fn() };
  const publish = (event: OutboxEvent) => timeline.pause(ackMs).then(() => answer(event));
  const relay = new EventRelay(
    { holder: 'me', rows, publish, clock, log },
    { ...defaultEventRelayOptions, maxOutstanding: 3, leaseMs, offerEveryMs },
  );
  relay.start();
  const stored = () =>
    rows.storeOutcomes.mock.calls.map(([round]: [PublishedEvent[]]) =>
      round.map(({ event, delivery }) => `${event.seq} ${delivery.kind}`).join(', '),
    );
  /** For each read, the number of events that it leaves out because they are in flight. */
  const excluded = () => rows.read.mock.calls.map(([, except = []]) => except.length);
  return { relay, rows, log, timeline, stored, excluded };
}

describe('the events of one key', () => {
  it.each([
    ['failed', ', 3 behind', 0, 0],
    ['held', ', 3 behind', 1, 0],
    ['busy', '', 0, 1],
    ['away', '', 0, 1],
  ] as const)('stop at one that is %s, and the batch that was read ahead is dropped', async (kind, rest, holds, outages) => {
    const { timeline, stored, log } = relayOf([batch('aaa'), batch('a', 4)], { answer: ({ seq }) => (seq === 2 ? notSent(kind) : SENT) });
    await timeline.run(50);
    expect(stored()).toEqual([`1 sent, 2 ${kind}${rest}`]);
    expect(log.sent).toHaveBeenCalledTimes(1);
    expect(log.held).toHaveBeenCalledTimes(holds);
    expect(log.waiting).toHaveBeenCalledTimes(outages);
  });

  it('stay behind a failed event of an earlier round', async () => {
    const { timeline, stored } = relayOf([batch('aaa').map((event) => ({ ...event, isBehind: event.seq === 2 }))]);
    await timeline.run(50);
    expect(stored()).toEqual(['1 sent, 2 behind, 3 behind']);
  });

  it.each([
    ['their turn', { ackMs: 250 }],
    ['the lease', { ackMs: 50, leaseMs: 100 }],
  ])('stop when %s ends', async (_, options) => {
    const { timeline, stored } = relayOf([batch('aaa')], options);
    await timeline.run(900);
    expect(stored()).toEqual(['1 sent, 2 sent']);
  });
});

describe('the next batch', () => {
  const backlog = [batch('abc'), batch('abc', 4), batch('a', 7)];

  it.each([
    [10_000, [0, 3, 6, 0]],
    [30, [0, 3, 0, 0]],
  ])('is read while a full one is published, until a lease of %d ms needs renewing', async (leaseMs, expected) => {
    const { timeline, excluded } = relayOf(backlog, { ackMs: 10, leaseMs });
    await timeline.run(100);
    expect(excluded()).toEqual(expected);
  });

  it('is not read once the relay is stopping', async () => {
    const { relay, timeline, excluded } = relayOf(backlog);
    await Promise.all([relay.stop(0), timeline.run(50)]);
    expect(excluded()).toEqual([0]);
  });

  it('may be unreadable without losing the outcomes of the current one', async () => {
    const { rows, log, timeline, stored } = relayOf([batch('abc')]);
    rows.read.mockRejectedValueOnce(new Error('no database'));
    await timeline.run(50);
    expect(stored()).toEqual(['1 sent, 2 sent, 3 sent']);
    expect(log.waiting).not.toHaveBeenCalled();
  });
});

describe('while events fail, the relay', () => {
  const failing = () => notSent('busy');

  it('looks further ahead in each round, starts over at the end, and retries no rejected events', async () => {
    const { rows, timeline, stored } = relayOf([], { answer: failing, offerEveryMs: 1 });
    rows.read.mockResolvedValue(batch('aaa'));
    rows.readAhead.mockResolvedValueOnce(batch('bcd', 7));
    await timeline.run(800);
    expect(rows.readAhead.mock.calls.map(([afterSeq]) => afterSeq)).toEqual([3, 9, 3]);
    expect(stored()[1]).toBe('1 busy, 7 busy, 8 busy, 9 busy');
    expect(rows.offerAgain).toHaveBeenCalledTimes(1);
  });

  it.each([
    ['the broker accepts others', 'abc', ({ seq }: OutboxEvent) => (seq === 1 ? failing() : SENT), 8],
    ['the broker is down', 'abc', () => notSent('away'), 4],
    ['there is no backlog', 'ab', failing, 4],
  ])('does not look ahead if %s, and backs off only without a success', async (_, keys, answer, rounds) => {
    const { rows, timeline, stored } = relayOf([], { answer });
    rows.read.mockResolvedValue(batch(keys));
    await timeline.run(800);
    expect(rows.readAhead).not.toHaveBeenCalled();
    expect(stored()).toHaveLength(rounds);
  });

  it.each([
    ['retry', failing],
    ['wake', () => SENT],
  ] as const)('ends its pause after %s', async (method, answer) => {
    const { relay, rows, timeline, stored } = relayOf([batch('a')], { answer });
    await timeline.run(10);
    rows.read.mockResolvedValueOnce(batch('b', 2));
    relay[method]();
    await timeline.run(10);
    expect(stored()).toHaveLength(2);
  });
});

describe('the search behind busy keys', () => {
  function searchOf(batchSize: number) {
    const rows = resolving({ read: [] });
    const clock = { monotonicMs: jest.fn(() => 1_000), after: jest.fn() };
    const busy = new BusyKeys(rows, clock, batchSize);
    const isDueAfter = (ms: number, keys: string) => {
      clock.monotonicMs.mockReturnValue(1_000 + ms);
      return busy.isSearchDue(batch(keys));
    };
    return { rows, clock, busy, isDueAfter };
  }

  it.each([
    [4, 'aabc', true],
    [4, 'aab', false],
    [4, 'ab--', false],
    [96, 'aa'.padEnd(96, '-'), false],
    [96, 'aaa'.padEnd(96, '-'), true],
  ])('is due after 500 ms of full batches with a busy key (%#)', (size, keys, expected) => {
    const { isDueAfter } = searchOf(size);
    expect([0, 499, 500].map((ms) => isDueAfter(ms, keys))).toEqual([false, false, expected]);
  });

  it.each([
    ['after three reads', ['bbbb', 'ccc', 'dd']],
    ['at the end of the backlog', ['bbb']],
    ['when it finds no further busy key', ['bcde']],
  ])('ends %s', async (_, pages) => {
    const { rows, busy } = searchOf(5);
    for (const keys of pages) rows.read.mockResolvedValueOnce(batch(keys));
    const events = await busy.withOthers(batch('aaaaa'));
    expect(events.map(({ key }) => key).join('')).toBe(`aaaaa${pages.join('')}`);
    expect(rows.read.mock.calls.map(([limit, , keys]) => [limit, keys])).toEqual(
      upTo(pages.length).map((n) => [5 - n, ['a', 'b', 'c'].slice(0, n)]),
    );
  });

  it.each([
    [1, 500],
    [100, 1_000],
  ])('that took %d ms is repeated after %d ms', async (tookMs, pauseMs) => {
    const { clock, busy, isDueAfter } = searchOf(2);
    const searching = busy.withOthers(batch('aa'));
    clock.monotonicMs.mockReturnValue(1_000 + tookMs);
    await searching;
    expect(isDueAfter(pauseMs - 1, 'aa')).toBe(false);
    expect(isDueAfter(pauseMs, 'aa')).toBe(true);
  });
});
