/** The gauges that show the current state of a coordinator and its database. They are computed at scrape time. */
import type { DispatchState, EngineState } from '@assent/engine';
import type { Registry } from 'prom-client';
import {
  callMetrics,
  type MetricEntry,
  nodeMetrics,
  protectionMetrics,
  storeMetrics,
  storeStatsMetrics,
  transactionMetrics,
} from './catalogue.js';
import { counter, gauge, recentReading, type Write } from './instruments.js';

/** For each participant, the number of calls in flight and of calls that are queued at its concurrency limit. */
export type ParticipantLoads = ReadonlyMap<string, { readonly inFlight: number; readonly queued: number }>;

/** The usage of the connection pool that the store (`libs/store`) uses for reads. */
interface PoolLoad {
  readonly open: number;
  readonly idle: number;
  readonly waiting: number;
}

/** Numbers that `libs/store` reads from the database. Times are database time in milliseconds. */
interface StoreStats {
  readonly nowMs: number;
  /** Unfinished transactions that no node has in memory. */
  readonly atRest: number;
  /** When the oldest unfinished transaction started, or when its delay or last sleep ended. It is `null` if there is none. */
  readonly oldestSinceMs: number | null;
  /** The same time without pauses and waits for locks. */
  readonly workingSinceMs: number | null;
  readonly attention: readonly { readonly kind: string; readonly participant: string; readonly count: number }[];
  readonly nodes: readonly { readonly state: string; readonly count: number }[];
}

/** The functions from which the gauges read their values. */
export interface GaugeSources {
  readonly engine: () => EngineState;
  readonly participants: () => ParticipantLoads;
  /** Returns the usage of the connection pool, or `null` for SQLite, which has no pool. */
  readonly pool: () => PoolLoad | null;
  /** Rejects while the database is unavailable, in which case the gauges that depend on it are omitted. */
  readonly storeStats: () => Promise<StoreStats>;
}

/** The states of a node. Each has its own series, whose value is 1 for the current state and 0 otherwise. */
const NODE_STATES = ['ready', 'starting', 'store_unavailable', 'draining', 'stopped', 'replaced'];
/** The kinds of attention rows. */
const KINDS = ['retrying', 'waiting', 'parked', 'paused', 'mixed'];

/** Registers every gauge of a coordinator. */
export function registerGauges(registry: Registry, sources: GaugeSources): void {
  registerEngine(registry, sources.engine);
  registerParticipants(registry, sources.participants);
  gauge(registry, storeMetrics.pool, (write) => {
    for (const [state, count] of Object.entries(sources.pool() ?? {})) write({ state }, count as number);
  });
  registerStoreStats(registry, sources.storeStats);
}

function registerEngine(registry: Registry, stateNow: () => EngineState): void {
  const nodeGauge = (of: MetricEntry, read: (state: EngineState) => number) => gauge(registry, of, (write) => write({}, read(stateNow())));
  nodeGauge(nodeMetrics.ready, ({ ready }) => (ready ? 1 : 0));
  nodeGauge(nodeMetrics.inMemory, ({ inMemory }) => inMemory);
  nodeGauge(nodeMetrics.waiters, ({ waiters }) => waiters);
  nodeGauge(storeMetrics.queueRows, ({ queueRows }) => queueRows);
  nodeGauge(callMetrics.inAir, ({ callsInAir }) => callsInAir);
  counter(registry, transactionMetrics.refused, (write) => write({}, stateNow().refused));
  gauge(registry, nodeMetrics.state, (write) => {
    const { ready, reason = 'starting' } = stateNow();
    const present = ready ? 'ready' : reason;
    for (const state of NODE_STATES) write({ state }, state === present ? 1 : 0);
  });
}

/** Registers the clock skew gauge. `aheadMs` returns how far this machine's clock is ahead of the database's. */
export function registerClock(registry: Registry, aheadMs: () => number): void {
  gauge(registry, nodeMetrics.clockAhead, (write) => write({}, aheadMs() / 1_000));
}

/** Registers the gauge for the expiry of the certificates that are in use at each scrape. */
export function registerCertificates(registry: Registry, expiries: () => Readonly<Record<string, Date | undefined>>): void {
  gauge(registry, nodeMetrics.certificateExpiry, (write) => {
    for (const [use, expiresAt] of Object.entries(expiries())) if (expiresAt !== undefined) write({ use }, expiresAt.getTime() / 1_000);
  });
}

