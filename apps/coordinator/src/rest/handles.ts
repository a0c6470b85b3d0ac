/** The shared dependencies that Nest injects into services: logs and metrics, the clock, the database and the engine. */
import { readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { isMainThread } from 'node:worker_threads';
import type { Clock, Engine, Timer } from '@assent/engine';
import type { EngineMetrics, EngineMonitor, TransactionTracer } from '@assent/observability';
import type { OpenedStore } from '@assent/store';
import { Injectable } from '@nestjs/common';
import type { Logger } from 'pino';
import type { DataSource } from 'typeorm';
import { ApiError } from './errors.js';

export abstract class Observers {
  readonly logger: Logger;
  readonly metrics: EngineMetrics;
  /** Converts the reports of the engine to log lines, metrics and spans. */
  readonly monitor: EngineMonitor;
  /** `null`: tracing is off. */
  readonly tracer: TransactionTracer | null;
}

/** The part of the logger that services need. A class, because Nest cannot inject an interface. */
export abstract class Log {
  abstract info(fields: object, message: string): void;
  abstract warn(fields: object, message: string): void;
  abstract error(fields: object, message: string): void;
}

/** The clock that features use. A running coordinator replaces it with `SynchronizedClock`. */
@Injectable()
export class WallClock {
  /** Milliseconds since the epoch. */
  nowMs(): number {
    return Date.now();
  }

  /** Monotonic time in milliseconds, for measuring durations. */
  monotonicMs(): number {
    return performance.now();
  }
}

const LARGEST_DIFFERENCE_MS = 5_000;

/** A clock that follows the database clock, so that all nodes agree on the age of stored data. */
export class SynchronizedClock extends WallClock {
  /** How far this machine's clock is ahead of the database clock, in milliseconds. Negative if it is behind. */
  aheadMs = 0;
  /** The latest reading of the database clock, and the monotonic time at which it was taken. */
  private reading: { readonly databaseMs: number; readonly atMs: number } | null = null;

  /** `aheadMs` rounded to whole seconds. Up to `LARGEST_DIFFERENCE_MS` counts as 0, because even NTP leaves small differences. */
  get differenceMs(): number {
    return Math.abs(this.aheadMs) > LARGEST_DIFFERENCE_MS ? Math.round(this.aheadMs / 1_000) * 1_000 : 0;
  }

  /** Returns the database time, or this machine's time until the database clock has first been read. */
  override nowMs(): number {
    return this.reading === null ? Date.now() : Math.round(this.reading.databaseMs + performance.now() - this.reading.atMs);
  }

  /** Synchronizes with the database clock. Only an offset beyond the query's round-trip interval counts as clock skew. */
  async follow(read: () => Promise<number>): Promise<void> {
    const beforeMs = Date.now();
    const databaseMs = await read();
    const afterMs = Date.now();
    this.aheadMs = databaseMs < beforeMs ? beforeMs - databaseMs : Math.min(0, afterMs - databaseMs);
    this.reading = { databaseMs, atMs: performance.now() };
  }
}

const boot = readBoot();

/** Returns the Linux boot id, which changes with every boot, or `undefined` on other systems. */
function readBoot(): string | undefined {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    return undefined;
  }
}

/** The clock for the engine and the transports. */
export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  uptime: () => (boot === undefined ? undefined : { boot, ms: Math.round(uptime() * 1_000) }),
  busyMs() {
    // Unlike CPU time, this includes the time for which a busy machine made the process wait for a core.
    if (isMainThread) return performance.eventLoopUtilization().active;
    // The transactions of an embedded coordinator also need the application's thread.
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  after(delayMs: number, run: () => void): Timer {
    // Round up, because Node truncates fractions: the timer would fire early, and the caller would have to sleep again repeatedly.
    const timer = setTimeout(run, Math.ceil(delayMs));
    return { cancel: () => clearTimeout(timer) };
  },
  soon(run: () => void): void {
    setImmediate(run);
  },
};

/**
 * Handles for store, engine and transports. `Runtime` sets them once the database is open, but the process accepts requests before that, so
 * services call `get` for each request. It throws `ApiError` `not_ready`, or `store_unavailable` while the database is unreachable.
 */
@Injectable()
export class StoreHandle {
  /** Follows the database clock. */
  readonly clock = new SynchronizedClock();
  /** `null` until the database is open. */
  current: OpenedStore | null = null;
  /** True if the last attempt to open the database failed. Irrelevant after a success, because `Runtime` then sets all handles at once. */
  isUnreachable = false;

  open(store: OpenedStore): this {
    this.current = store;
    return this;
  }

  get(): OpenedStore {
    return this.current ?? this.refuse();
  }

  get dataSource(): DataSource {
    return this.get().dataSource;
  }

  /** Creates the access object of a table, such as `JobTable`. */
  table<Table>(type: new (dataSource: DataSource) => Table): Table {
    return new type(this.dataSource);
  }

  /** Throws the error for a request that arrives before the database is open. */
  refuse(): never {
    if (this.isUnreachable) throw new ApiError('store_unavailable', 'The database is unreachable.');
    throw new ApiError('not_ready', 'The coordinator is still starting.');
  }

  async close(): Promise<void> {
    await this.current?.store.close();
  }
}

/** A handle for a component that is available only once the database is open. */
@Injectable()
export class Handle<Part> {
  /** `null` until the component has started. */
  current: Part | null = null;

  constructor(private readonly store: StoreHandle) {}

  get(): Part {
    return this.current ?? this.store.refuse();
  }
}

export class EngineHandle extends Handle<Engine> {}
