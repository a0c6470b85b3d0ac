import { outcomeOf } from './answers.js';

const bounds = { maxBodyBytes: 65_536, minRetryAfterMs: 100, maxRetryAfterMs: 300_000 };

function outcome(data: Uint8Array) {
  return outcomeOf(data, { id: 'g.b.action.1', op: 'action' }, bounds);
}

describe('an answer over NATS', () => {
  const refusal = JSON.stringify({ err: { assent: 'rejected', code: 'SOLD_OUT', message: 'no tea' }, id: 'g.b.action.1' });

  it.each([
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${refusal}`)],
    ['UTF-16 with a byte order mark', Buffer.from(`\ufeff${refusal}`, 'utf16le')],
  ])('is read in %s', (_charset, data) => {
    expect(outcome(data)).toEqual({ kind: 'rejected', refusal: { code: 'SOLD_OUT', message: 'no tea' } });
  });

  it('is unknown in UTF-16 without a byte order mark', () => {
    expect(outcome(Buffer.from(refusal, 'utf16le'))).toMatchObject({ kind: 'unknown' });
  });

  it.each(['{}', 'null'])('has the result %s only for a saga with a journal, and only if it is marked as exact', (result) => {
    const read = (packet: string, isExact: boolean) => outcomeOf(Buffer.from(packet), { id: 'id', op: 'action', isExact }, bounds);
    const [marked, plain] = [`{"response":${result},"exact":true}`, `{"response":${result}}`];
    expect([read(marked, true), read(marked, false), read(plain, true)]).toEqual([
      { kind: 'succeeded', result },
      { kind: 'succeeded' },
      { kind: 'succeeded' },
    ]);
  });

  it('passes on the step that the function of a saga names in its rejection', () => {
    const packet = Buffer.from(JSON.stringify({ err: { assent: 'rejected', code: 'SOLD_OUT', step: 'tea' } }));
    expect(outcomeOf(packet, { id: 'id', op: 'next' }, bounds)).toMatchObject({ kind: 'rejected', step: 'tea' });
  });

  it.each([
    ['{"response":{"assent":"pending"},"busy":true}', { kind: 'pending', isBusy: true }],
    ['{"response":{"assent":"pending"},"busy":null}', { kind: 'pending' }],
    ['{"response":{"busy":true}}', { kind: 'succeeded', result: '{"busy":true}' }],
  ])('is busy only if a pending packet has the mark: %s', (packet, expected) => {
    expect(outcome(Buffer.from(packet))).toEqual(expected);
  });

  it('may have `null` for members that are not set', () => {
    const success = { response: { seat: '12A' }, err: null, id: null, isDisposed: null };
    expect(outcome(Buffer.from(JSON.stringify(success)))).toEqual({ kind: 'succeeded', result: '{"seat":"12A"}' });
    const refused = { response: null, err: { assent: 'rejected', code: 'SOLD_OUT', message: null, retryAfterMs: null }, id: null };
    expect(outcome(Buffer.from(JSON.stringify(refused)))).toEqual({ kind: 'rejected', refusal: { code: 'SOLD_OUT', message: '' } });
  });
});
