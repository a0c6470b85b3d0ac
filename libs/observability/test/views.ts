/** Builders for the engine's reports, and a logger that records its lines. */
import type { BranchCall } from '@assent/engine';
import type { BranchView, TransactionView } from '@assent/protocol';
import type { LevelWithSilent, Logger } from 'pino';
import { createLogger, EngineMetrics, EngineMonitor, type MonitorParts, type TransactionTracer } from '../src/index.js';

export function aView(of: Partial<TransactionView> = {}): TransactionView {
  return {
    gid: 'g-1',
    name: 'checkout',
    key: 'order-77',
    pattern: 'tcc',
    driver: 'coordinator',
    policy: { name: 'standard', version: 1 },
    status: 'committed',
    version: 3,
    mixed: false,
    paused: false,
    createdAtMs: 1_000,
    deadlineAtMs: null,
    finishedAtMs: 1_041,
    decision: { kind: 'commit', atMs: 1_020 },
    branches: [],
    ...of,
  };
}

/** Prepared after 10 ms, committed 35 ms later. */
export const aBranch: BranchView = {
  ...{ id: 'debit', contract: 'bank.debit', after: [], pivot: false, run: 'coordinator', attention: 'none' },
  forward: { op: 'prepare', outcome: 'succeeded', attempts: 1, times: { startedAtMs: 1_000, durationMs: 10 } },
  end: { op: 'commit', outcome: 'succeeded', attempts: 1, times: { startedAtMs: 1_040, durationMs: 5 } },
};

export const aCall: BranchCall = {
  gid: 'g-1',
  branch: 'stock',
  op: 'try',
  attempt: 2,
  endpoint: { contract: 'inventory.reserve' },
  payload: '{"card":"4111-1111"}',
  timeoutMs: 3_000,
  begunAtMs: 1_000,
};

export function recordingLogger(level: LevelWithSilent): { readonly logger: Logger; readonly lines: Record<string, unknown>[] } {
  const lines: Record<string, unknown>[] = [];
  const logger = createLogger({
    level,
    name: 'coordinator',
    destination: { write: (line) => lines.push(JSON.parse(line) as Record<string, unknown>) },
  });
  return { logger, lines };
}

/** A monitor with its metrics and log lines. */
export function monitorAt(level: 'info' | 'debug', tracer: TransactionTracer | null = null, more: Partial<MonitorParts> = {}) {
  const metrics = new EngineMetrics();
  const { logger, lines } = recordingLogger(level);
  const monitor = new EngineMonitor({ metrics, logger, tracer, traceIdOf: (gid) => `trace of ${gid}`, ...more });
  return { monitor, metrics, lines };
}
