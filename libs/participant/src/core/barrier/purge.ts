/** Deletes the barrier rows that no call can need any more (docs/design.md#retention-of-barrier-rows). */
import { MAX_RECENT_GIDS } from '@assent/protocol';
import type { BarrierStore, PurgeBounds } from './port.js';

/** Returns those of the transactions that are unfinished, or that finished at or after `cutoffMs`. Throws if it cannot find out. */
export type FindRecent = (gids: readonly string[], cutoffMs: number) => Promise<readonly string[]>;

/** An upper bound on the clock skew between coordinator and participant. Signatures are already rejected at a skew of five minutes. */
export const CLOCK_DIFFERENCE_MS = 3_600_000;

/** The purge batch size. It limits how long locks are held, and how many transactions are listed in one request to the coordinator. */
const PURGE_BATCH = MAX_RECENT_GIDS;
const MAX_PURGE_BATCHES = 500;

interface PurgeTimes {
  readonly nowMs: number;
  readonly retentionMs: number;
  /** Every transaction that started before this time has finished. */
  readonly endedBeforeMs: number;
}

type Store = Pick<BarrierStore<unknown>, 'purgeBatch'>;

/**
 * Returns the number of purged branches. Calls `findRecent` only if a long-running transaction holds back the low watermark
 * `endedBeforeMs`.
 */
export async function purgeRows(store: Store, { nowMs, retentionMs, endedBeforeMs }: PurgeTimes, findRecent?: FindRecent): Promise<number> {
  const expiredMs = nowMs - retentionMs;
  const certain = { begunMs: Math.min(expiredMs, endedBeforeMs), keptMs: Math.min(expiredMs, endedBeforeMs - CLOCK_DIFFERENCE_MS) };
  const purged = await purgeBatches(store, certain);
  if (findRecent === undefined || endedBeforeMs >= expiredMs) return purged;
  const spare = { among: (gids: readonly string[]) => findRecent(gids, expiredMs), renewAtMs: nowMs };
  return purged + (await purgeBatches(store, { begunMs: expiredMs, keptMs: expiredMs, spare }));
}

async function purgeBatches(store: Store, bounds: PurgeBounds): Promise<number> {
  let purged = 0;
  for (let batch = 0; batch < MAX_PURGE_BATCHES; batch += 1) {
    const { branches, more } = await store.purgeBatch(bounds, PURGE_BATCH);
    purged += branches;
    if (!more) break;
  }
  return purged;
}
