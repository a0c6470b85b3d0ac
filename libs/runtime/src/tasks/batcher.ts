/**
 * Processes items in batches: items that arrive while one batch is running wait for the next batch. A service that stores many rows
 * concurrently then needs only one statement and one commit for several of them.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

const MAX_ITEMS = 64;
/** After this many milliseconds, the next batch starts even if the current one is stuck, such as on a locked row or a lost connection. */
const PATIENCE_MS = 250;

interface Entry<Item, Result> {
  readonly item: Item;
  readonly settle: (result: Result) => void;
  readonly fail: (error: unknown) => void;
}

/** Limits the total size of a batch. An item that exceeds `maxBytes` by itself gets a batch of its own. */
interface SizeLimit<Item> {
  readonly maxBytes: number;
  readonly bytesOf: (item: Item) => number;
}

export class Batcher<Item, Result> {
  private waiting: Entry<Item, Result>[] = [];
  private isRunning = false;
  /** A batch belongs to no single request, so it runs outside the `AsyncLocalStorage` contexts of the requests. */
  private readonly outside = AsyncLocalStorage.snapshot();

  /** `run` returns a result for each item, in their order. If it throws, it must have changed nothing. */
  constructor(
    private readonly run: (items: readonly Item[]) => Promise<readonly Result[]>,
    private readonly maxItems = MAX_ITEMS,
    private readonly sizeLimit?: SizeLimit<Item>,
  ) {}

  /** Adds an item and resolves with its result. If a batch fails, its items are retried individually, so each gets only its own error. */
  add(item: Item): Promise<Result> {
    return new Promise((settle, fail) => {
      this.waiting.push({ item, settle, fail });
      if (!this.isRunning) this.runNext();
    });
  }

  private runNext(): void {
    this.isRunning = this.waiting.length > 0;
    // `setImmediate` lets items that are added in the same turn of the event loop join the batch.
    if (this.isRunning) this.outside(() => setImmediate(() => this.runBatch()));
  }

  private runBatch(): void {
    const entries = this.waiting.splice(0, this.countFitting());
    let isNextStarted = false;
    const startNext = () => {
      clearTimeout(patience);
      if (!isNextStarted) this.runNext();
      isNextStarted = true;
    };
    const patience = setTimeout(startNext, PATIENCE_MS);
    void this.settle(entries).finally(startNext);
  }

  private countFitting(): number {
    const { maxItems, sizeLimit } = this;
    if (sizeLimit === undefined) return maxItems;
    let bytes = 0;
    for (const [at, { item }] of this.waiting.slice(0, maxItems).entries()) {
      bytes += sizeLimit.bytesOf(item);
      if (bytes > sizeLimit.maxBytes) return Math.max(1, at);
    }
    return maxItems;
  }

  private async settle(entries: readonly Entry<Item, Result>[]): Promise<void> {
    try {
      const results = await this.run(entries.map(({ item }) => item));
      for (const [index, { settle }] of entries.entries()) settle(results[index] as Result);
    } catch (error) {
      if (entries.length === 1) entries[0]?.fail(error);
      else await Promise.all(entries.map((entry) => this.settle([entry])));
    }
  }
}
