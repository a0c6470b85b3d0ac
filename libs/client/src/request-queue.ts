/**
 * Requests that wait for one of the client's connections. They go in the order of their arrival until some time out and the oldest has
 * hardly any time left. If they went on so, each would be sent just before its timeout, and none would succeed. So the newest go first then,
 * and requests for accepted transactions before begins; the others time out unsent (adaptive LIFO).
 */

/** A request that has waited for this share of its timeout has hardly any time left. */
const LATE = 0.8;

type Kind = 'begin' | 'other';

interface Entry {
  readonly sinceMs: number;
  readonly timeoutMs: number;
  readonly go: () => void;
  older: Entry | null;
  newer: Entry | null;
}

/** The cause of the timeout of a request that was never sent. */
export class NoFreeConnection extends Error {
  override readonly name = 'NoFreeConnection';

  constructor(connections: number) {
    super(`none of the client's ${connections} connections became free, because it has more requests than are answered`);
  }
}

export class RequestQueue {
  private taken = 0;
  private timedOutAtMs = Number.NEGATIVE_INFINITY;
  private readonly waiting: Readonly<Record<Kind, Entries>> = { begin: new Entries(), other: new Entries() };
  private readonly whenIdle: (() => void)[] = [];

  constructor(
    readonly connections: number,
    private readonly nowMs = () => performance.now(),
  ) {}

  /** Waits for a connection, which the request keeps until `release`. Returns what is left of its timeout; `null`: it has got none. */
  async take(kind: Kind, timeoutMs: number): Promise<number | null> {
    if (this.taken < this.connections) {
      this.taken += 1;
      return timeoutMs;
    }
    const entries = this.waiting[kind];
    const sinceMs = this.nowMs();
    return new Promise((resolve) => {
      const go = () => {
        clearTimeout(timer);
        entries.remove(entry);
        resolve(Math.max(1, Math.ceil(sinceMs + timeoutMs - this.nowMs())));
      };
      const entry: Entry = { sinceMs, timeoutMs, go, older: null, newer: null };
      const timer = setTimeout(() => {
        entries.remove(entry);
        this.timedOutAtMs = this.nowMs();
        resolve(null);
      }, timeoutMs);
      entries.add(entry);
    });
  }

  /** `end`: whether the request has ended by its timeout. */
  release(end: 'in time' | 'timed out'): void {
    if (end === 'timed out') this.timedOutAtMs = this.nowMs();
    const next = this.next();
    if (next === null) this.taken -= 1;
    else next.go();
    if (this.taken === 0) for (const resolve of this.whenIdle.splice(0)) resolve();
  }

  /** Resolves when no request has a connection or waits for one. */
  async idle(): Promise<void> {
    if (this.taken > 0) await new Promise<void>((resolve) => this.whenIdle.push(resolve));
  }

  private next(): Entry | null {
    const { begin, other } = this.waiting;
    if (this.isLate(begin.oldest) || this.isLate(other.oldest)) return other.newest ?? begin.newest;
    return arrivalOf(other.oldest) <= arrivalOf(begin.oldest) ? other.oldest : begin.oldest;
  }

  private isLate(entry: Entry | null): boolean {
    if (entry === null) return false;
    const nowMs = this.nowMs();
    return nowMs - entry.sinceMs > entry.timeoutMs * LATE && nowMs - this.timedOutAtMs < entry.timeoutMs;
  }
}

function arrivalOf(entry: Entry | null): number {
  return entry?.sinceMs ?? Number.POSITIVE_INFINITY;
}

/** Entries in the order of their arrival. They are linked, because `shift` copies an array of tens of thousands. */
class Entries {
  oldest: Entry | null = null;
  newest: Entry | null = null;

  add(entry: Entry): void {
    entry.older = this.newest;
    if (this.newest === null) this.oldest = entry;
    else this.newest.newer = entry;
    this.newest = entry;
  }

  remove({ older, newer }: Entry): void {
    if (older === null) this.oldest = newer;
    else older.newer = newer;
    if (newer === null) this.newest = older;
    else newer.older = older;
  }
}
