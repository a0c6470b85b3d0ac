import {
  attentionOf,
  begin,
  type Definition,
  type Endpoint,
  imageOf,
  load,
  type Outcome,
  planFor,
  shippedPolicies,
  step,
  type Transaction,
  view,
} from '../index.js';

const policy = { ...shippedPolicies[0]!, endAttempts: 1, jitter: 0 };
const origin = { gid: 'g1', name: 'checkout', businessKey: 'order-77', createdBy: 'local', createdAtMs: 5 };
const plain = { payload: '{}', compensate: 'default', run: 'coordinator' } as const;
const definition: Definition = {
  pattern: 'saga',
  driver: 'coordinator',
  policy: { name: 'standard', version: 1 },
  stepwise: false,
  branches: [
    { ...plain, id: 'stock', endpoint: { contract: 'inventory.deduct' }, after: [], pivot: false },
    { ...plain, id: 'charge', endpoint: { contract: 'payment.charge' }, after: ['stock'], pivot: false },
  ],
};

function participantOf(endpoint: Endpoint): string {
  return 'contract' in endpoint ? endpoint.contract.split('.')[0]! : '-';
}

/** Sends the one call that is due at `atMs` and answers it at once. */
function answer(tx: Transaction, outcome: Outcome, atMs = 5): Transaction {
  const [call] = planFor(tx, tx, atMs).invokes;
  if (call === undefined) throw new Error('no call is outstanding');
  const { branch, op, attempt } = call;
  const sent = step(tx, { kind: 'sent', branch, op, attempt, atMs }).tx;
  return step(sent, { kind: 'replied', branch, op, attempt, outcome, atMs, random: 0 }).tx;
}

const refusal: Outcome = { kind: 'rejected', refusal: { code: 'INSUFFICIENT_FUNDS', message: 'balance 12.00, requested 40.00' } };
const away: Outcome = { kind: 'unknown', code: 'connect_failed', message: 'nobody listens' };
const ok: Outcome = { kind: 'succeeded' };

describe('the view of a transaction', () => {
  it('shows the end of a committed transaction at the time of its decision, which the image omits', () => {
    const tx = answer(answer(begin(origin, definition, policy), ok), ok, 9);
    expect(view(tx, 2, 11).decision).toEqual({ kind: 'commit', atMs: 11 });
  });

  it('keeps the time of the decision after the retention has deleted the branches', () => {
    const branches = definition.branches.map((branch) => ({ ...branch, after: [] }));
    const tried = answer(answer(begin(origin, { ...definition, pattern: 'tcc', branches }, policy), ok), ok, 9);
    const tx = answer(answer(tried, ok, 20), ok, 60_000);
    const image = imageOf(tx);
    const { decision } = JSON.parse(image.progress) as { readonly decision: object };
    const emptied = { ...image, definition: JSON.stringify({ ...tx.definition, branches: [] }), progress: JSON.stringify({ decision }) };
    const loaded = load({ origin, image: emptied, policy, version: 3, finishedAtMs: 60_001 });
    expect(view(tx, 3, 60_001).decision).toEqual({ kind: 'commit', atMs: 9 });
    expect(view(loaded, 3, 60_001).decision).toEqual({ kind: 'commit', atMs: 9 });
  });

  it('keeps the deadline that has decided when the policy changes', () => {
    const late = step(answer(begin(origin, definition, policy), ok), { kind: 'woke', atMs: 5 + policy.deadlineMs! }).tx;
    const patient = { ...policy, name: 'patient', deadlineMs: 3_600_000 };
    const changed = step(late, { kind: 'policyChanged', policy: patient, atMs: 40_000 }).tx;
    expect(changed.policy.name).toBe('patient');
    expect(view(changed, 3, null)).toMatchObject({ deadlineAtMs: 5 + policy.deadlineMs!, decision: { reason: { code: 'deadline' } } });
  });

  it('shows 1 MiB of results, and each of the others on request', () => {
    const ids = ['a', 'b', 'c', 'd'];
    const branches = ids.map((id, index) => ({
      ...plain,
      id,
      endpoint: { contract: `x.${id}` },
      after: ids.slice(index - 1, index),
      pivot: false,
    }));
    const result = JSON.stringify('x'.repeat(400_000));
    const started = begin(origin, { ...definition, branches }, policy);
    const tx = ids.reduce((before) => answer(before, { kind: 'succeeded', result }), started);
    const shown = (asked?: readonly string[]) => {
      const { branches: seen } = view(tx, 2, 11, asked);
      return seen.map(({ forward }) => [forward?.result !== undefined, forward?.resultOnRequest ?? false]);
    };
    const [yes, no] = [
      [true, false],
      [false, true],
    ];
    expect(shown()).toEqual([yes, yes, no, no]);
    expect(shown(['c', 'd'])).toEqual([no, no, yes, yes]);
  });

  it('shows the request, the decision with its reason, and the state of every branch', () => {
    const tx = answer(answer(begin(origin, definition, policy), { kind: 'succeeded', result: '{"left":3}' }), refusal, 9);
    expect(view(tx, 2, null)).toEqual({
      gid: 'g1',
      name: 'checkout',
      key: 'order-77',
      pattern: 'saga',
      driver: 'coordinator',
      policy: { name: 'standard', version: 1 },
      status: 'aborting',
      version: 2,
      mixed: false,
      paused: false,
      createdAtMs: 5,
      deadlineAtMs: 30_005,
      finishedAtMs: null,
      decision: {
        kind: 'abort',
        atMs: 9,
        reason: { branch: 'charge', code: 'INSUFFICIENT_FUNDS', message: 'balance 12.00, requested 40.00' },
      },
      branches: [
        {
          ...{ id: 'stock', contract: 'inventory.deduct', after: [], pivot: false, run: 'coordinator', attention: 'none' },
          forward: { op: 'action', outcome: 'succeeded', attempts: 1, result: { left: 3 }, times: { startedAtMs: 5, durationMs: 0 } },
          end: { op: 'compensate', outcome: 'none', attempts: 0 },
        },
        {
          ...{ id: 'charge', contract: 'payment.charge', after: ['stock'], pivot: false, run: 'coordinator', attention: 'none' },
          forward: {
            ...{ op: 'action', outcome: 'rejected', attempts: 1 },
            problem: { code: 'INSUFFICIENT_FUNDS', message: 'balance 12.00, requested 40.00' },
          },
          end: { op: 'compensate', outcome: 'none', attempts: 0 },
        },
      ],
    });
  });

  it('shows when and why a branch is retried', () => {
    const tx = answer(begin(origin, definition, policy), away, 1_000);
    expect(view(tx, 1, null).branches[0]).toMatchObject({
      attention: 'retrying',
      forward: { outcome: 'waiting', attempts: 1, nextAtMs: 1_200, problem: { code: 'connect_failed', message: 'nobody listens' } },
    });
  });
});

