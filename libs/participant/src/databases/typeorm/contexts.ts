/** The context types for handlers in a service that uses TypeORM, where the transaction handle is an entity manager called `manager`. */

import type { EntityManager } from 'typeorm';
import type { EventContext } from '../../features/consumers/index.js';
import type { Cause } from '../../features/movements/index.js';
import type { CountedSnapshot } from '../../features/reconciliation/index.js';
import type { BranchDetails } from '../../service/contract/declarations.js';
import type { GroupDetails } from '../../service/contract/grouped.js';

/**
 * The context that a branch handler receives as its second argument: the details of the call, such as `gid` and `op`, and the handler's
 * local transaction (`manager`). In `confirm`, `cancel` and `compensate`, the context also holds the value that `try` or `action` returned.
 * `Result` is the type of that value after a round trip through JSON (so a `Date` becomes a string).
 */
export interface BranchContext<Result = unknown> extends BranchDetails<Result> {
  /**
   * The entity manager of the handler's local transaction. Make all writes through it, so that they commit atomically with the call's
   * deduplication record.
   */
  readonly manager: EntityManager;
}

/** The second argument of a handler under `grouped: true`. The first is a list of `GroupedCall`s. */
export interface GroupContext extends GroupDetails {
  /** The entity manager of the local transaction that all calls of the list share. Make all writes through it. */
  readonly manager: EntityManager;
}

/**
 * The context that an event handler receives as its second argument: its local transaction (`manager`), the name of the consumer, and the
 * number of the delivery attempt.
 */
export interface OutcomeContext extends Omit<EventContext, 'tx'> {
  /**
   * The entity manager of the handler's local transaction. Make all writes through it, so that they commit atomically with the inbox
   * (deduplication) row.
   */
  readonly manager: EntityManager;
}

export interface InvariantContext {
  /** An entity manager that reads from a single snapshot of the database. Any writes are rolled back. */
  readonly manager: EntityManager;
}

export interface TotalContext extends InvariantContext, Omit<CountedSnapshot, 'tx'> {}

/**
 * Identifies the operation that causes a set of quantity transfers (see `move`). In a branch handler, pass the handler's `BranchContext`.
 * In any other local transaction, choose your own `gid`, `branch` and `op`; the three values together identify the operation.
 */
export interface MovementCause extends Cause {
  readonly manager: EntityManager;
}
