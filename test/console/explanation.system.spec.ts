/** How the playground explains why an order was aborted. */
import type { Branch, Call, Refusal, Transaction } from '../../apps/console/src/data/types.js';
import { explanationOf } from '../../apps/console/src/screens/playground/explanation.js';

const branch = (id: string, forward: Call['outcome'], end: Call['outcome']): Branch => ({
  ...{ id, after: [], pivot: false, run: 'coordinator', attention: 'none' },
  forward: { op: 'try', outcome: forward, attempts: 1 },
  end: { op: 'cancel', outcome: end, attempts: 1 },
});

const aborted = (reason: Refusal, branches: readonly Branch[]) =>
  explanationOf({ pattern: 'tcc', finishedAt: 'now', decision: { kind: 'abort', at: null, reason }, branches } as unknown as Transaction);

const goods = branch('goods', 'succeeded', 'succeeded');
const message = '';

it.each([
  [{ code: 'deadline', message }, 'The deadline passed'],
  [{ code: 'aborted_by_request', message }, 'The abort was requested'],
  [{ code: 'attempts_exhausted', message, branch: 'payment' }, 'The calls of payment failed too often'],
  [{ code: 'INSUFFICIENT_FUNDS', message, branch: 'payment' }, 'The branch payment was rejected'],
])('names the reason %j', (reason, words) => {
  const text = aborted(reason, [goods, branch('payment', 'rejected', 'succeeded')]);
  expect(text).toBe(`${words}, so the coordinator cancelled goods: all or nothing.`);
});

it('does not say that a refused branch was cancelled, even if both refused', () => {
  const both = ['goods', 'payment'].map((id) => branch(id, 'rejected', 'succeeded'));
  expect(aborted({ code: 'OUT_OF_STOCK', message, branch: 'goods' }, both)).toMatch(/nothing to undo/);
});

describe('A branch that has not responded when the other one is rejected', () => {
  const reason = { code: 'OUT_OF_STOCK', message, branch: 'goods' };
  const rejected = branch('goods', 'rejected', 'succeeded');

  it('is cancelled, even if its cancel has not been sent yet', () => {
    const branches = [rejected, branch('payment', 'in_flight', 'none')];
    const text = explanationOf({ pattern: 'tcc', decision: { kind: 'abort', reason }, branches } as unknown as Transaction);
    expect(text).toContain('cancels payment');
  });

  it('is not retried', () => {
    const text = aborted(reason, [rejected, branch('payment', 'unknown', 'succeeded')]);
    expect(text).toMatch(/no response from payment.*cancelled payment/);
    expect(text).not.toContain('retrie');
  });
});
