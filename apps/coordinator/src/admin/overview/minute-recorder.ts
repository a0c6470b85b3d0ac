/** Writes a report about this node to the table `minute`, every few seconds if it has changed. All nodes read it for the console. */
import type { Engine } from '@assent/engine';
import { type Activity, type ActivityTotals, activityBetween } from '@assent/observability';
import { Injectable } from '@nestjs/common';
import { EngineHandle, Log, Observers, StoreHandle } from '../../rest/handles.js';
import { RefusedWaits } from '../../rest/http/problems.js';
import { PeriodicService } from '../../rest/periodic-task.js';
import { FlowCounter } from '../flows/flow-counter.js';
import type { FlowRow } from '../flows/flow-history.js';
import { MINUTE_MS, Minutes, type ParticipantReport } from '../participants/node-reports.js';
import { ParticipantService } from '../participants/participant.service.js';

/** Interval between reports, in milliseconds. Other nodes see this node's state with up to this delay. */
const EVERY_MS = 3_000;
/** Limits their part of a row to about 100 kB. */
const MAX_PARTICIPANTS = 100;
const MAX_ABORT_CODES = 20;

@Injectable()
export class MinuteRecorder extends PeriodicService {
  /** The current minute's row, with the metric totals at its start. A report contains the increase since then. */
  private minute: { readonly node: string; readonly atMs: number; readonly totals: ActivityTotals } | null = null;
  /** The metrics in the latest report. */
  private reported: ActivityTotals | null = null;
  /** The row that was written last. */
  private written = '';

  constructor(
    private readonly store: StoreHandle,
    private readonly engine: EngineHandle,
    private readonly participants: ParticipantService,
    private readonly observers: Observers,
    log: Log,
    private readonly waits: RefusedWaits,
    private readonly flows?: FlowCounter,
  ) {
    super({ everyMs: EVERY_MS, log, failureMessage: 'Recording the activity failed' });
  }

  /** The first report includes what happened between the start and its round. */
  override onApplicationBootstrap(): void {
    this.reported = this.observers.metrics.totals();
    super.onApplicationBootstrap();
  }

  /** Writes a report now. What happens between the end of a minute and the next report is still counted in that minute. */
  async round(): Promise<void> {
    const engine = this.engine.current;
    const { ready, incarnation } = engine?.state() ?? { ready: false, incarnation: null };
    if (engine === null || !ready || incarnation === null) return;
    const atMs = Math.floor(engine.participants().nowMs / MINUTE_MS) * MINUTE_MS;
    const totals = this.observers.metrics.totals();
    // A new incarnation has rows of its own, which continue where those of the previous one ended.
    if (this.minute?.node !== incarnation) {
      this.minute = { node: incarnation, atMs, totals: this.reported ?? totals };
      this.flows?.beginRow();
    }
    await this.write(engine, incarnation, this.minute.atMs, activityBetween(this.minute.totals, totals));
    this.reported = totals;
    if (this.minute.atMs === atMs) return;
    // The first row of a new minute has no activity yet, but it carries this node's current state.
    this.minute = { node: incarnation, atMs, totals };
    this.flows?.beginRow();
    await this.write(engine, incarnation, atMs, activityBetween(totals, totals));
  }

  private async write(engine: Engine, node: string, atMs: number, activity: Activity): Promise<void> {
    const { oldestAtMs } = await this.store.get().outbox.backlog(node);
    const report: FlowRow['report'] = {
      ...activity,
      ...this.flows?.report(),
      aborted: largest(activity.aborted, MAX_ABORT_CODES, (count) => count),
      calls: largest(activity.calls, MAX_PARTICIPANTS, ({ answered, refused, failed }) => answered + refused + failed),
      callsInFlight: engine.state().callsInAir,
      eventsSinceMs: oldestAtMs,
      clockAheadMs: this.store.clock.differenceMs,
      refusals: engine.admission?.recentRefusals().slice(0, MAX_PARTICIPANTS) ?? [],
      refusedWaits: this.waits.at(this.store.clock.nowMs()),
      participants: this.participants.reportsOf(engine.participants().states).filter(isNotable).slice(0, MAX_PARTICIPANTS),
    };
    const row = { atMs, node, body: JSON.stringify(report) };
    const text = JSON.stringify(row);
    if (text === this.written) return;
    await this.store.table(Minutes).write(row);
    this.written = text;
  }
}

/** False for participants about which there is nothing to report. */
function isNotable({ state, inFlight, queued }: ParticipantReport): boolean {
  return (
    inFlight + queued > 0 || (state !== null && (state.breaker.state !== 'closed' || state.held > 0 || state.throttle.contracts.length > 0))
  );
}

function largest<Value>(
  all: Readonly<Record<string, Value>>,
  max: number,
  sizeOf: (value: Value) => number,
): Readonly<Record<string, Value>> {
  const entries = Object.entries(all);
  if (entries.length <= max) return all;
  return Object.fromEntries(entries.toSorted(([, a], [, b]) => sizeOf(b) - sizeOf(a)).slice(0, max));
}
