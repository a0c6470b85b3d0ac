/**
 * Does small pieces of work that may wait, such as refusals, in the time that the process has to spare (docs/design.md#admission): at once
 * while the event loop is idle now and then, and otherwise at a slow pace, with a limited wait.
 */
import { performance } from 'node:perf_hooks';

/** The pace without spare time. */
const EVERY_MS = 2;
const LONGEST_WAIT_MS = 1_000;
/** The idle time that permits one piece of work: about what a refused request costs, from its first byte to the last of its answer. */
const PIECE_MS = 0.1;
/** Idle time that can be saved for a burst. */
const MAX_SAVED_MS = 50;
const CHECK_EVERY_MS = 5;

interface LoopTime {
  readonly nowMs: () => number;
  /** How long the event loop has waited for events since the start of the process. */
  readonly idleMs: () => number;
}

const thisLoop: LoopTime = { nowMs: () => performance.now(), idleMs: () => performance.nodeTiming.idleTime };

export class SpareTime {
  /** Oldest first. It holds what has arrived within the longest wait. */
  private readonly waiting: { readonly work: () => void; readonly dueAtMs: number }[] = [];
  /** The idle time up to this value is spent. */
  private spentMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly time: LoopTime = thisLoop) {}

  /** `work` must not throw. */
  run(work: () => void): void {
    const last = this.waiting.at(-1);
    if (last === undefined && this.spend()) {
      work();
      return;
    }
    const nowMs = this.time.nowMs();
    this.waiting.push({ work, dueAtMs: Math.min((last?.dueAtMs ?? nowMs) + EVERY_MS, nowMs + LONGEST_WAIT_MS) });
    if (last === undefined) this.checkLater();
  }

  private checkLater(): void {
    setTimeout(() => {
      const nowMs = this.time.nowMs();
      const staying = this.waiting.findIndex(({ dueAtMs }) => !this.spend() && dueAtMs > nowMs);
      const due = this.waiting.splice(0, staying < 0 ? this.waiting.length : staying);
      if (this.waiting.length > 0) this.checkLater();
      for (const { work } of due) work();
    }, CHECK_EVERY_MS);
  }

  /** Takes the idle time for one piece of work. False if there is too little. */
  private spend(): boolean {
    const idleMs = this.time.idleMs();
    const spentMs = Math.max(this.spentMs, idleMs - MAX_SAVED_MS) + PIECE_MS;
    if (spentMs > idleMs) return false;
    this.spentMs = spentMs;
    return true;
  }
}
