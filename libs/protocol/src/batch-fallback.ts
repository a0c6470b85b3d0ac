/** When the sender of batched calls or of shared requests falls back to single requests, and for how long. */

/** The pause after a batch has failed as a whole doubles, so that a gateway that refuses all batches sees few of them. */
const FIRST_PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 300_000;
/** A proxy keeps buffering until somebody reconfigures it, and each new trial delays some calls. */
const BUFFERED_PAUSE_MS = 3_600_000;

export class BatchPause {
  #pauseMs = 0;
  #untilMs = 0;

  /** `nowMs` reads a monotonic clock. */
  constructor(private readonly nowMs: () => number) {}

  get isOver(): boolean {
    return this.#pauseMs === 0 || this.nowMs() >= this.#untilMs;
  }

  served(): void {
    if (this.isOver) this.#pauseMs = 0;
  }

  /** Several batches that fail together count as one failure. */
  failed(): void {
    if (this.isOver) this.#begin(Math.min(MAX_PAUSE_MS, Math.max(FIRST_PAUSE_MS, this.#pauseMs * 2)));
  }

  /** Returns false if another buffered response has already begun this pause. */
  buffered(): boolean {
    if (this.#pauseMs === BUFFERED_PAUSE_MS && !this.isOver) return false;
    this.#begin(BUFFERED_PAUSE_MS);
    return true;
  }

  #begin(pauseMs: number): void {
    this.#pauseMs = pauseMs;
    this.#untilMs = this.nowMs() + pauseMs;
  }
}

/** 408, and nginx's 499, may come from a gateway that has waited for the receiver, as may every 5xx except "Not Implemented". */
export function isRefusalStatus(status: number): boolean {
  return status === 501 || (status >= 300 && status < 500 && status !== 408 && status !== 499);
}
