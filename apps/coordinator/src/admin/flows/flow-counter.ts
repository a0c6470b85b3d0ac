/** Counts what the engine reports by flow, for this node's row in the table `minute` (docs/internals/operators.md#what-the-console-counts). */
import type { BranchCall } from '@assent/engine';
import type { FlowWatch } from '@assent/observability';
import {
  abortKindOf,
  commitBranch,
  initiatorBranch,
  inlineStepNameOf,
  localTransactionAt,
  type Outcome,
  type TransactionView,
} from '@assent/protocol';
import { Injectable } from '@nestjs/common';
import { Observers, StoreHandle } from '../../rest/handles.js';
import {
  abortsOf,
  addAborts,
  addDurations,
  addFaults,
  addStep,
  bucketOf,
  type FlowCounts,
  faultKinds,
  INVALID_PAYLOAD,
  noCounts,
  PLAYGROUND_READS,
  sumByName,
} from './flow-counts.js';

/** How many names are told apart between two reports. Faults may add as many again, so that names with ids cannot hide them. */
const MAX_NAMES = 1_000;
/** A minute has 20 reports, unless they cannot be written. */
const MAX_TICKS = 40;

/** The part of a node's report that concerns flows. A stored report may lack it. */
export interface FlowReport {
  readonly flows: readonly FlowCounts[];
  /** The outcomes of all flows between one report and the next, from which those of the last 60 seconds follow. */
  readonly ticks: readonly (readonly [atMs: number, committed: number, aborted: number])[];
}

const NOTHING: FlowReport = { flows: [], ticks: [] };

@Injectable()
export class FlowCounter implements FlowWatch {
  /** What has happened since the latest report. */
  private readonly fresh = new Map<string | null, FlowCounts>();
  private reported = NOTHING;

  constructor(
    private readonly store: StoreHandle,
    observers: Observers,
  ) {
    observers.monitor.watchFlows(this);
  }

  /** Returns all that belongs into the present row. */
  report(): FlowReport {
    this.fresh.delete(PLAYGROUND_READS);
    if (this.fresh.size === 0) return this.reported;
    const fresh = [...this.fresh.values()];
    this.fresh.clear();
    const committed = fresh.reduce((sum, flow) => sum + flow.committed, 0);
    const aborted = fresh.reduce((sum, flow) => sum + abortsOf(flow), 0);
    const tick = [this.store.clock.nowMs(), committed, aborted] as const;
    const { flows, ticks } = this.reported;
    this.reported = { flows: sumByName([...flows, ...fresh]), ticks: [...ticks, tick].slice(-MAX_TICKS) };
    return this.reported;
  }

  /** What has happened since the latest report belongs into the new row. */
  beginRow(): void {
    this.reported = NOTHING;
  }

  started(name: string): void {
    this.countsOf(name).started += 1;
  }

  /** An abort counts when it is decided, because it cannot finish while the participant that caused it is down. */
  aborting(view: TransactionView): void {
    const kind = abortKindOf(view);
    if (kind === null) return;
    const isFault = faultKinds.includes(kind);
    const flow = this.countsOf(view.name, isFault ? 2 * MAX_NAMES : MAX_NAMES);
    addAborts(flow, kind, 1, view.createdAtMs);
    if (!isFault) return;
    const { code = kind, branch } = view.decision?.reason ?? {};
    // Without a branch, the code says only that the abort was requested or due.
    const latest = { gid: view.gid, code: branch === undefined ? kind : code, atMs: this.store.clock.nowMs() };
    addFaults(flow, [latest]);
    if (latest.code === INVALID_PAYLOAD) flow.invalidPayloads += 1;
    for (const step of abortingStepsOf(view)) addStep(flow, { step, failedCalls: 0, aborts: 1, latest, recoveredAtMs: 0 });
  }

  finished({ name, status, createdAtMs, finishedAtMs }: TransactionView): void {
    const flow = this.countsOf(name);
    if (finishedAtMs !== null) addDurations(flow, bucketOf(finishedAtMs - createdAtMs), 1);
    if (status !== 'committed') return;
    flow.committed += 1;
    flow.committedAtMs = this.store.clock.nowMs();
  }

  called(name: string, { gid, branch, op, attempt, endpoint }: BranchCall, participant: string, outcome: Outcome): void {
    if (outcome.kind !== 'unknown' && attempt <= 1) return;
    // URLs may contain ids or secrets, and all inline steps of a saga have the contract of its function.
    const target = 'contract' in endpoint ? stepOf(branch, endpoint.contract) : participant;
    const step = op === 'run' || op === 'undo' ? inlineStepNameOf(branch) : target;
    const atMs = this.store.clock.nowMs();
    const counts =
      outcome.kind === 'unknown'
        ? { step, failedCalls: 1, aborts: 0, latest: { gid, code: outcome.code, atMs }, recoveredAtMs: 0 }
        : { step, failedCalls: 0, aborts: 0, latest: null, recoveredAtMs: atMs };
    addStep(this.countsOf(name), counts);
  }

  private countsOf(name: string | null, maxNames = MAX_NAMES): FlowCounts {
    const known = this.fresh.get(name);
    if (known !== undefined) return known;
    if (name !== null && this.fresh.size >= maxNames) return this.countsOf(null);
    const counts = noCounts(name);
    this.fresh.set(name, counts);
    return counts;
  }
}

function stepOf(branch: string, contract: string): string {
  return branch === commitBranch && contract.endsWith('.check') ? localTransactionAt(contract) : contract;
}

/** Returns the step that the reason of an abort names, or else those that were still open. `null` stands for the initiator. */
function abortingStepsOf({ decision, branches, code, driver }: TransactionView): ReadonlySet<string | null> {
  const named = decision?.reason?.step ?? decision?.reason?.branch ?? initiatorBranch;
  const causes = branches.filter(({ id, forward }) => {
    if (named !== initiatorBranch) return id === named;
    return forward !== null && ['unknown', 'in_flight', 'pending'].includes(forward.outcome);
  });
  if (causes.length > 0)
    return new Set(
      causes.flatMap(({ id, kind, contract }) => {
        if (kind === 'inline') return inlineStepNameOf(id);
        return contract === undefined ? [] : stepOf(id, contract);
      }),
    );
  if (driver === 'initiator') return new Set([null]);
  return new Set(decision?.reason?.branch === initiatorBranch && code?.contract !== undefined ? [code.contract] : []);
}
