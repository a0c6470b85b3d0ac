/**
 * Reads the idle transactions that are due. When many become due together, each node reads only its own
 * share of them, so that nodes neither read nor claim the same rows. Shares only save work: the version check of a claim decides who drives
 * a row.
 */
import type { Share, StoredTransaction, TransactionStore } from '../transaction-store.js';

/** How many rows are read as candidates. The node picks among them at random, so that several nodes rarely claim the same row. */
export const DUE_CANDIDATES = 1_000;
/** Fewer due rows than this are not divided, so that whichever node looks first can continue them. */
const CROWD = 32;

export class DueRows {
  /** Since when every read has found a crowd, in database time. */
  private crowdedSinceMs: number | null = null;

  /** @param patienceMs how long the rows of another share are left to their node, which may be full, frozen or shutting down. */
  constructor(
    private readonly store: Pick<TransactionStore, 'readDue'>,
    private readonly share: () => Share,
    private readonly patienceMs: number,
  ) {}

  /** Reads at most `limit` rows that are due from `fromMs` to `nowMs`. Of its own share, it reads only as many as are `wanted`. */
  async read(fromMs: number, nowMs: number, wanted: number, limit = DUE_CANDIDATES): Promise<readonly StoredTransaction[]> {
    const share = this.share();
    const readAll = () => this.store.readDue(nowMs, limit, fromMs);
    if (share.count === 1) return readAll();
    const oldest = await this.store.readDue(nowMs, CROWD, fromMs);
    this.crowdedSinceMs = oldest.length < CROWD ? null : Math.min(this.crowdedSinceMs ?? nowMs, nowMs);
    if (this.crowdedSinceMs === null) return oldest;
    if (nowMs - this.crowdedSinceMs < this.patienceMs) return this.store.readDue(nowMs, Math.min(wanted, limit), fromMs, share);
    // The first rows of the share may be ones that this node cannot claim, so it now reads past them.
    const own = await this.store.readDue(nowMs, limit, fromMs, share);
    const ownReachMs = own.length < limit ? nowMs : (own[0]?.dueAtMs ?? nowMs);
    if (ownReachMs - (oldest[0]?.dueAtMs ?? nowMs) < this.patienceMs) return own;
    return readAll();
  }
}
