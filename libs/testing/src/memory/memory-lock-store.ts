/** The `LockStore` of a `MemoryDatabase`. */
import type { LockState, LockStore } from '@assent/engine';
import { type Definition, isFinal } from '@assent/protocol';
import type { MemoryDatabase } from './memory-database.js';

export class MemoryLockStore implements LockStore {
  /** @param reach is awaited before each operation, and throws while the database is unreachable. */
  constructor(
    private readonly database: MemoryDatabase,
    private readonly reach: () => Promise<void>,
  ) {}

  async read(id: string): Promise<LockState> {
    await this.reach();
    return this.stateOf(id);
  }

  async readQueued(afterId: string, limit: number): Promise<readonly LockState[]> {
    await this.reach();
    const ids = [...this.database.lockTickets.keys()].filter((id) => id > afterId).sort();
    return ids.slice(0, limit).map((id) => this.stateOf(id));
  }

  async readWaiters(id: string, limit: number): ReturnType<LockStore['readWaiters']> {
    await this.reach();
    const waiters = this.undecided(id).filter((gid) => gid !== this.database.lockHolders.get(id));
    return { waiting: waiters.length, waiters: waiters.slice(0, limit) };
  }

  async move(id: string, from: string | null, to: string | null): Promise<boolean> {
    await this.reach();
    const { lockHolders } = this.database;
    if ((lockHolders.get(id) ?? null) !== from) return false;
    if (to === null) lockHolders.delete(id);
    else lockHolders.set(id, to);
    return true;
  }

  async enqueue(id: string, gids: readonly string[], lastTicket: number): Promise<void> {
    await this.reach();
    const known = new Set(this.tickets(id).map(({ gid }) => gid));
    const added = gids.map((gid, index) => ({ gid, ticket: lastTicket + 1 + index })).filter(({ gid }) => !known.has(gid));
    const tickets = [...this.tickets(id), ...added].sort((a, b) => a.ticket - b.ticket || (a.gid < b.gid ? -1 : 1));
    this.database.lockTickets.set(id, tickets);
  }

  async dequeue(id: string, gids: readonly string[]): Promise<void> {
    await this.reach();
    const left = this.tickets(id).filter(({ gid }) => !gids.includes(gid));
    if (left.length === 0) this.database.lockTickets.delete(id);
    else this.database.lockTickets.set(id, left);
  }

  private tickets(id: string) {
    return this.database.lockTickets.get(id) ?? [];
  }

  private undecided(id: string): readonly string[] {
    return this.tickets(id)
      .map(({ gid }) => gid)
      .filter((gid) => this.database.transactions.get(gid)?.status === 'active');
  }

  private stateOf(id: string): LockState {
    const { lockHolders, transactions } = this.database;
    const holder = lockHolders.get(id) ?? null;
    const next = this.undecided(id).find((gid) => !transactions.get(gid)?.paused) ?? null;
    const state = { id, holder, next, lastTicket: this.tickets(id).at(-1)?.ticket ?? 0 };
    const row = transactions.get(holder ?? '');
    if (row === undefined || isFinal(row.status)) return { ...state, holderIs: 'ended' };
    return { ...state, holderIs: (JSON.parse(row.definition) as Definition).lock?.queuedBehind === undefined ? 'running' : 'queued' };
  }
}
