/** The view of one branch of a transaction, and of its operations. */
import type { BranchId, EpochMs } from '../model/definition.js';
import type { Refusal } from '../model/outcome.js';
import type { CallTimes } from '../model/transaction.js';
import type { Op } from '../patterns.js';
import type { CodeStepView } from './code.js';

/** The state of one operation of a branch, such as its `try` or its `compensate`. */
export interface OpView {
  readonly op: Op;
  /**
   * - `none`: not called yet, as far as the coordinator knows.
   * - `waiting`: the last call had no valid response, and a retry is scheduled.
   * - `unknown`: the last call had no valid response, and no retry is scheduled.
   * - `skipped`: not needed.
   * - `by_hand`: succeeded, according to an operator.
   * - `failed`: will never succeed, according to an operator.
   */
  readonly outcome: 'none' | 'waiting' | 'in_flight' | 'pending' | 'unknown' | 'succeeded' | 'rejected' | 'skipped' | 'by_hand' | 'failed';
  readonly attempts: number;
  /** The participant's result. It is an `ExactJson`, which keeps the original text, if it is long or `JSON.parse` would change it. */
  readonly result?: unknown;
  /** Set if the result was discarded because it was too large to store. */
  readonly resultLeftOut?: true;
  /** Set if the result was too large for this response. Request the results of this branch separately to get it. */
  readonly resultOnRequest?: true;
  /** Why the last call did not succeed: the code of a rejection, or a code such as `timeout` or `http_500`. */
  readonly problem?: Refusal;
  /** The details of a rejection, if the participant has sent any. */
  readonly details?: unknown;
  /** When the next retry or poll is due. */
  readonly nextAtMs?: EpochMs;
  /** When the successful call was sent, and how long it took, if known. */
  readonly times?: CallTimes;
}

/**
 * The state of one branch of a transaction: its forward operation, and the operation that commits it or rolls it back.
 *
 * @example
 * const { branches } = await checkout.run({ wait: 'final' });
 * const rejected = branches.filter(({ forward }) => forward?.outcome === 'rejected');
 */
export interface BranchView extends CodeStepView {
  readonly id: BranchId;
  readonly contract?: string;
  readonly urls?: Readonly<Partial<Record<Op, string>>>;
  readonly after: readonly BranchId[];
  readonly pivot: boolean;
  readonly run: 'coordinator' | 'self';
  readonly forward: OpView | null;
  /** The commit or rollback operation. It is `null` if there is no decision yet, or if the branch has no such operation. */
  readonly end: OpView | null;
  /** Why an operator may want to look at this branch. */
  readonly attention: 'none' | 'retrying' | 'parked' | 'failed';
}
