/** The arguments of a grouped handler, which takes the concurrent calls of one operation as a list. */
import type { BranchDetails } from './declarations.js';

export interface GroupedOption {
  /**
   * Passes the concurrent calls of each operation to its handler as a list of up to 64 `GroupedCall`s, which commit in one local
   * transaction. The handler returns nothing. If it throws, it runs again with shorter lists until the error belongs to one call.
   * Defaults to false.
   */
  readonly grouped?: boolean | undefined;
}

/**
 * One call in the list that a handler receives under `grouped: true`. Several calls of a list may name the same row.
 *
 * @example
 * ```ts
 * const rowsOf = (calls: GroupedCall<{ seat: string }>[]) => calls.map(({ gid, payload }) => ({ gid, seat: payload.seat }));
 * ```
 */
export interface GroupedCall<Payload = unknown>
  extends Pick<BranchDetails, 'gid' | 'branch' | 'contract' | 'op' | 'attempt' | 'begunAt' | 'traceparent'> {
  /** The output of the contract's schema. */
  readonly payload: Payload;
}

/** What all calls in the list of a grouped handler have in common. */
export type GroupDetails = Pick<BranchDetails, 'contract' | 'op'>;

/** The second argument of a grouped handler. `Tx` is the transaction handle of your database client. */
export interface Group<Tx = unknown> extends GroupDetails {
  /** The local transaction that all calls of the list share. Make all writes through it. */
  readonly tx: Tx;
}

/** Handles a list of calls. It has no result, because a result could not be assigned to one of them. */
export type GroupedHandler<Payload = unknown, Tx = unknown> = (calls: GroupedCall<Payload>[], group: Group<Tx>) => void | PromiseLike<void>;
