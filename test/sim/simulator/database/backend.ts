/** The databases of the simulator: real adapters of the store over data in memory. */
import type { TransactionStore } from '@assent/engine';
import { MemoryDatabase, MemoryTransactionStore, prepareSqliteInMemory } from '../stores/index.js';

export interface Backend {
  /** Runs every operation in microtasks only, without I/O. */
  readonly store: Omit<TransactionStore, 'readPolicies'>;
  delete(gids: readonly string[]): void;
  /** Saves the data, and returns a function that restores it. */
  snapshot(): () => void;
  close(): void;
}

/** `nowMs`: the database's clock, milliseconds since the epoch. */
export type OpenBackend = (nowMs: () => number) => Backend;

/** The SQLite adapter over a database in memory. Throws if its driver cannot be loaded. */
export function prepareSqlite(): Promise<OpenBackend> {
  return prepareSqliteInMemory();
}

export const openMemory: OpenBackend = (nowMs) => {
  const database = new MemoryDatabase(nowMs);
  const tables = [
    database.transactions,
    database.nodes,
    database.attention,
    database.attempts,
    database.audit,
    database.commands,
    database.lockHolders,
    database.lockTickets,
  ] as Map<string, unknown>[];
  return {
    store: new MemoryTransactionStore(database),
    delete: (gids) => {
      for (const gid of gids) database.transactions.delete(gid);
      for (const { id, gid } of database.commands.values()) if (gids.includes(gid)) database.commands.delete(id);
    },
    snapshot: () => {
      const copies = tables.map((table) => new Map(table));
      return () => {
        for (const [index, table] of tables.entries()) restore(table, copies[index]!);
      };
    },
    close: () => undefined,
  };
};

function restore(table: Map<string, unknown>, copy: ReadonlyMap<string, unknown>): void {
  table.clear();
  for (const [key, row] of copy) table.set(key, row);
}
