/** MongoDB aborts the second writer of a document, where an SQL database would make it wait. This file supplies the waiting. */
import { setTimeout as pause } from 'node:timers/promises';
import { type Closure, withinMs } from '../../core/local/index.js';
import { isTransient } from './driver.js';

/** How long one repeated transaction may keep the next from starting, in milliseconds. The two may want different documents. */
const TURN_MS = 100;
/** The pause before a rerun is random, and its limit triples up to this value. */
const MAX_PAUSE_MS = 500;

export class Conflicts {
  private last: Promise<unknown> = Promise.resolve();

  constructor(private readonly lockWaitMs: number) {}

  /** Repeats an aborted transaction for `lockWaitMs`. The losers take turns, or they would keep aborting each other. */
  async repeat<T>(run: () => Promise<T>, closure: Closure | undefined): Promise<T> {
    const endsAtMs = Math.min(performance.now() + this.lockWaitMs, closure?.endsAtMs ?? Number.POSITIVE_INFINITY);
    const isLate = () => performance.now() > endsAtMs;
    let running = run();
    for (let runs = 1; ; runs += 1) {
      try {
        return await running;
      } catch (error) {
        if (!isTransient(error) || isLate() || closure?.mayRunAgain === false) throw error;
        await pause(Math.random() * Math.min(3 ** runs, MAX_PAUSE_MS));
        running = this.inTurn(() => (isLate() ? Promise.reject(error as Error) : run()));
      }
    }
  }

  /** The queue is bounded in time, because a run whose turn comes too late gives it up at once. */
  private inTurn<T>(run: () => Promise<T>): Promise<T> {
    const running = this.last.then(run);
    this.last = this.last.then(() => withinMs(TURN_MS, running)).catch(() => undefined);
    return running;
  }
}
