/**
 * Holds back writes to rows that another database session has locked, such as an administrator's open transaction. If such a row stayed in
 * the queue, every group commit would time out waiting for the lock, and the node could write nothing. The writes wait here until their
 * rows are unlocked.
 */
import type { Clock, Timer } from '../ports.js';
import type { TransactionStore } from '../transaction-store.js';
import type { WriteItem } from './batch.js';

const CHECK_EVERY_MS = 1_000;

export class LockedItems {
  private readonly items = new Map<string, WriteItem>();
  private timer: Timer | null = null;

  /** `free` returns an item to the writer's queue once its row is unlocked. */
  constructor(
    private readonly store: Pick<TransactionStore, 'readLocked'>,
    private readonly clock: Clock,
    private readonly free: (item: WriteItem) => void,
  ) {}

  get size(): number {
    return this.items.size;
  }

  has(gid: string): boolean {
    return this.items.has(gid);
  }

  /** Adds an item. It replaces an earlier one with the same gid. */
  keep(item: WriteItem): void {
    this.items.set(item.gid, item);
    this.timer ??= this.clock.after(CHECK_EVERY_MS, () => void this.check());
  }

  clear(): void {
    this.items.clear();
    this.timer?.cancel();
    this.timer = null;
  }

  /** Releases the items whose rows are no longer locked. If the store is unavailable, all items are kept. */
  private async check(): Promise<void> {
    const gids = [...this.items.keys()];
    const locked = new Set(await this.store.readLocked(gids).catch(() => gids));
    this.timer = null;
    for (const gid of gids) {
      const item = this.items.get(gid);
      if (item === undefined || locked.has(gid)) continue;
      this.items.delete(gid);
      this.free(item);
    }
    if (this.items.size > 0) this.timer = this.clock.after(CHECK_EVERY_MS, () => void this.check());
  }
}
