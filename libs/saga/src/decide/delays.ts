/** Decides how long a run waits for a function that may be busy with I/O of its own, and keeps the timer for that wait. */
import { performance } from 'node:perf_hooks';
// These are imported because tests of sagas may replace the global timers.
import { clearTimeout, setTimeout } from 'node:timers';
import type { Promises } from '../promises/index.js';
import type { Rules } from '../read/rules.js';
import type { Ledger } from '../run/ledger.js';
import type { TimedCall } from '../run/purpose.js';

/** How long a run delays its response while the function is awaiting I/O that it started outside `saga.value`. */
const IO_WAIT_MS = 5_000;
/** The shorter delay for a promise that may or may not stand for I/O. If it is only a semaphore, for example, the delay is wasted. */
const POSSIBLE_IO_WAIT_MS = 1_000;
const WAIT_MS = { likely: IO_WAIT_MS, possible: POSSIBLE_IO_WAIT_MS, none: 0 };

interface DelayParts {
  readonly rules: Rules;
  readonly call: TimedCall;
  readonly ledger: Ledger;
  readonly promises: Promises;
}

export class Delays {
  private idleSinceMs: number | undefined;
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly parts: DelayParts) {}

  get forIoMs(): number {
    return WAIT_MS[this.parts.promises.pendingIo];
  }

  /** How long a function that has ended may take to request the remaining recorded entries. Only its helpers or I/O can still do so. */
  get afterExitMs(): number {
    return this.parts.promises.hasBackgroundWork ? IO_WAIT_MS : this.forIoMs;
  }

  /** The same for a function that is still running. */
  get forMissingMs(): number {
    const { rules, ledger } = this.parts;
    if (rules.givesUpEarly && ledger.open.size > 0 && this.forIoMs === 0) return POSSIBLE_IO_WAIT_MS;
    return [...ledger.open.values()].some(({ isNew }) => isNew) ? IO_WAIT_MS : Number.POSITIVE_INFINITY;
  }

  /** Notes that the function has requested something, so that the next wait starts anew. */
  restart(): void {
    this.idleSinceMs = undefined;
  }

  /** Calls `work` once the function has requested nothing for `waitMs`, or the deadline is reached. Replaces any earlier timer. */
  after(waitMs: number, work: () => void): void {
    const { call, promises } = this.parts;
    const nowMs = performance.now();
    this.idleSinceMs ??= nowMs;
    const leftMs = Math.min(this.idleSinceMs + waitMs, call.endsAtMs) - nowMs;
    this.cancel();
    if (leftMs <= 0) work();
    else this.timer = promises.callback(() => setTimeout(() => promises.endTurnSoon(), Math.ceil(leftMs)));
  }

  cancel(): void {
    clearTimeout(this.timer);
  }
}
