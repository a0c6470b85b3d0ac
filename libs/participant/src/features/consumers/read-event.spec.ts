import type { ServiceEvent } from '../outbox/index.js';
import { idOf, isOutcome, linksOf, readEvent, serviceEventIn } from './read-event.js';

const event = (payload: string) => `{"topic":"order.placed","id":"e1","service":"order","key":null,"seq":1,"atMs":1,"payload":${payload}}`;

it('An event has any payload that cannot harm its reader', () => {
  expect(readEvent(event('{"n":1,"text":"__proto__"}'))).toMatchObject({ event: { id: 'e1', payload: { n: 1 } } });
});

it.each([
  ['{"__proto__":{"admin":true}}', 'the message has a key "__proto__"'],
  ['{"a":[{"\\u005f_proto__":1}]}', 'the message has a key "__proto__"'],
  ['{"a":"\\ud800"}', 'the message has an unpaired surrogate'],
])('The payload %s is no event', (payload, problem) => expect(readEvent(event(payload))).toEqual({ problem }));

const ofService = JSON.parse(event('{}')) as ServiceEvent;
const ofTransaction = { gid: 'g', version: 1, name: 'checkout', status: 'active' };

it.each([
  [null, 'is not an object'],
  [7, 'is not an object'],
  [{ order: 1 }, 'is JSON, but not an event from an outbox or a coordinator'],
  ...[7, 'a b'].map((gid) => [{ ...ofTransaction, gid }, 'has no gid']),
  ...[0, 1.5, '1'].map((version) => [{ ...ofTransaction, version }, 'has no version']),
  ...[{ name: 1 }, { status: 1 }].map((wrong) => [{ ...ofTransaction, ...wrong }, 'has no name or no status']),
  ...[{ topic: 1 }, { id: 1 }, { id: 'a b' }].map((wrong) => [{ ...ofService, ...wrong }, 'has no topic or no id']),
  ...[{ seq: -1 }, { seq: 0.5 }, { seq: '1' }, { key: 1 }].map((wrong) => [{ ...ofService, ...wrong }, 'has no key or no seq']),
] as [unknown, string][])('The message %j %s', (message, problem) => {
  expect(readEvent(JSON.stringify(message))).toEqual({ problem: `the message ${problem}` });
});

it('An event is identified by the original name of its service, or by a digest of a name that is not an id', () => {
  expect(idOf({ ...ofService, service: 'store', source: 'order' })).toBe('order:order.placed:e1');
  const ids = ['a:b', 'ü', undefined].map((service) => idOf({ ...ofService, service: service as string }));
  expect(new Set(ids.filter((id) => /^[0-9a-f]{64}:order\.placed:e1$/.test(id))).size).toBe(3);
});

it('An event has links only if it has a key and all of them are valid', () => {
  const link = { topic: 'order.paid', id: 'e0', seq: 0, atMs: 0 };
  const linksIn = (after: unknown, key: string | null = 'k') => linksOf({ ...ofService, key, after } as ServiceEvent);
  expect([linksIn([]), linksIn(Array(8).fill(link))?.length, linksIn([link], null)]).toEqual([[], 8, null]);
  const broken = [{ topic: 'ü' }, { topic: undefined }, { id: 'a b' }, { id: 1 }, { seq: -1 }, { atMs: '1' }].map((wrong) => [
    link,
    { ...link, ...wrong },
  ]);
  for (const after of [undefined, 'e0', [null], Array(9).fill(link), ...broken]) expect(linksIn(after)).toBeNull();
});

it.each([
  [24, 32],
  [25, 8],
])('An event whose eighth link has %d more has %d links', (more, links) => {
  const link = { topic: 'order.paid', id: 'e0', seq: 0, atMs: 0 };
  const after = [...Array(7).fill(link), { ...link, more: Array(more).fill(link) }];
  expect(linksOf({ ...ofService, key: 'k', after })).toHaveLength(links);
});

it.each([
  [{}, true],
  [{ status: 'aborting' }, false],
  [{ atMs: undefined }, false],
  [{ changes: undefined }, false],
  [{ changes: [{ what: 'branch' }] }, false],
])('An outcome is a change to a final status at a known time (%p)', (difference, expected) => {
  const outcome = { ...ofTransaction, status: 'aborted', atMs: 1, changes: [null, { what: 'status' }] };
  expect(isOutcome({ ...outcome, ...difference } as never)).toBe(expected);
});

it("A service's event may have the number 0, and a transaction's event is not one", () => {
  expect(serviceEventIn(JSON.stringify({ ...ofService, seq: 0 }))).toMatchObject({ id: 'e1' });
  expect(serviceEventIn(JSON.stringify(ofTransaction))).toBeNull();
});
