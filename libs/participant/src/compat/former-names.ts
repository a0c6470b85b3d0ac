/** The deprecated exports of `assent/participant`: former names, and internals that `ParticipantModule` sets up by itself. */
import type { EntityManager } from 'typeorm';
import { SqlBarrierStore as AnyBarrierStore } from '../core/sql/index.js';

export type {
  /** @deprecated Use `BarrierAnswer`, which is the same type. */
  BarrierAnswer as Answer,
  /** @deprecated Inject `Barrier` instead of building one. */
  BarrierRows,
  /** @deprecated Inject `Barrier` instead of building one. */
  BarrierStore,
  /** @deprecated Inject `Barrier` instead of building one. */
  HeldRow,
  /** @deprecated Inject `Barrier` instead of building one. */
  NewRow,
  /** @deprecated Inject `Barrier` instead of building one. */
  PurgeBounds,
} from '../core/barrier/index.js';
export {
  /** @deprecated Use the list `participantMigrations`. */
  AddBarrierKeptAt1766100000000,
  /** @deprecated Use the list `participantMigrations`. */
  CreateBranchBarrier1764000000000,
} from '../databases/migrations/barrier.migration.js';
export {
  /** @deprecated Declare an `@XaBranch`, for which `ParticipantModule` creates the barrier. */
  XaBarrier,
  /** @deprecated Declare an `@XaBranch`, for which `ParticipantModule` creates the barrier. */
  type XaDatabase,
} from '../databases/typeorm/xa/xa-barrier.js';
export {
  /** @deprecated Use `DeadLetterService`, which is the same class. */
  DeadLetterService as DeadLetterDesk,
} from '../features/outcomes/index.js';

/**
 * Stores the deduplication records in the table `branch_barrier` of the service's own database.
 *
 * @example
 * const store = new SqlBarrierStore(transactions);
 * @deprecated Inject `Barrier` instead of building one.
 */
export const SqlBarrierStore: typeof AnyBarrierStore<EntityManager> = AnyBarrierStore<EntityManager>;
/** @deprecated Inject `Barrier` instead of building one. */
export type SqlBarrierStore = AnyBarrierStore<EntityManager>;
