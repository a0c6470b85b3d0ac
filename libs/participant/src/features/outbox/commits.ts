/** Detects when a local transaction that has appended outbox messages commits, so that the relays can send them immediately. */

import { type LocalTransaction, transactionOf } from '../../core/sql/index.js';

/** The messages that one local transaction has appended to the outbox. */
export interface Appended {
  /** The gids of the global transactions that the relay should start right after the commit. */
  readonly gids: string[];
  /** The builders of all appended global transactions, each with the depth of the nested transaction whose rollback would undo it. */
  readonly transactions: Map<object, number>;
  hasEvents: boolean;
}

/** Tracks what each open local transaction has appended, and reports it after the commit. */
export interface Commits<Tx> {
  /** Returns the record for the local transaction behind `tx`, to which the outbox adds the messages that it appends. */
  appendedBy(tx: Tx): Appended;
  /** The value to store with a builder in `Appended.transactions`. */
  depthOf(tx: Tx): number;
  /** True if a local transaction has committed this builder's start request to the outbox. */
  hasCommitted(transaction: object): boolean;
}

/** Implements `Commits` for the transaction handles that the library passes to handlers. */
export class LentCommits implements Commits<unknown> {
  private readonly open = new WeakMap<LocalTransaction, Appended>();
  private readonly begun = new WeakSet<object>();

  /** The callback `committed` must not block. */
  constructor(private readonly committed: (appended: Appended) => void) {}

  appendedBy(tx: unknown): Appended {
    const local = transactionOf(tx);
    const present = this.open.get(local);
    if (present !== undefined) return present;
    const appended: Appended = { gids: [], transactions: new Map(), hasEvents: false };
    this.open.set(local, appended);
    local.afterCommit(() => {
      // A later rollback to a savepoint may have removed the message. In that case, only the table shows whether the builder was used.
      for (const [transaction, rollbacks] of appended.transactions) if (rollbacks === local.partialRollbacks) this.begun.add(transaction);
      this.committed(appended);
    });
    return appended;
  }

  depthOf(tx: unknown): number {
    return transactionOf(tx).partialRollbacks;
  }

  hasCommitted(transaction: object): boolean {
    return this.begun.has(transaction);
  }
}
