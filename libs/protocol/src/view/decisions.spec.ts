import type { BranchView, OpView } from './branch.js';
import { branchDecisionOf } from './decisions.js';
import type { TransactionView } from './transaction.js';

function branch(outcome?: OpView['outcome']): BranchView {
  const end = outcome === undefined ? null : ({ op: 'commit', outcome, attempts: 1 } as const);
  return { id: 'debit', contract: 'bank.debit', after: [], pivot: false, run: 'coordinator', forward: null, end, attention: 'none' };
}

const open: TransactionView = {
  ...{ gid: 'g', name: 'transfer', key: null, pattern: 'xa', driver: 'coordinator', policy: { name: 'xa', version: 1 } },
  ...{
    status: 'active',
    version: 1,
    mixed: false,
    paused: false,
    createdAtMs: 0,
    deadlineAtMs: 10_000,
    finishedAtMs: null,
    decision: null,
  },
  branches: [branch()],
};
const committing: TransactionView = { ...open, status: 'committing', decision: { kind: 'commit', atMs: 5 }, branches: [branch('waiting')] };

describe('the decision on a prepared branch', () => {
  it.each<[string, TransactionView, string]>([
    ['is open', open, 'undecided'],
    ['is to commit', committing, 'commit'],
    ['is to abort', { ...committing, decision: { kind: 'abort', atMs: 5 } }, 'abort'],
    ['was made for this branch by an operator', { ...committing, branches: [branch('by_hand')] }, 'by_hand'],
    ['was given up for this branch by an operator', { ...committing, branches: [branch('failed')] }, 'by_hand'],
    ['is known without its branches', { ...committing, finishedAtMs: 9, branches: [] }, 'by_hand'],
  ])('%s', (_what, view, decision) => {
    expect(branchDecisionOf(view, 'bank', 'debit')).toBe(decision);
  });

  it('is not told to other participants, whatever their names begin with', () => {
    expect([branchDecisionOf(committing, 'ban', 'debit'), branchDecisionOf(committing, 'bank', 'credit')]).toEqual(['unknown', 'unknown']);
  });
});
