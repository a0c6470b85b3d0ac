/** How the relay tells an outage from an event that the broker does not accept. */
import type { OutboxEvent, PublishedEvent } from './event-rows.js';
import { FailingEvents } from './failing-events.js';

const busy = (seq: number, attempts = 0): PublishedEvent => ({
  event: { seq, attempts } as OutboxEvent,
  delivery: { kind: 'busy', problem: 'no' },
});
const sent = (seq: number): PublishedEvent => ({ event: { seq, attempts: 0 } as OutboxEvent, delivery: { kind: 'sent' } });

let failing: FailingEvents;
const judge = (nowMs: number, ...round: PublishedEvent[]) => failing.judge(round, nowMs).map(({ delivery }) => delivery.kind);
beforeEach(() => {
  failing = new FailingEvents();
});

it('blames no event while the broker accepts none', () => {
  for (const nowMs of [0, 10_000, 1_000_000]) expect(judge(nowMs, busy(1), busy(2))).toEqual(['busy', 'busy']);
});

it('blames an event three seconds after the first later round in which the broker has accepted another', () => {
  expect(judge(0, busy(1), sent(2))).toEqual(['busy', 'sent']);
  expect(judge(5_000, busy(1), sent(3))).toEqual(['busy', 'sent']);
  expect(judge(7_999, busy(1), sent(4))).toEqual(['busy', 'sent']);
  expect(failing.judge([busy(1)], 8_000)).toMatchObject([{ delivery: { kind: 'held', problem: 'no' } }]);
});

it('blames an event at once that has been blamed before', () => {
  expect(judge(0, busy(1, 1), busy(2))).toEqual(['held', 'busy']);
});

it.each([
  ['has been sent', () => judge(2, sent(1))],
  ['is cleared', () => failing.clear()],
])('starts over with an event that %s', (_how, reset) => {
  judge(0, busy(1));
  judge(1, busy(1), sent(2));
  reset();
  expect(judge(10_000, busy(1))).toEqual(['busy']);
});

it('remembers 10,000 events of an outage', () => {
  const backlog = Array.from({ length: 10_001 }, (_, seq) => busy(seq));
  failing.judge(backlog, 0);
  judge(1, sent(20_000));
  expect(judge(10_000, busy(9_999), busy(10_000))).toEqual(['held', 'busy']);
});
