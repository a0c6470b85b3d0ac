/** Checks locks (K): no call of one transaction is sent between the first call and the end of another with the same lock. A waiter is refused only if its lock was overloaded. */
import { isFinal, missedDeadlineMs, type Transaction } from '@assent/protocol';
import type { Marks } from '../kernel/index.js';
import type { Findings } from './findings.js';

export class LockTurns {
  /** By the name of a lock, the transaction that has sent the latest call. */
  private readonly callers = new Map<string, string>();
  /** The locks at which a transaction has waited for most of its time, has started, and has missed its deadline. */
  private readonly overloaded = new Set<string>();

  constructor(
    private readonly stateOf: (gid: string) => Transaction | null,
    private readonly findings: Findings,
    private readonly marks: Marks,
  ) {}

  /** The owner of a transaction sends a call. The barrier absorbs the calls of a replaced node. */
  calls({ gid, definition: { lock, code } }: Transaction): void {
    if (lock === undefined) return;
    const before = this.stateOf(this.callers.get(lock.name) ?? gid)!;
    this.callers.set(lock.name, gid);
    if (before.gid === gid || before.gid === code?.chain?.previous) return;
    // A saga that has handed the lock to its successor has no calls left, although the hand-over may not be recorded yet.
    const successor = this.stateOf(before.definition.branches.at(-1)?.successor ?? '');
    if (isFinal((successor ?? before).status)) this.marks.reach('lock passed on');
    else this.findings.add('K', gid, `it calls while ${before.gid} holds the lock ${lock.name}`);
  }

  /** The decision of a transaction has become durable. */
  decided(tx: Transaction): void {
    const { lock } = tx.definition;
    const deadlineMs = missedDeadlineMs(tx);
    if (lock === undefined || deadlineMs === null) return;
    if ((lock.acquiredAtMs ?? 0) - tx.createdAtMs > deadlineMs / 2) this.overloaded.add(lock.name);
    if (!tx.decision!.reason!.message.includes('is overloaded')) return;
    if (this.overloaded.has(lock.name)) this.marks.reach('waiter refused');
    else this.findings.add('K', tx.gid, `it was refused although nothing showed that the lock ${lock.name} was overloaded`);
  }

  /** The transaction that is using the lock for which this one waits. */
  blockerOf({ definition: { lock } }: Transaction): string | undefined {
    return lock?.queuedBehind === undefined ? undefined : this.callers.get(lock.name);
  }
}
