/**
 * The table of transaction patterns (docs/internals/design.md#one-state-machine-for-all-patterns): saga, TCC, XA and message. The state machine reads only its columns, and
 * never checks which pattern a transaction has.
 */

export type PatternName = 'saga' | 'tcc' | 'xa' | 'message';

/**
 * All ops of a branch, plus the two that call the initiator: `check` for a transactional message and `next` for a saga as code. Only inline
 * steps use `run` and `undo`, so that an initiator cannot pass a forged history to a saga function as the payload of an ordinary step.
 */
export type Op =
  | 'action'
  | 'try'
  | 'prepare'
  | 'confirm'
  | 'commit'
  | 'deliver'
  | 'compensate'
  | 'cancel'
  | 'rollback'
  | 'check'
  | 'next'
  | 'run'
  | 'undo';

export interface Pattern {
  /** The op that does the work before the decision; `null` if the coordinator calls no such op (message). */
  readonly forwardOp: Op | null;
  /** The op that commits a branch after the decision to commit, or `null` if the forward op already commits its work (saga). */
  readonly commitOp: Op | null;
  /** The op of steps after a pivot, which are called after the decision and have no forward op. */
  readonly afterPivotOp: Op | null;
  readonly rollbackOp: Op | null;
  /** The op that asks the initiator at the deadline whether it has committed. If this is `null`, the deadline aborts the transaction. */
  readonly askOp: Op | null;
  /** With `strict` and `declared`, a branch is rolled back after the branches that depend on it. With `none`, `after` is not allowed. */
  readonly rollbackOrder: 'strict' | 'declared' | 'none';
  /** The order, by registration, in which a dtm transaction calls commit and rollback ops one at a time. `null` means no special order. */
  readonly dialectEndOrder: 'first-to-last' | 'last-to-first' | null;
  /** True if branches hold resources until the decision. A policy without a deadline is then rejected. */
  readonly deadlineRequired: boolean;
  /** True if a branch holds database locks from its forward op until its commit or rollback, which therefore must not be delayed. */
  readonly holdsLocks: boolean;
  /**
   * What triggers the commit: the success of all forward ops (`branches`), or alternatively the initiator's submit. In a pattern without
   * forward ops, a transaction that the coordinator drives is committed as soon as it is accepted.
   */
  readonly decidedBy: 'branches' | 'branches-or-initiator';
}

export const patterns: Readonly<Record<PatternName, Pattern>> = {
  /**
   * Steps take effect (`action`) in the order that the initiator declares. If a step is rejected, the earlier steps are compensated in
   * reverse order. At most one step is the pivot, which cannot be compensated. Its success commits the saga, and the steps after it are
   * retried until they succeed (`deliver`).
   */
  saga: {
    forwardOp: 'action',
    commitOp: null,
    afterPivotOp: 'deliver',
    rollbackOp: 'compensate',
    askOp: null,
    rollbackOrder: 'strict',
    dialectEndOrder: null,
    deadlineRequired: false,
    holdsLocks: false,
    decidedBy: 'branches',
  },
  /**
   * Try, confirm, cancel: `try` reserves what a branch needs, and then either all branches get `confirm` or all get `cancel`. The outcomes
   * of the `try` calls decide the transaction, unless the initiator registers the branches one by one and decides itself.
   */
  tcc: {
    forwardOp: 'try',
    commitOp: 'confirm',
    afterPivotOp: null,
    rollbackOp: 'cancel',
    askOp: null,
    rollbackOrder: 'declared',
    dialectEndOrder: 'last-to-first',
    deadlineRequired: true,
    holdsLocks: false,
    decidedBy: 'branches-or-initiator',
  },
  /**
   * Two-phase commit across databases: every branch does its work in a local transaction and prepares it (`prepare`), and then all branches
   * commit or all roll back. Unlike TCC branches, XA branches hold row locks until then, and the initiator cannot order them.
   */
  xa: {
    forwardOp: 'prepare',
    commitOp: 'commit',
    afterPivotOp: null,
    rollbackOp: 'rollback',
    askOp: null,
    rollbackOrder: 'none',
    dialectEndOrder: 'first-to-last',
    deadlineRequired: true,
    holdsLocks: true,
    decidedBy: 'branches-or-initiator',
  },
  /**
   * The coordinator delivers a message to every branch, retrying until all have accepted it. A message that the coordinator drives is
   * committed as soon as it is accepted. A transactional message, which its initiator drives, is delivered if and only if the initiator's
   * local transaction has committed. If the submit is lost, the coordinator asks the initiator at the deadline (`check`).
   */
  message: {
    forwardOp: null,
    commitOp: 'deliver',
    afterPivotOp: null,
    rollbackOp: null,
    askOp: 'check',
    rollbackOrder: 'declared',
    dialectEndOrder: null,
    deadlineRequired: false,
    holdsLocks: false,
    decidedBy: 'branches-or-initiator',
  },
};

/**
 * The priority of a call that is queued for a participant. `unlocks` commits or rolls back an XA branch, which releases database locks.
 * `frees` commits or rolls back any other branch, which releases resources such as a reservation. All other calls are `normal`.
 */
export type CallPriority = 'unlocks' | 'frees' | 'normal';

/** The priority of each commit and rollback op. Messages are omitted, because their branches hold no resources before delivery. */
const priorities: ReadonlyMap<string, CallPriority> = new Map(
  Object.values(patterns)
    .filter(({ forwardOp }) => forwardOp !== null)
    .flatMap(({ commitOp, rollbackOp, holdsLocks }) =>
      [commitOp, rollbackOp].filter((op) => op !== null).map((op) => [op, holdsLocks ? 'unlocks' : 'frees'] as const),
    ),
);

/** Returns the priority of an op. `deliver` is `normal`, because it releases nothing and a backlog of messages would delay new work. */
export function priorityOf(op: string): CallPriority {
  return priorities.get(op === 'undo' ? 'compensate' : op) ?? 'normal';
}
