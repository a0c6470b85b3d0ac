/** Lets a client's global transactions end before it closes. Nest waits for no message handler, and they would last until their deadlines. */
import { clearTimeout, setTimeout } from 'node:timers';
import { AssentUnavailableError } from './errors.js';
import { newGid } from './requests.js';
import { currentUnit } from './units/index.js';

/** Half of the time after which Docker kills a container. */
const FINISH_WITHIN_MS = 5_000;

export class RunningTransactions {
  private count = 0;
  private onIdle: (() => void) | undefined;
  private closing: Promise<void> | undefined;

  async run<T>(gid: string | undefined, transaction: () => Promise<T>): Promise<T> {
    // A running transaction may be waiting for one that it has started itself.
    if (this.closing !== undefined && currentUnit() === undefined) {
      // After an immediate error, a broker would redeliver its event again and again.
      await this.closing;
      throw new AssentUnavailableError(gid ?? newGid(), 'closed', null);
    }
    this.count += 1;
    try {
      return await transaction();
    } finally {
      this.count -= 1;
      if (this.count === 0) this.onIdle?.();
    }
  }

  closeWhenEnded(close: () => Promise<void>): Promise<void> {
    this.closing ??= this.untilIdle()
      .then(close)
      .finally(() => {
        // The client of a coordinator in the same process still works after it has been closed.
        this.closing = undefined;
      });
    return this.closing;
  }

  /** Only the first call waits, because several modules close the same client. */
  private async untilIdle(): Promise<void> {
    if (this.count === 0 || this.onIdle !== undefined) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, FINISH_WITHIN_MS);
      this.onIdle = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
