/** A `World` whose database can break its connections, and fail over to a replica that lacks the latest commits. */
import { MemoryDatabase, MemoryTransactionStore } from '../../../test/sim/simulator/stores/index.js';
import { World } from './world.js';

class BreakableStore extends MemoryTransactionStore {
  private lost: (() => void) | undefined;

  watchWriter(lost: () => void): void {
    this.lost = lost;
  }

  /** Like `disconnect`, but the node notices it without sending anything. */
  cut(): void {
    this.disconnect();
    this.lost?.();
  }
}

export class FailoverWorld extends World<MemoryDatabase, BreakableStore> {
  constructor(seed = 1) {
    super(
      (nowMs) => new MemoryDatabase(nowMs),
      (database) => new BreakableStore(database),
      seed,
    );
  }

  /** Returns a function that loses all commits from now on. */
  cutOffReplica(): () => void {
    const tables: Map<string, unknown>[] = [this.database.transactions, this.database.nodes, this.database.attention];
    const copies = tables.map((table) => ({ table, rows: [...table] }));
    return () => {
      for (const { table, rows } of copies) {
        table.clear();
        for (const [key, row] of rows) table.set(key, row);
      }
    };
  }
}
