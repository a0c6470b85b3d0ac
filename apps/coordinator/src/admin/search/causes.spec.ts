import type { AttentionCount } from '@assent/engine';
import { causeBody } from './list-body.js';

const parked: AttentionCount = {
  ...{ kind: 'parked', participant: 'payment', code: 'contract_broken', op: 'compensate', cause: 'ACCOUNT_CLOSED' },
  ...{ count: 7, oldestMs: 0, firstDeadlineMs: null, samples: ['a', 'b'] },
};
const titleOf = (changes: Partial<AttentionCount>) => causeBody({ ...parked, ...changes }).title;

describe('A cause', () => {
  it('names the participant, the operation and the answer, and says what to do', () => {
    expect(causeBody(parked)).toEqual({
      ...{ kind: 'parked', participant: 'payment', code: 'contract_broken', op: 'compensate', cause: 'ACCOUNT_CLOSED' },
      ...{ count: 7, recovery: 'manual', oldest: '1970-01-01T00:00:00.000Z', firstDeadlineAt: null, samples: ['a', 'b'] },
      title: 'payment refuses to compensate: ACCOUNT_CLOSED',
      advice: 'Correct the cause at payment, then retry; or do the step by hand and resolve it.',
    });
    expect(titleOf({ code: 'attempts_exhausted', cause: 'http_500' })).toBe('payment fails to compensate: http_500');
    expect(titleOf({ code: 'attempts_exhausted', op: null, cause: null })).toBe('payment fails to do its part: attempts_exhausted');
  });

  it('offers to resolve the step of a saga function only if it is rejected', () => {
    const step = { ...parked, op: 'run', saga: 'payment.stripe-follow', step: 'by-hand', cause: 'REFUND_FAILED' } as const;
    expect(causeBody(step).advice).toMatch(/then retry; or settle the matter by hand and resolve the step\.$/);
    expect(causeBody({ ...step, code: 'attempts_exhausted' }).advice).toMatch(/Correct the cause, then retry\.$/);
  });

  it('says that a repeating external branch is waiting for its provider, also in a saga function', () => {
    const repeating = { kind: 'retrying', code: 'http_500', op: 'cancel', cause: 'http_500', errorCode: 'external_repeating' } as const;
    expect(titleOf(repeating)).toBe('payment is waiting for its provider');
    expect(titleOf({ ...repeating, saga: 'shop.order', step: 'payment.card' })).toBe('payment.card is waiting for its provider');
  });

  it('tells a participant that does not respond from one that is paused', () => {
    expect(titleOf({ kind: 'waiting', code: 'breaker_open' })).toBe('payment does not respond');
    expect(causeBody({ ...parked, kind: 'waiting', code: 'dispatch_paused' })).toMatchObject({
      title: 'payment is paused',
      recovery: 'manual',
    });
    expect(causeBody({ ...parked, kind: 'retrying', code: 'timeout', cause: 'timeout' })).toMatchObject({ recovery: 'automatic' });
  });
});
