/** Ids for transactions and other records (UUIDv7), and the hash by which a retry is recognized. */
import { randomFillSync } from 'node:crypto';
import { v7 as uuidv7 } from 'uuid';

export { canonicalText, contentHash, NOT_REPEATABLE } from '@assent/transport/api';

const UUID_BYTES = 16;
/** Random bytes are generated in bulk. Generating them per gid costs twenty times as much, or 4% of a whole saga (the benchmark `saga`). */
const POOL_BYTES = 256 * UUID_BYTES;

const pool = new Uint8Array(POOL_BYTES);
let used = POOL_BYTES;

/** The timestamp of the latest id, and its sequence number within that millisecond. */
let [latestMs, sequence] = [0, 0];
let clock: { readonly nowMs: () => number } | null = null;

/**
 * Makes new ids take their timestamp from the database clock. All nodes must use the same clock, because lists are ordered by id and a
 * start request with an old gid is rejected.
 */
export function takeTimeOfIdsFrom(databaseClock: { readonly nowMs: () => number }): void {
  clock = databaseClock;
}

/** The time that a new id would contain, or `null` if ids do not follow the database clock. */
export function timeOfIdsMs(): number | null {
  return clock?.nowMs() ?? null;
}

/** A new UUIDv7 (RFC 9562), which is greater than those that this process has made before in the same millisecond. */
export function newGid(): string {
  const random = nextBytes();
  const msecs = timeOfIdsMs() ?? Date.now();
  // The sequence starts at a random value in the lower half of its range, which leaves room to increment it.
  sequence = msecs === latestMs ? sequence + 1 : new DataView(random.buffer).getUint32(0) >>> 1;
  latestMs = msecs;
  return uuidv7({ random, msecs, seq: sequence });
}

function nextBytes(): Uint8Array {
  if (used === POOL_BYTES) {
    randomFillSync(pool);
    used = 0;
  }
  used += UUID_BYTES;
  return pool.slice(used - UUID_BYTES, used);
}

/**
 * True for a UUIDv7, which contains its creation time. A start request with such a gid is always safe to retry, because it is rejected once
 * the gid is older than the retention period. With any other gid, a retry after the transaction was deleted starts it again.
 */
export function containsTimestamp(gid: string): boolean {
  return /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$/i.test(gid);
}
