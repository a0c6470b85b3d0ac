/**
 * Tracks the requests that are waiting for their effect to become durable, and their shared timeout. A request that times out fails with
 * `outcome_unknown`, because its effect may still be stored (docs/design.md#unknown-commits). The exception is a start request that was
 * never sent to the database: it is dropped, and fails with `store_unavailable`.
 */
import { EngineError } from '../api.js';
import { ChurnMap } from '../churn-map.js';
import type { Clock } from '../ports.js';
import type { StoredTransaction } from '../transaction-store.js';
import type { ActiveTransaction } from './active-transaction.js';

const RETRY_AFTER_MS = 1_000;

interface Expectation {
  readonly acknowledgement: Acknowledgement;
  readonly active: ActiveTransaction;
}

export class Expectations {
  /** The waiting requests, keyed by sequence number, oldest first. They expire in this order, because all have the same timeout. */
  private readonly pending = new ChurnMap<number, Expectation>();
  private lastNumber = 0;

  constructor(
    private readonly clock: Clock,
    private readonly withinMs: number,
    /** Removes a new transaction from memory that was never sent to the database. */
    private readonly evict: (active: ActiveTransaction) => void,
  ) {}

  /** Resolves once this revision of the transaction is durable. For a new transaction, revision 0 is its initial state. */
  expect(active: ActiveTransaction, revision: number): Promise<FlushOutcome> {
    this.lastNumber += 1;
    const number = this.lastNumber;
    const acknowledgement = new Acknowledgement(revision, this.clock.monotonicMs(), () => this.pending.delete(number));
    this.pending.set(number, { acknowledgement, active });
    active.addAcknowledgement(acknowledgement);
    return acknowledgement.promise;
  }

  /** Fails the requests that have timed out. Must be called periodically. */
  sweep(): void {
    const beforeMs = this.clock.monotonicMs() - this.withinMs;
    for (const { acknowledgement, active } of this.pending.values()) {
      if (acknowledgement.sinceMs > beforeMs) break;
      const isUnsent = active.durable === null && active.flushing === null;
      if (isUnsent) {
        const error = storeUnavailable(active.gid, 'The database is unreachable or slow, or this node is short of CPU time.');
        active.refuseAll(error);
        this.evict(active);
      } else {
        active.removeAcknowledgement(acknowledgement);
        acknowledgement.reject(outcomeUnknown(active.gid));
      }
    }
  }
}

export function outcomeUnknown(gid: string): EngineError {
  const detail = `It is unknown whether the request for transaction ${gid} was stored. Retry with the same gid.`;
  return new EngineError('outcome_unknown', detail, { gid, retryAfterMs: RETRY_AFTER_MS });
}

export function storeUnavailable(gid?: string, cause = 'The database is unreachable.'): EngineError {
  return new EngineError('store_unavailable', `${cause} Nothing was stored.`, { gid, retryAfterMs: RETRY_AFTER_MS });
}

/** The result of writing a change to the store. */
export type FlushOutcome =
  | { readonly kind: 'durable' }
  /** The change was not stored, because another node had changed the row. The request may be retried on the new row. */
  | { readonly kind: 'lost' }
  /** The gid of a new transaction already exists in the store, and this is its row. */
  | { readonly kind: 'existing'; readonly row: StoredTransaction };

export const DURABLE: FlushOutcome = { kind: 'durable' };
export const LOST: FlushOutcome = { kind: 'lost' };

/** A request that waits until its effect is durable. It is created with the change, and resolved when the writer has stored it. */
export class Acknowledgement {
  readonly promise: Promise<FlushOutcome>;
  private fulfil!: (outcome: FlushOutcome) => void;
  private refuse!: (error: EngineError) => void;

  constructor(
    /** The value of `ActiveTransaction.revision` that must be durable. */
    readonly revision: number,
    /** When the request started waiting, in monotonic time. `Expectations` measures the timeout from it. */
    readonly sinceMs: number,
    /** Called when the request is resolved or rejected, to cancel its timeout. */
    private readonly answered: () => void,
  ) {
    this.promise = new Promise<FlushOutcome>((resolve, reject) => {
      this.fulfil = resolve;
      this.refuse = reject;
    });
  }

  resolve(outcome: FlushOutcome): void {
    this.answered();
    this.fulfil(outcome);
  }

  reject(error: EngineError): void {
    this.answered();
    this.refuse(error);
  }
}
