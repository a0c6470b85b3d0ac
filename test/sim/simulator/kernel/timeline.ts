/**
 * Virtual time and the event queue. Each event runs in its own immediate, and Node runs all microtasks between two immediates. So all
 * pending promises are settled before the next event, and runs are reproducible.
 */
import { Heap } from 'heap-js';

interface Happening {
  readonly atMs: number;
  readonly order: number;
  run: (() => void) | null;
}

interface Cancellable {
  cancel(): void;
}

/** Immediates per turn of Node's event loop, because a turn costs as much as several events. */
const EVENTS_PER_TURN = 64;
/** Detects endless loops. */
const MAX_EVENTS = 400_000;

export class Timeline {
  private readonly queue = new Heap<Happening>(earliestFirst);
  private order = 0;
  private timeMs = 0;
  private count = 0;

  /** Virtual milliseconds since the start of the run. */
  get nowMs(): number {
    return this.timeMs;
  }

  get events(): number {
    return this.count;
  }

  after(delayMs: number, run: () => void): Cancellable {
    this.order += 1;
    const happening: Happening = { atMs: this.timeMs + Math.max(0, delayMs), order: this.order, run };
    this.queue.add(happening);
    return {
      cancel: () => {
        happening.run = null;
      },
    };
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.after(ms, resolve);
    });
  }

  /** Advances the time until `isDone`, which is checked after each event, or by `maxMs`. Rejects with the error of an event. */
  run(maxMs: number, isDone: () => boolean = () => false): Promise<void> {
    const untilMs = this.timeMs + maxMs;
    return new Promise((resolve, reject) => {
      let isOver = false;
      const end = (finish: () => void) => {
        isOver = true;
        finish();
      };
      const one = () => {
        if (isOver) return;
        try {
          if (isDone() || !this.next(untilMs)) end(resolve);
        } catch (error) {
          end(() => reject(error instanceof Error ? error : new Error(String(error))));
        }
      };
      const turn = () => {
        for (let event = 0; event < EVENTS_PER_TURN; event += 1) setImmediate(one);
        setImmediate(() => {
          if (!isOver) turn();
        });
      };
      turn();
    });
  }

  /** Runs the next event before `untilMs`. False if there is none; the time is then `untilMs`. */
  private next(untilMs: number): boolean {
    for (;;) {
      const next = this.queue.peek();
      if (next === undefined || next.atMs > untilMs) {
        this.timeMs = untilMs;
        return false;
      }
      this.queue.pop();
      if (next.run === null) continue;
      this.timeMs = next.atMs;
      this.count += 1;
      if (this.count > MAX_EVENTS) throw new Error(`more than ${MAX_EVENTS} events: something goes round in a circle`);
      next.run();
      return true;
    }
  }
}

function earliestFirst(one: Happening, other: Happening): number {
  return one.atMs - other.atMs || one.order - other.order;
}