describe('the attention rows', () => {
  it('are empty while no problem exists', () => {
    expect(attentionOf(answer(begin(origin, definition, policy), ok), 'at rest', participantOf)).toEqual([]);
  });

  it('list a call that has failed for ten seconds, even if its transaction never rests', () => {
    const failedOnce = answer(begin(origin, definition, policy), away, 1_000);
    const rows = attentionOf(answer(failedOnce, away, 11_000), 'in memory', participantOf);
    expect(rows).toMatchObject([{ kind: 'retrying', code: 'connect_failed', sinceMs: 1_000 }]);
  });

  it('list a retry only while its transaction rests', () => {
    const tx = answer(begin(origin, definition, policy), away, 1_000);
    expect(attentionOf(tx, 'in memory', participantOf)).toEqual([]);
    expect(attentionOf(tx, 'at rest', participantOf)).toEqual([
      {
        ...{ branch: 'stock', kind: 'retrying', code: 'connect_failed', participant: 'inventory', sinceMs: 1_000 },
        ...{ op: 'action', cause: 'connect_failed', abortsAtMs: 5 + policy.deadlineMs! },
      },
    ]);
  });

  it('list paused transactions', () => {
    const tx = step(begin(origin, definition, policy), { kind: 'paused', by: 'ada', atMs: 7 }).tx;
    expect(attentionOf(tx, 'at rest', participantOf)).toEqual([
      { branch: '', kind: 'paused', code: 'paused', participant: '', sinceMs: 7, abortsAtMs: 5 + policy.deadlineMs! },
    ]);
  });

  it('list parked ops, and then mixed outcomes', () => {
    const parked = answer(answer(answer(answer(begin(origin, definition, policy), ok), refusal), ok), away, 40);
    expect(attentionOf(parked, 'in memory', participantOf)).toEqual([
      {
        ...{ branch: 'stock', kind: 'parked', code: 'attempts_exhausted', participant: 'inventory', sinceMs: 40 },
        ...{ op: 'compensate', cause: 'connect_failed' },
      },
    ]);
    const failed = step(parked, { kind: 'resolvedByHand', branch: 'stock', op: 'compensate', outcome: 'failed', by: 'ada', atMs: 50 }).tx;
    expect(view(failed, 4, 50)).toMatchObject({ status: 'aborted', mixed: true });
    expect(attentionOf(failed, 'at rest', participantOf)).toEqual([
      { branch: 'stock', kind: 'mixed', code: 'resolved_by_hand', participant: 'inventory', sinceMs: 50, op: 'compensate' },
    ]);
  });
});
