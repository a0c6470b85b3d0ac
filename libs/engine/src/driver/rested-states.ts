/**
 * Remembers the last state of each long transaction that this node has stored without an owner (docs/internals/storage.md#ownership).
 * Otherwise each signal would read and parse all earlier entries again. Another node may have changed the row, so it is always read.
 */
import { isFinal, isLong, type Plan, type StoredText, type Transaction } from '@assent/protocol';
import { ChurnMap } from '../churn-map.js';
import type { Timer } from '../ports.js';
import type { RowWithState } from '../rows.js';
import type { ActiveTransaction } from './active-transaction.js';
import type { DriverPorts } from './driver-ports.js';

/** Requests that are further apart than this cost a node little, even if each loads the whole transaction. */
const REMEMBERED_MS = 60_000;
/** The share of `maxInMemoryChars` that the states may use in addition to it. It is small, because they keep their serialized pieces. */
const MEMORY_SHARE = 1 / 16;

interface Rested {
  readonly state: Transaction;
  /** The flush that has written the state. A version would not identify it, because it is used again after the database has lost commits. */
  readonly flush: string | null;
  readonly texts: readonly StoredText[] | undefined;
  readonly chars: number;
  readonly expiry: Timer;
}

export class RestedStates {
  /** Oldest first. */
  private readonly byGid = new ChurnMap<string, Rested>();
  private chars = 0;

  constructor(private readonly ports: Pick<DriverPorts, 'store' | 'scheduler' | 'options'>) {}

  /** Call it when a write has left the transaction without an owner. */
  stored({ gid, current: state, flush, storedTexts: texts, chars }: ActiveTransaction, { idle }: Plan): void {
    const { scheduler, options } = this.ports;
    const maxChars = options.maxInMemoryChars * MEMORY_SHARE;
    this.forget(gid);
    if (isFinal(state.status) || chars > maxChars || (texts === undefined && !isLong(state.definition))) return;
    // The reply to a call in flight is dropped, and only a load lets the call be sent again.
    if (!idle) return;
    this.byGid.set(gid, { state, flush, texts, chars, expiry: scheduler.after(REMEMBERED_MS, { due: () => this.forget(gid) }) });
    this.chars += chars;
    for (const oldest of this.byGid.keys()) {
      if (this.chars <= maxChars) return;
      this.forget(oldest);
    }
  }

  /** Reads a row, but none of the texts that this node remembers. Throws `StoreUnavailableError`. */
  async read(gid: string): Promise<RowWithState | null> {
    const rested = this.byGid.get(gid);
    const row = await this.ports.store.read(gid, rested?.texts);
    return row !== null && row.flush === rested?.flush ? { ...row, state: rested.state } : row;
  }

  private forget(gid: string): void {
    const rested = this.byGid.get(gid);
    if (rested === undefined) return;
    rested.expiry.cancel();
    this.byGid.delete(gid);
    this.chars -= rested.chars;
  }
}
