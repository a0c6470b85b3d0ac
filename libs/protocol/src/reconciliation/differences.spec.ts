import {
  type BranchDefinition,
  type Definition,
  differenceOf,
  expectedBranches,
  load,
  lockOf,
  repairOps,
  type Status,
  shippedPolicies,
} from '../index.js';

const policy = shippedPolicies[0]!;
const origin = { gid: 'g', name: 'checkout', businessKey: null, createdBy: 'order', createdAtMs: 1_000 };

const branch = (id: string, changes: Partial<BranchDefinition> = {}): BranchDefinition => ({
  ...{ id, endpoint: { contract: `shop.${id}` }, payload: '{}', after: [], compensate: 'default', pivot: false, run: 'coordinator' },
  ...changes,
});

function ended(pattern: Definition['pattern'], status: Status, branches: readonly BranchDefinition[], progress: object = {}) {
  const definition = { pattern, driver: 'coordinator', policy: { name: policy.name, version: policy.version }, stepwise: false, branches };
  const image = { status, mixed: false, paused: false, definition: JSON.stringify(definition), progress: JSON.stringify(progress) };
  return load({ origin, image, policy, version: 2, finishedAtMs: 2_000 });
}

const stock = { participant: 'shop', branch: 'stock' };
const committedTcc = ended('tcc', 'committed', [branch('stock')]);
const abortedTcc = ended('tcc', 'aborted', [branch('stock')]);
const committedSaga = ended('saga', 'committed', [branch('stock')]);
const abortedSaga = ended('saga', 'aborted', [branch('stock')]);

describe('the recheck of a branch', () => {
  it.each([
    ['unconfirmed', committedTcc, 'held', ['confirm']],
    ['missing', committedTcc, null, ['try', 'confirm']],
    ['contradiction', committedTcc, 'rolled_back', []],
    ['unreleased', abortedTcc, 'held', ['cancel']],
    ['contradiction', abortedTcc, 'done', []],
    ['missing', committedSaga, null, ['action']],
    ['contradiction', committedSaga, 'refused', []],
    ['not_undone', abortedSaga, 'done', ['compensate']],
  ] as const)('finds %s', (difference, tx, held, ops) => {
    expect(differenceOf(tx, stock, held)).toBe(difference);
    expect(repairOps(tx, 'stock', difference)).toEqual(ops);
  });

  it('never undoes the effects of a transaction that has not got its lock, because an earlier run made them', () => {
    const locked = (tx: typeof abortedSaga, more = {}) => ({ ...tx, definition: { ...tx.definition, lock: { ...lockOf('k'), ...more } } });
    expect(differenceOf(locked(abortedSaga), stock, 'done')).toBe('contradiction');
    expect(differenceOf(locked(abortedTcc), stock, 'held')).toBe('contradiction');
    expect(differenceOf(locked(abortedSaga), stock, null)).toBeNull();
    expect(differenceOf(locked(abortedSaga, { acquiredAtMs: 1_500 }), stock, 'done')).toBe('not_undone');
  });

  it('finds branches that the coordinator does not know', () => {
    expect(differenceOf(null, stock, 'held')).toBe('unknown');
    expect(differenceOf(committedTcc, { ...stock, branch: 'other' }, 'done')).toBe('unknown');
    expect(differenceOf(committedTcc, { ...stock, participant: 'bank' }, 'done')).toBe('unknown');
    expect(differenceOf(null, stock, null)).toBeNull();
  });

  it.each([
    ['both agree', committedTcc, 'done'],
    ['both agree that there is no effect', abortedSaga, 'rolled_back'],
    ['the transaction is unfinished', ended('tcc', 'committing', [branch('stock')]), 'held'],
    ['an operator has sealed the branch', committedTcc, 'by_hand'],
    ['the payload purge has deleted its branches', ended('tcc', 'committed', []), 'done'],
  ] as const)('finds nothing if %s', (_why, tx, held) => {
    expect(differenceOf(tx, stock, held)).toBeNull();
  });
});

describe('the expected branches', () => {
  const states = (tx: ReturnType<typeof ended>) => expectedBranches(tx).map(({ branch: id, state }) => `${id} ${state}`);

  it('do not include those that an operator settled, or that failed', () => {
    const branches = ['by-hand', 'failed', 'done'].map((id) => branch(id));
    const progress = {
      'by-hand': { end: { is: 'succeeded', by: 'hand' } },
      failed: { end: { is: 'failed', code: 'NO', message: '' } },
    };
    expect(states(ended('tcc', 'committed', branches, { branches: progress }))).toEqual([
      'by-hand not_compared',
      'failed not_compared',
      'done done',
    ]);
  });

  it('of an aborted saga include steps without compensation whose outcome is known', () => {
    const branches = ['succeeded', 'refused', 'unanswered'].map((id) => branch(id, { compensate: 'none' }));
    const progress = { succeeded: { forward: { is: 'succeeded', attempts: 1 } }, refused: { forward: { is: 'rejected', attempts: 1 } } };
    expect(states(ended('saga', 'aborted', branches, { branches: progress }))).toEqual([
      'succeeded done',
      'refused nothing',
      'unanswered not_compared',
    ]);
  });

  it('include the steps behind the pivot, which are delivered', () => {
    const branches = [branch('pay', { pivot: true }), branch('mail', { after: ['pay'] })];
    const committed = ended('saga', 'committed', branches);
    expect(states(committed)).toEqual(['pay done', 'mail done']);
    expect(repairOps(committed, 'mail', 'missing')).toEqual(['deliver']);
    const refused = { branches: { pay: { forward: { is: 'rejected', attempts: 1 } } } };
    expect(states(ended('saga', 'aborted', branches, refused))).toEqual(['pay nothing', 'mail nothing']);
  });

  it('are none before the end, and none for branches with URLs', () => {
    expect(states(ended('tcc', 'aborting', [branch('stock')]))).toEqual([]);
    expect(states(ended('saga', 'committed', [branch('stock', { endpoint: { urls: { action: 'https://shop/' } } })]))).toEqual([]);
  });
});
