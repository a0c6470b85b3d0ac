/**
 * The metrics of a service's event consumers, for the service's own Prometheus registry: `DeliveryMetrics` counts deliveries by outcome,
 * and `OutcomeMetrics` adds dead letters and the lag.
 */
import type { Registry } from 'prom-client';
import { addGauge, addPurgeLag, DELAY_SECONDS, promClient, type ReadPurgeLag, scrapeRead } from '../../core/metrics.js';
import type { MetricRegistry } from '../../core/optional-packages.js';

interface OutcomeMetricsParts {
  readonly service: string;
  readonly purgeLagMs?: ReadPurgeLag;
  readonly deliveries: DeliveryMetrics;
  /** The number of waiting dead letters by consumer, including consumers that the service no longer has. */
  readonly waitingLetters: () => Promise<ReadonlyMap<string, number>>;
  /** Age of the oldest unacknowledged event by consumer, in milliseconds; empty while NATS is unavailable. */
  readonly lagsMs: () => Promise<ReadonlyMap<string, number>>;
}

/**
 * Prometheus metrics for the service's event consumers. Inject this class and add it to your prom-client registry.
 *
 * @example
 * ```ts
 * outcomeMetrics.registerIn(registry);
 * ```
 */
export class OutcomeMetrics {
  constructor(private readonly parts: OutcomeMetricsParts) {}

  /**
   * Adds the metrics `assent_consumer_*` to the registry. Call it only once. A scrape omits the dead letter metrics while the database is
   * unavailable, and the lag metrics while NATS is unavailable.
   */
  registerIn(registry: MetricRegistry): void {
    const { deliveries, waitingLetters, lagsMs, service, purgeLagMs } = this.parts;
    deliveries.registerIn(registry);
    if (purgeLagMs !== undefined) addPurgeLag(registry, service, 'inbox', purgeLagMs);
    this.gauge(registry, 'assent_consumer_dead_letters', 'Dead letters waiting for an operator', waitingLetters);
    this.gauge(registry, 'assent_consumer_lag_seconds', 'Age of the oldest unacknowledged event, 0 if there is none', async () => {
      const lags = await lagsMs();
      return new Map([...lags].map(([consumer, lagMs]) => [consumer, lagMs / 1_000]));
    });
  }

  private gauge(registry: MetricRegistry, name: string, help: string, read: () => Promise<ReadonlyMap<string, number>>): void {
    const { service } = this.parts;
    const present = scrapeRead(read);
    addGauge(registry, { name, help, labels: ['service', 'consumer'] }, async () =>
      [...((await present()) ?? [])].map(([consumer, value]) => [{ service, consumer }, value]),
    );
  }
}

/**
 * The outcome of an event's delivery. `repeated` is a duplicate, `stale` is older than an event that was already handled, `unwanted` has a
 * status that the handler does not subscribe to, `failed` will be redelivered, and `held` waits for a predecessor. `out_of_order` is counted in
 * addition to `handled`.
 */
export type DeliveryEnd = (typeof ENDS)[number];

const ENDS = ['handled', 'repeated', 'stale', 'unwanted', 'failed', 'dead_letter', 'held', 'out_of_order'] as const;

type Series = ReturnType<typeof seriesIn>;

/** Counts the events that are delivered to the consumers of a service, by outcome. */
export class DeliveryMetrics {
  private readonly consumers = new Set<string>();
  /** The metric series, or `null` until `registerIn` is called. */
  private series: Series | null = null;

  /** @param service the value of the label `service`. */
  constructor(private readonly service: string) {}

  registerIn(registry: MetricRegistry): void {
    this.series = seriesIn(registry as Registry);
    for (const consumer of this.consumers) this.zero(this.series, consumer);
  }

  /** Initializes a consumer's series to 0, because Prometheus sees no increase in a series that first appears with a nonzero value. */
  begin(consumer: string): void {
    if (this.consumers.has(consumer)) return;
    this.consumers.add(consumer);
    if (this.series !== null) this.zero(this.series, consumer);
  }

  /** Records the outcome of a delivery. `attempt` is 1 for an event's first delivery. */
  ended(consumer: string, outcome: DeliveryEnd, attempt: number): void {
    const { service } = this;
    this.series?.events.inc({ service, consumer, outcome });
    if (attempt > 1) this.series?.redeliveries.inc({ service, consumer });
  }

  /** Records that an event was handled `delayMs` after the change that it reports. Clock skew can make the delay negative. */
  handledAfter(consumer: string, delayMs: number): void {
    this.series?.delay.observe({ service: this.service, consumer }, Math.max(0, delayMs) / 1_000);
  }

  private zero({ events, redeliveries, delay }: Series, consumer: string): void {
    const { service } = this;
    for (const outcome of ENDS) events.inc({ service, consumer, outcome }, 0);
    redeliveries.inc({ service, consumer }, 0);
    delay.zero({ service, consumer });
  }
}

function seriesIn(registry: Registry) {
  const { Counter, Histogram } = promClient();
  const registers = [registry];
  return {
    events: new Counter({
      name: 'assent_consumer_events_total',
      help: 'Event deliveries, by outcome',
      labelNames: ['service', 'consumer', 'outcome'],
      registers,
    }),
    redeliveries: new Counter({
      name: 'assent_consumer_redeliveries_total',
      help: 'Repeated event deliveries',
      labelNames: ['service', 'consumer'],
      registers,
    }),
    delay: new Histogram({
      name: 'assent_consumer_delay_seconds',
      help: 'Time from the change of a transaction to the end of the handler',
      labelNames: ['service', 'consumer'],
      buckets: DELAY_SECONDS,
      registers,
    }),
  };
}
