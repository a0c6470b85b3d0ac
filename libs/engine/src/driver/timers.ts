/** The two timers of a transaction in memory: one wakes it for a deadline or a retry, and one starts a write that is not urgent. */
import type { ActiveTransaction } from './active-transaction.js';
import type { DriverLoop, DriverPorts } from './driver-ports.js';
import type { StalledCalls } from './stalled-calls.js';

/** The shortest delay of a timer. It prevents a busy loop if something is always due at once. */
const MIN_WAKE_MS = 1;
/** Every write includes all progress, so a lazy write is delayed by an additional `lazyFlushMs` per this many characters of progress. */
const LARGE_PROGRESS_CHARS = 1_048_576;

export class Timers {
  constructor(
    private readonly ports: Pick<DriverPorts, 'options' | 'scheduler' | 'time' | 'writer'>,
    private readonly driver: DriverLoop,
    private readonly stalled: StalledCalls,
  ) {}

  cancel(active: ActiveTransaction): void {
    active.wakeTimer?.cancel();
    active.lazyFlushTimer?.cancel();
  }

  /** Schedules a write that is not urgent: progress that no request waits for, or giving up ownership of an idle transaction. */
  flushLazily(active: ActiveTransaction): void {
    if (active.lazyFlushTimer !== null) return;
    active.lazyFlushTimer = this.ports.scheduler.after(this.ports.options.lazyFlushMs * (1 + active.progressChars / LARGE_PROGRESS_CHARS), {
      due: () => {
        active.lazyFlushTimer = null;
        if (active.isInMemory && active.flushing === null) this.ports.writer.enqueue(active);
        else this.driver.advance(active);
      },
    });
  }

  /** Sets the time of the next `woke` event, or with `null` cancels it. */
  wakeAt(active: ActiveTransaction, atMs: number | null): void {
    if (active.wakeAtMs === atMs && (active.wakeTimer !== null || atMs === null)) return;
    active.wakeTimer?.cancel();
    active.wakeTimer = null;
    active.wakeAtMs = atMs;
    if (atMs !== null) this.armWake(active, Math.max(MIN_WAKE_MS, this.ports.time.untilMs(atMs)));
  }

  private armWake(active: ActiveTransaction, delayMs: number): void {
    active.wakeTimer = this.ports.scheduler.after(delayMs, {
      due: () => {
        active.wakeTimer = null;
        this.woke(active);
      },
    });
  }

  private woke(active: ActiveTransaction): void {
    const atMs = this.ports.time.nowMs();
    const earlyByMs = (active.wakeAtMs ?? atMs) - atMs;
    const delayMs = Math.max(earlyByMs, this.stalled.wakeDelayMs(active));
    if (delayMs > 0) this.armWake(active, delayMs);
    else if (this.driver.stepOnly(active, { kind: 'woke', atMs })) this.driver.advance(active);
  }
}
