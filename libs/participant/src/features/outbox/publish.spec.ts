/** What a `publish` function receives, and what its results mean. */
import type { LoopClock } from '@assent/runtime/tasks';
import type { OutboxEvent } from './event-rows.js';
import { EventRejectedError, FunctionPublisher, outgoingEventOf, type Publish } from './publish.js';

const event: OutboxEvent = {
  seq: 7,
  topic: 'a.b',
  id: 'e',
  key: null,
  payload: '{"n":1}',
  trace: null,
  createdAtMs: 5,
  attempts: 0,
  isBehind: false,
};
const sender = { service: 'order', source: undefined };
const forever = () => new Promise<void>(() => undefined);

let timers: Map<() => void, number>;
const clock: LoopClock = {
  monotonicMs: () => 0,
  after(delayMs, run) {
    timers.set(run, delayMs);
    return { cancel: () => void timers.delete(run) };
  },
};
const fire = (delayMs: number) => [...timers].find(([, ms]) => ms === delayMs)![0]();
const publisherOf = (send: Publish) => new FunctionPublisher(send, sender, clock, 300);
beforeEach(() => {
  timers = new Map();
});

it('gives a plain event no headers', () => {
  const body = '{"topic":"a.b","id":"e","service":"order","key":null,"seq":7,"atMs":5,"payload":{"n":1}}';
  expect(outgoingEventOf(sender, event)).toStrictEqual({ topic: 'a.b', messageId: 'order/a.b/e', key: null, body, headers: {} });
});

it('puts the key and the trace into headers, and keeps the message id of a renamed service', () => {
  const { messageId, headers, body } = outgoingEventOf({ service: 'store', source: 'order' }, { ...event, key: 'k', trace: 't' });
  expect([messageId, headers]).toEqual(['order/a.b/e', { 'assent-key': 'k', traceparent: 't' }]);
  expect(JSON.parse(body)).toMatchObject({ service: 'store', source: 'order', key: 'k', trace: 't' });
});

it.each([
  [new EventRejectedError('too large'), { kind: 'failed', problem: 'too large' }],
  [new EventRejectedError('no topic', { retry: 'later' }), { kind: 'held', problem: 'no topic' }],
  [new Error('a\0b'), { kind: 'busy', problem: 'a\uFFFDb' }],
  [new RangeError(), { kind: 'busy', problem: 'RangeError' }],
])('reports %s', async (error, delivery) => {
  expect([await publisherOf(() => Promise.reject(error)).publish(event), timers.size]).toEqual([delivery, 0]);
});

it('counts only a resolved promise as an acknowledgement', async () => {
  const kindOf = async (result: unknown) => (await publisherOf(() => result as Promise<void>).publish(event)).kind;
  const results = [Promise.resolve(null), undefined, { subscribe: forever }, Promise.resolve({ subscribe: forever })];
  expect(await Promise.all(results.map(kindOf))).toEqual(['sent', 'held', 'held', 'held']);
});

it('gives up on a call after its time limit', async () => {
  const publishing = publisherOf(forever).publish(event);
  fire(300);
  expect(await publishing).toEqual({ kind: 'busy', problem: 'no acknowledgement in 300 ms' });
});

it('ends running calls when it is aborted, and makes no further one', async () => {
  const send = jest.fn(forever);
  const publisher = publisherOf(send);
  const running = publisher.publish(event);
  publisher.abort();
  const stopping = { kind: 'away', problem: 'the service is stopping' };
  expect([await running, await publisher.publish(event), send.mock.calls.length, timers.size]).toEqual([stopping, stopping, 1, 0]);
});

it('closes although the client fails or hangs, and leaves no timer', async () => {
  await publisherOf(Object.assign(() => forever(), { close: () => Promise.reject(new Error('away')) })).close();
  await publisherOf(forever).close();
  const closing = publisherOf(Object.assign(() => forever(), { close: forever })).close();
  expect([...timers.values()]).toEqual([2_000]);
  fire(2_000);
  await closing;
});
