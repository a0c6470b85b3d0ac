/**
 * Passes the time that a stalled transaction has lost on to those that wait for it: its parent, the waiters for its lock, and theirs in
 * turn. They may be idle or on another node. The end of the stall is early enough, because no outcome could have reached them before it.
 */
import { lacksLock, lockIdOf, type Transaction } from '@assent/protocol';
import { EngineError } from '../api.js';
import { StoreUnavailableError } from '../transaction-store.js';
import type { DriverPorts } from './driver-ports.js';

/** Further waiters of one lock keep their deadlines. */
const MAX_WAITERS = 1_000;
const MAX_QUEUED_READS = 10_000;

export class StallNotices {
  /** The transactions that have got the time of the latest stall back. A parent of ten stalled children must get it only once. */
  private readonly excused = new Set<string>();
  private lastRead = Promise.resolve();
  private queuedReads = 0;

  constructor(
    private readonly ports: DriverPorts,
    private readonly isStalled: (gid: string) => boolean,
  ) {}

  stallBegins(): void {
    this.excused.clear();
  }

  /** Called for a transaction that has got `forMs` back. */
  passOn(tx: Transaction, forMs: number): void {
    this.excused.add(tx.gid);
    const { code, lock } = tx.definition;
    if (code?.parent !== undefined && !code.parent.isDetached) this.tell(code.parent.gid, forMs);
    if (lock === undefined || lacksLock(tx)) return;
    this.inTurn(async () => {
      const { waiters } = await this.ports.store.locks.readWaiters(lockIdOf(tx), MAX_WAITERS);
      for (const gid of waiters) this.tell(gid, forMs);
    });
  }

  private tell(gid: string, forMs: number): void {
    if (this.excused.has(gid) || this.isStalled(gid)) return;
    this.excused.add(gid);
    const { relatives } = this.ports;
    this.inTurn(async () => {
      const tx = await relatives.read(gid);
      if (tx === null) return;
      relatives.notify(gid, { kind: 'stalled', forMs }).catch((error: unknown) => this.report(error));
      this.passOn(tx, forMs);
    });
  }

  /** Reads run one at a time, because the database has only just come back. */
  private inTurn(read: () => Promise<void>): void {
    if (this.queuedReads >= MAX_QUEUED_READS) return;
    this.queuedReads += 1;
    this.lastRead = this.lastRead.then(async () => {
      await read().catch((error: unknown) => this.report(error));
      this.queuedReads -= 1;
    });
  }

  /** A notice is not repeated. Without it, the transaction keeps its deadline. */
  private report(error: unknown): void {
    if (error instanceof StoreUnavailableError || error instanceof EngineError) this.ports.monitor.ignored('stall_not_passed_on');
    else this.ports.monitor.alarm('loop_failed', String(error));
  }
}
