/** A clock that advances only when a test says so. Before each timer all pending promises run, so that every run is the same. */
import type { Uptime } from '@assent/protocol';
import { Heap } from 'heap-js';
import type { Clock, Timer } from '../src/ports.js';

/** Database time when the virtual clock starts. */
const EPOCH_MS = 1_790_000_000_000;

interface PendingTimer extends Timer {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
}

export class VirtualClock implements Clock {
  private nowMs = 1_000;
  private order = 0;
  private readonly timers = new Set<PendingTimer>();
  /** The timers in the order in which they run. A cancelled one stays here until its turn. */
  private readonly queue = new Heap<PendingTimer>((one, other) => one.atMs - other.atMs || one.order - other.order);
  private immediates: Array<() => void> = [];

  monotonicMs(): number {
    return this.nowMs;
  }

  /** The time that a database shows; it runs with this clock. */
  databaseMs(): number {
    return EPOCH_MS + this.nowMs;
  }

  after(delayMs: number, run: () => void): Timer {
    this.order += 1;
    const timer: PendingTimer = { atMs: this.nowMs + delayMs, order: this.order, run, cancel: () => this.timers.delete(timer) };
    this.timers.add(timer);
    this.queue.push(timer);
    return timer;
  }

  soon(run: () => void): void {
    this.immediates.push(run);
  }

  /** Advances by `ms`, from timer to timer. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms;
    await this.runPending();
    while (await this.next(untilMs)) await this.runPending();
    this.nowMs = untilMs;
  }

  /** Advances until the condition holds. Fails after `withinMs` of virtual time. */
  async until(what: string, condition: () => boolean, withinMs = 120_000): Promise<void> {
    const untilMs = this.nowMs + withinMs;
    await this.runPending();
    while (!condition()) {
      if (!(await this.next(untilMs))) throw new Error(`after ${withinMs} ms still not so: ${what}`);
      await this.runPending();
    }
  }

  /** Advances until the promise is settled, and returns its result. */
  async settled<T>(promise: Promise<T>, withinMs = 120_000): Promise<T> {
    let done = false;
    const watched = promise.finally(() => {
      done = true;
    });
    watched.catch(() => undefined);
    await this.until('the promise is settled', () => done, withinMs);
    return watched;
  }

  /** Runs everything that is pending without advancing the time. */
  async runPending(): Promise<void> {
    do {
      for (const run of this.immediates.splice(0)) run();
      await new Promise((resolve) => setImmediate(resolve));
    } while (this.immediates.length > 0);
  }

  /** Advances to the next timer and runs all that are due. False if there is none before `untilMs`. */
  private async next(untilMs: number): Promise<boolean> {
    const atMs = this.nextAtMs();
    if (atMs === Number.POSITIVE_INFINITY || atMs > untilMs) return false;
    this.nowMs = Math.max(this.nowMs, atMs);
    const due: PendingTimer[] = [];
    while (this.nextAtMs() <= this.nowMs) due.push(this.queue.pop()!);
    for (const timer of due) {
      // An earlier callback may have cancelled it.
      if (this.timers.delete(timer)) timer.run();
    }
    return true;
  }

  private nextAtMs(): number {
    while (this.queue.length > 0 && !this.timers.has(this.queue.peek()!)) this.queue.pop();
    return this.queue.peek()?.atMs ?? Number.POSITIVE_INFINITY;
  }
}

/** The clock of one process. After `stop` none of its timers fire. */
export class ProcessClock implements Clock {
  private isRunning = true;

  constructor(private readonly clock: VirtualClock) {}

  stop(): void {
    this.isRunning = false;
  }

  get isAlive(): boolean {
    return this.isRunning;
  }

  monotonicMs(): number {
    return this.clock.monotonicMs();
  }

  /** All processes of a test run on one machine, which never restarts. */
  uptime(): Uptime {
    return { boot: 'test', ms: this.clock.monotonicMs() };
  }

  after(delayMs: number, run: () => void): Timer {
    return this.clock.after(delayMs, () => {
      if (this.isRunning) run();
    });
  }

  soon(run: () => void): void {
    this.clock.soon(() => {
      if (this.isRunning) run();
    });
  }
}
