import { type BranchView, EXTERNAL_OUTCOME_UNKNOWN } from '@assent/protocol';
import { type Evidence, violationsOf } from './audit.js';
import { orderOf, type ProviderRequest } from './orders.js';

const KEY = '0b0e7c1e-5a53-4c56-9d0c-6f1f0a7d2b11';
const REQUEST = { key: KEY, atMs: 2_000 };
const IDEMPOTENT = { isIdempotent: true, outages: [] };
const ONCE = { isIdempotent: false, outages: [] };

interface Facts {
  readonly status: Evidence['view']['status'];
  readonly payments?: ProviderRequest['op'][][];
  readonly requests?: number;
  readonly hasDeclined?: boolean;
  readonly namedKey?: string;
}

function tccOrder({ status, payments = [], requests = 1, hasDeclined = false, namedKey = KEY }: Facts): Evidence {
  const problem = { code: EXTERNAL_OUTCOME_UNKNOWN, message: `Find this order or the key ${namedKey} at the provider` };
  const end = { op: 'cancel', outcome: 'rejected', attempts: 1, problem } as const;
  const parked: BranchView = { id: 'card', after: [], pivot: false, run: 'coordinator', forward: null, end, attention: 'parked' };
  const forwards = Array.from({ length: requests }, () => REQUEST);
  return {
    order: orderOf(0),
    view: { status, mixed: false, createdAtMs: 1_000, branches: status === 'aborting' ? [parked] : [] },
    account: { forwards, payments: new Map(payments.map((ops, index) => [String(index), ops])), lostAnswers: new Set(), hasDeclined },
    runs: requests,
    isConfirmed: false,
  };
}

describe('the audit of external payments', () => {
  it.each<[string, Facts]>([
    ['a committed order that is not charged', { status: 'committed' }],
    ['a committed order that is captured twice', { status: 'committed', payments: [['authorize', 'capture', 'capture']] }],
    ['a committed order with a second payment', { status: 'committed', payments: [['authorize', 'capture'], ['authorize']] }],
    ['an aborted order that keeps its money', { status: 'aborted', payments: [['authorize']] }],
    ['an aborted order that is undone twice', { status: 'aborted', payments: [['authorize', 'void', 'void']] }],
    ['a try that has reached the provider twice', { status: 'aborted', requests: 2 }],
    ['a parked order with another key', { status: 'aborting', namedKey: KEY.replace('0b', 'ff') }],
  ])('finds %s', (_, facts) => {
    expect(violationsOf(tccOrder(facts), ONCE)).toHaveLength(1);
  });

  it('lets an idempotent branch be parked only for a decline after an unknown outcome', () => {
    const firstDecline = tccOrder({ status: 'aborting', hasDeclined: true });
    expect(violationsOf(tccOrder({ status: 'aborting', hasDeclined: true, requests: 2 }), IDEMPOTENT)).toEqual([]);
    expect(violationsOf(firstDecline, { isIdempotent: true, outages: [{ fromMs: 1_200, untilMs: 1_800 }] })).toEqual([]);
    expect(violationsOf(firstDecline, { isIdempotent: true, outages: [{ fromMs: 100, untilMs: 900 }] })).toHaveLength(1);
    expect(violationsOf(tccOrder({ status: 'aborting', payments: [['authorize']], requests: 2 }), IDEMPOTENT)).toHaveLength(1);
  });
});
