/** The forms in which the body of a message can reach `inbox.receive`. */
import { Readable } from 'node:stream';
import { SimRandom } from '../../../../../test/sim/simulator/kernel/index.js';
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

it('names what is wrong with an envelope', () => {
  const ofTransaction = { gid: 'g', version: 1, name: 'checkout', status: 'active' };
  expect([ofTransaction, { ...event, service: 1 }, { ...event, source: 1 }].map(readMessage)).toMatchObject(
    ['topic', 'service', 'service'].map((field) => ({ problem: `the message has no valid ${field}` })),
  );
});

it('keeps the bytes of any message that is not an event, under an id of its own', () => {
  const random = new SimRandom(1);
  const bytes = Array.from({ length: 300 }, () => Buffer.from(Array.from({ length: random.int(1, 4) }, () => random.int(0, 255))));
  const messages = [...bytes, Buffer.from([0xff]), Buffer.from('data:application/octet-stream;base64,/w==')];
  const stored = messages.map((message) => readMessage(message) as { id: string; body: string });
  const decode = ({ body }: { body: string }) =>
    body.startsWith('data:') ? Buffer.from(body.split(',')[1] ?? '', 'base64') : Buffer.from(body);
  expect(stored.map(decode)).toEqual(messages);
  expect(new Set(stored.map(({ id }) => id)).size).toBe(new Set(messages.map((message) => message.toString('hex'))).size);
  expect(stored.filter(({ body }) => body.includes('\0'))).toEqual([]);
});

it('truncates a message of more than 2 MiB, and says so', () => {
  const limit = 2 * 1_048_576;
  const [text, binary] = [readMessage('x'.repeat(limit + 1)), readMessage(Buffer.alloc(limit + 1, 0xff))];
  expect([text.body.length, Buffer.from(binary.body.split(',')[1] ?? '', 'base64').length]).toEqual([limit, limit]);
  expect([text, binary].map((message) => 'problem' in message && message.problem)).toEqual([
    `the message has ${limit + 1} characters, of which only ${limit} are stored`,
    `the message is binary data and not JSON, so the first ${limit} of its ${limit + 1} bytes are stored in base64`,
  ]);
});
