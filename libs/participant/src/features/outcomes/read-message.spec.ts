/** The forms in which the body of a message can reach `inbox.receive`. */
import { Readable } from 'node:stream';
import { readMessage } from './read-message.js';

const event = { topic: 'order.placed', id: 'e1', service: 'order', key: 'k', seq: 1, atMs: 1, payload: { name: 'Zoë' } };
const body = JSON.stringify(event);

it('reads an event from text, parsed JSON and bytes', () => {
  for (const form of [body, event, Buffer.from(body), new TextEncoder().encode(body).buffer])
    expect(readMessage(form)).toEqual({ body, event });
});

it('refuses a body that has not been read yet, whose dead letter would not contain the event', () => {
  for (const form of [Promise.resolve(body), new Blob([body]), new Blob([body]).stream(), Readable.from([body])])
    expect(() => readMessage(form)).toThrow('inbox.receive takes text, bytes or parsed JSON');
});

it('sets a message without a body aside', () => {
  for (const form of [null, undefined, '']) expect(readMessage(form)).toHaveProperty('problem');
});
