/**
 * The building blocks of the metrics: counters and histograms for high-frequency events, for which prom-client's own are too slow, and
 * gauges that are computed at scrape time. This file also contains `ServiceMetrics`, for services other than the coordinator.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { CachedRead } from '@assent/runtime/tasks';
import { Counter, collectDefaultMetrics, Gauge, type Metric, Registry } from 'prom-client';
import type { MetricEntry } from './catalogue.js';

/** The limit on label combinations per metric, which bounds the size of a scrape. Further combinations are counted as `other`. */
const MAX_SERIES = 2_000;
export const OTHER = 'other';
const SEPARATOR = '\n';

/** A fast counter for events that happen thousands of times a second. It counts in a map, which prom-client reads only at a scrape. */
export class Tally {
  readonly #counts = new Map<string, number>();

  /** `beforeScrape` is called before the counts are reported, and may add series. */
  constructor(entry: MetricEntry, registry: Registry, beforeScrape?: () => void) {
    counter(registry, entry, (write) => {
      beforeScrape?.();
      for (const [key, count] of this.#counts) {
        const values = key.split(SEPARATOR);
        write(Object.fromEntries(entry.labels.map((name, at) => [name, values[at] ?? ''])), count);
      }
    });
  }

  /** The counts, keyed by their label values joined with line feeds. */
  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  /** Starts the series at 0, so that Prometheus sees the first event as an increase. */
  startAtZero(...labelValues: readonly string[]): void {
    this.addMany(0, labelValues);
  }

  /** Counts one event with these label values, in the order of the label names. */
  add(...labelValues: readonly string[]): void {
    this.addMany(1, labelValues);
  }

  /** Counts `amount` events at once. */
  addMany(amount: number, labelValues: readonly string[]): void {
    const key = labelValues.join(SEPARATOR);
    const count = this.#counts.get(key);
    if (count !== undefined) this.#counts.set(key, count + amount);
    else if (this.#counts.size < MAX_SERIES) this.#counts.set(key, amount);
    else {
      const others = labelValues.map(() => OTHER).join(SEPARATOR);
      this.#counts.set(others, (this.#counts.get(others) ?? 0) + amount);
    }
  }
}

/** One series of a histogram: the measurements for one combination of label values. */
export class Series {
  /** The number of measurements in each bucket, not cumulative. The last bucket holds the values above all bounds. */
  readonly counts: number[];
  sum = 0;

  constructor(
    readonly labelValues: readonly string[],
    readonly bounds: readonly number[],
  ) {
    this.counts = Array.from({ length: bounds.length + 1 }, () => 0);
  }

  observe(value: number): void {
    const { bounds } = this;
    let at = 0;
    while (at < bounds.length && value > (bounds[at] as number)) at++;
    this.counts[at] = (this.counts[at] as number) + 1;
    this.sum += value;
  }
}

interface Sample {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

/**
 * A fast histogram for values that are measured thousands of times a second. prom-client's histogram looks up the series by its labels for
 * every measurement (0.4 us). Here the caller keeps a reference to the series, and a measurement only adds to it (0.02 us).
 */
export class SeriesHistogram {
  readonly #series = new Map<string, Series>();

