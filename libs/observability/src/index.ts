/**
 * The metrics, logs and traces of a coordinator. `EngineMonitor` produces all three from the engine's events, and writes them to the
 * outputs that `createLogger`, `EngineMetrics` and `openTracing` create. Other services use `ServiceMetrics`.
 */
export { type CallWatch, EngineMonitor, type FlowWatch, type MonitorParts } from './engine-monitor.js';
export { createLogger, type LoggerOptions, NestLogger } from './logger.js';
export {
  EventMetrics,
  type PurgedKind,
  ReconciliationMetrics,
  type ReconciliationStats,
  RetentionMetrics,
} from './metrics/background-metrics.js';
export { type Activity, type ActivityTotals, activityBetween, type CallActivity, EngineMetrics } from './metrics/engine-metrics.js';
export {
  type GaugeSources,
  type ParticipantLoads,
  registerCertificates,
  registerClock,
  registerGauges,
  registerProblems,
  registerProtection,
} from './metrics/gauges.js';
export { type Reading, ServiceMetrics } from './metrics/instruments.js';
export { type IncomingHeaders, openTracing, readTrace, type TracingOptions } from './tracing/tracing.js';
// Exported only as a type, because the class loads the OpenTelemetry SDK, which a process without tracing does not need.
export type { TransactionTracer } from './tracing/transaction-tracer.js';
