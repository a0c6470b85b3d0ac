import { readEvent } from './read-event.js';

const event = (payload: string) => `{"topic":"order.placed","id":"e1","service":"order","key":null,"seq":1,"atMs":1,"payload":${payload}}`;

it('An event has any payload that cannot harm its reader', () => {
  expect(readEvent(event('{"n":1,"text":"__proto__"}'))).toMatchObject({ event: { id: 'e1', payload: { n: 1 } } });
});

it.each([
  ['{"__proto__":{"admin":true}}', 'the message has a key "__proto__"'],
  ['{"a":[{"\\u005f_proto__":1}]}', 'the message has a key "__proto__"'],
  ['{"a":"\\ud800"}', 'the message has an unpaired surrogate'],
])('The payload %s is no event', (payload, problem) => expect(readEvent(event(payload))).toEqual({ problem }));