function registerParticipants(registry: Registry, loadsNow: () => ParticipantLoads): void {
  const loadGauge = (of: MetricEntry, key: 'inFlight' | 'queued') =>
    gauge(registry, of, (write) => {
      for (const [participant, loads] of loadsNow()) write({ participant }, loads[key]);
    });
  loadGauge(callMetrics.inFlight, 'inFlight');
  loadGauge(callMetrics.queued, 'queued');
}

function registerStoreStats(registry: Registry, read: () => Promise<StoreStats>): void {
  const recent = recentReading(read);
  const storeGauge = (of: MetricEntry, show: (storeStats: StoreStats, write: Write) => void) =>
    gauge(registry, of, async (write) => {
      const storeStats = await recent();
      if (storeStats !== null) show(storeStats, write);
    });
  storeGauge(storeStatsMetrics.atRest, ({ atRest }, write) => write({}, atRest));
  const ageOf = (sinceMs: number | null, nowMs: number) => Math.max(0, nowMs - (sinceMs ?? nowMs)) / 1_000;
  storeGauge(storeStatsMetrics.oldest, ({ oldestSinceMs, nowMs }, write) => write({}, ageOf(oldestSinceMs, nowMs)));
  storeGauge(storeStatsMetrics.oldestWorking, ({ workingSinceMs, nowMs }, write) => write({}, ageOf(workingSinceMs, nowMs)));
  storeGauge(storeStatsMetrics.attention, ({ attention }, write) => {
    // Report 0 for a kind without rows, because Prometheus detects no increase in a series that has only just appeared.
    for (const kind of KINDS) if (!attention.some((row) => row.kind === kind)) write({ kind, participant: '' }, 0);
    for (const { kind, participant, count } of attention) write({ kind, participant }, count);
  });
  storeGauge(storeStatsMetrics.nodes, ({ nodes }, write) => {
    for (const state of ['alive', 'dead', 'stopped']) write({ state }, nodes.find((row) => row.state === state)?.count ?? 0);
  });
}

/** A problem of the console's overview. */
interface ShownProblem {
  readonly kind: string;
  readonly severity: string;
  readonly participant?: string | null;
  readonly flow?: string | undefined;
}

/** Registers the gauge of the console's problems. `series` are reported as 0 while there is no such problem. */
export function registerProblems(registry: Registry, series: readonly ShownProblem[], read: () => Promise<readonly ShownProblem[]>): void {
  // A slow read must not end an alert, so its result serves the next scrape.
  let latest: readonly ShownProblem[] | null = null;
  const refresh = recentReading(async () => {
    latest = await read();
  });
  gauge(registry, storeStatsMetrics.problems, async (write) => {
    await refresh();
    if (latest === null) return;
    const labelsOf = ({ kind, severity, participant, flow }: ShownProblem) => ({
      kind,
      severity,
      participant: participant ?? '',
      flow: flow ?? '',
    });
    for (const one of series) write(labelsOf(one), 0);
    const counts = new Map<string, number>();
    for (const labels of latest.map(labelsOf)) {
      const key = JSON.stringify(labels);
      counts.set(key, (counts.get(key) ?? 0) + 1);
      write(labels, counts.get(key)!);
    }
  });
}

/** The states of a circuit breaker. Each has its own series, whose value is 1 for the current state and 0 otherwise. */
const BREAKER_STATES = ['closed', 'half_open', 'open'];

/** Registers the metrics of circuit breakers, throttling and pauses. `statesNow` returns the state of each participant called so far. */
export function registerProtection(registry: Registry, statesNow: () => readonly DispatchState[]): void {
  const perParticipant = (of: MetricEntry, read: (state: DispatchState) => number) =>
    (of.kind === 'counter' ? counter : gauge)(registry, of, (write) => {
      for (const state of statesNow()) write({ participant: state.participant }, read(state));
    });
  perParticipant(protectionMetrics.paused, ({ pause }) => (pause === null ? 0 : 1));
  perParticipant(protectionMetrics.idle, ({ breaker }) => breaker.idleMs / 1_000);
  perParticipant(protectionMetrics.held, ({ held }) => held);
  perParticipant(protectionMetrics.wait, ({ waitMs }) => waitMs / 1_000);
  perParticipant(protectionMetrics.throttled, ({ throttle }) => throttle.contracts.length);
  perParticipant(protectionMetrics.throttledCalls, ({ throttle }) => throttle.heldTotal);
  perParticipant(protectionMetrics.opened, ({ breaker }) => breaker.openedTotal);
  gauge(registry, protectionMetrics.state, (write) => {
    for (const { participant, breaker } of statesNow()) {
      for (const state of BREAKER_STATES) write({ participant, state }, state === breaker.state ? 1 : 0);
    }
  });
}