  /** `bounds` lists the upper bounds of the buckets in ascending order. */
  constructor(
    entry: MetricEntry,
    private readonly bounds: readonly number[],
    registry: Registry,
  ) {
    histogram(registry, entry, () => [...this.#series.values()]);
  }

  /** Returns all series that have been created so far. */
  all(): Iterable<Series> {
    return this.#series.values();
  }

  /** The series of these label values, created on first use. */
  series(...labelValues: readonly string[]): Series {
    const key = labelValues.join('\n');
    return this.#series.get(key) ?? this.#add(key, labelValues);
  }

  #add(key: string, labelValues: readonly string[]): Series {
    if (this.#series.size >= MAX_SERIES && !labelValues.every((value) => value === OTHER))
      return this.series(...labelValues.map(() => OTHER));
    const series = new Series(labelValues, this.bounds);
    this.#series.set(key, series);
    return series;
  }
}

/** Registers a histogram whose series are kept elsewhere. `read` returns them at each scrape. */
export function histogram(registry: Registry, entry: MetricEntry, read: () => readonly Series[]): void {
  const described = { name: entry.name, help: entry.help, type: 'histogram', aggregator: 'sum' };
  const get = async () => ({ ...described, values: read().flatMap((series) => samplesOf(entry, series)) });
  // A registry needs only `name`, `get` and `reset`, but prom-client's types permit only its own four classes.
  registry.registerMetric({ ...described, get, reset: () => undefined } as unknown as Metric);
}

/** Converts a series to Prometheus samples, whose buckets are cumulative. */
function samplesOf({ name, labels: labelNames }: MetricEntry, series: Series): Sample[] {
  const labels = Object.fromEntries(labelNames.map((label, at) => [label, series.labelValues[at] ?? '']));
  let count = 0;
  const buckets = series.counts.map((inBucket, at) => {
    count += inBucket;
    return { metricName: `${name}_bucket`, labels: { le: series.bounds[at] ?? '+Inf', ...labels }, value: count };
  });
  return [...buckets, { metricName: `${name}_sum`, labels, value: series.sum }, { metricName: `${name}_count`, labels, value: count }];
}

/** How long a database read is cached: long enough to serve all metrics of one scrape, but less than the usual interval of 15 s. */
const FRESH_FOR_MS = 5_000;
/** How long a scrape waits for the database. By default Prometheus times out after 10 s, and would then get no metrics at all. */
const MAX_WAIT_MS = 2_000;

/**
 * Wraps a database read for use in metrics. The result is cached for five seconds, and the wait is limited, so that a slow database does
 * not block the other metrics. The returned function never rejects: it resolves with `null` if the read fails or is too slow.
 */
export function recentReading<Value>(read: () => Promise<Value>): () => Promise<Value | null> {
  const readOrNull = async () => {
    try {
      return await read();
    } catch {
      return null;
    }
  };
  const cached = new CachedRead(readOrNull, FRESH_FOR_MS);
  return () => Promise.race([cached.get(), pause(MAX_WAIT_MS, null, { ref: false })]);
}

export type Write = (labels: Readonly<Record<string, string>>, value: number) => void;

/** Registers a gauge whose values the callback `show` writes at each scrape. */
export function gauge(registry: Registry, { name, help, labels }: MetricEntry, show: (write: Write) => void | Promise<void>): void {
  new Gauge({
    name,
    help,
    labelNames: [...labels],
    registers: [registry],
    async collect() {
      this.reset();
      // Remove the default value 0 that prom-client gives a gauge without labels, so that an unknown value is omitted.
      if (labels.length === 0) this.remove();
      await show((labelValues, value) => this.set(labelValues, value));
    },
  });
}

/** A counter whose totals are kept elsewhere. `show` writes them at each scrape. */
export function counter(registry: Registry, { name, help, labels }: MetricEntry, show: (write: Write) => void): void {
  new Counter({
    name,
    help,
    labelNames: [...labels],
    registers: [registry],
    collect() {
      this.reset();
      show((labelValues, value) => this.inc(labelValues, value));
    },
  });
}

/** One value of a gauge. */
export interface Reading {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The metrics of a service in the example shop: the standard process metrics, and gauges that are read from its own database. */
export class ServiceMetrics {
  readonly #registry = new Registry();

  /** `service` is the name of the service, which is added as a label to its gauges and counters. */
  constructor(private readonly service: string) {
    collectDefaultMetrics({ register: this.#registry });
  }

  /** Adds a gauge that is read from the database at most every five seconds, and omitted if that fails. It also has the label `service`. */
  gauge(name: string, help: string, labels: readonly string[], read: () => Promise<readonly Reading[]>): void {
    const recent = recentReading(read);
    gauge(this.#registry, { name, kind: 'gauge', help, labels: ['service', ...labels] }, async (write) => {
      for (const reading of (await recent()) ?? []) write({ service: this.service, ...reading.labels }, reading.value);
    });
  }

  /** Adds a counter whose total the service keeps itself. `read` is called at each scrape. */
  counter(name: string, help: string, read: () => number): void {
    counter(this.#registry, { name, kind: 'counter', help, labels: ['service'] }, (write) => write({ service: this.service }, read()));
  }

  /** Adds metrics of another source, such as `OutcomeMetrics`. */
  include(metrics: { registerIn(registry: Registry): void }): void {
    metrics.registerIn(this.#registry);
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** The metrics in Prometheus' text format. */
  metrics(): Promise<string> {
    return this.#registry.metrics();
  }
}
