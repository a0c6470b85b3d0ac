/** The response of `GET /v1/flows`, and its schema. */
import { type AbortKind, abortKinds } from '@assent/protocol';
import { isoTime } from '../../rest/api/responses.js';
import { count, orNull, text, textOrNull, time } from '../../rest/api/schemas.js';
import { MINUTE_MS } from '../participants/node-reports.js';
import { abortsOf, type FlowCounts, faultsOf, MAX_FLOWS, MAX_STEPS, outcomesOf, percentileMs } from './flow-counts.js';
import { bySeverity, flowStates, flowsIn, type JudgedFlow, judge } from './flow-health.js';
import { type Period, type RecentPeriod } from './flow-history.js';

export const flowName = { ...textOrNull, description: `\`null\` stands for all flows beyond the limit of ${MAX_FLOWS} names.` } as const;
export const flowState = { title: 'FlowState', type: 'string', enum: flowStates } as const;

const figure = {
  title: 'FlowFigure',
  type: 'object',
  properties: {
    count,
    query: { ...textOrNull, description: 'Parameters of `GET /v1/transactions` that find these transactions.' },
  },
} as const;

const step = {
  title: 'FailingStep',
  type: 'object',
  properties: {
    step: {
      ...textOrNull,
      description: "A contract, an inline step, a local transaction or a host. `null` stands for the initiator's own code.",
    },
    failedCalls: count,
    aborts: { ...count, description: 'Aborts by errors and deadlines that the step has caused.' },
    latest: { type: 'object', description: 'Its latest failure.', properties: { gid: text, code: text, at: time } },
  },
} as const;

const flow = {
  title: 'Flow',
  type: 'object',
  properties: {
    name: flowName,
    state: flowState,
    perMinute: { type: 'number', description: 'Transactions started per minute, during the time in which nodes have counted.' },
    started: figure,
    committed: figure,
    aborted: {
      type: 'object',
      description: 'Aborts by their kind of cause. They count from their decision, even if their rollback has not finished.',
      properties: Object.fromEntries(abortKinds.map((kind) => [kind, figure])),
    },
    duration: {
      type: 'object',
      description: 'Estimated percentiles of the time from start to finish, and the query that finds the finished transactions.',
      properties: { p50Ms: orNull(count), p99Ms: orNull(count), query: textOrNull },
    },
    failingSteps: { type: 'array', items: step, description: `At most ${MAX_STEPS} steps, those with the most failures first.` },
    outcomes: { type: 'array', items: count, description: 'Commits and aborts in each interval, oldest first.' },
    faults: { type: 'array', items: count, description: 'The aborts by errors and deadlines among them.' },
  },
} as const;

export const flowsSchema = {
  title: 'Flows',
  type: 'object',
  properties: {
    asOf: time,
    from: { ...time, description: 'Start of the period.' },
    intervalMs: count,
    items: { type: 'array', items: flow },
  },
} as const;

/** The figures are those of `period`, but the state of a flow always follows from `recent`. */
export function flowsBody(period: Period, recent: RecentPeriod) {
  const states = new Map(judge(recent).map(({ total, state }) => [total.name, state]));
  const flows = flowsIn(period).map((one) => ({ ...one, state: states.get(one.total.name) ?? 'idle' }));
  return {
    asOf: isoTime(period.nowMs),
    from: isoTime(period.fromMs),
    intervalMs: period.intervalMs,
    items: flows.sort(bySeverity).map((one) => flowBody(one, period)),
  };
}

function flowBody({ total, series, state }: JudgedFlow, { fromMs, intervals }: Period) {
  const from = new Date(fromMs).toISOString();
  const minutes = Math.max(1, intervals.reduce((sum, { countedMs }) => sum + countedMs, 0) / MINUTE_MS);
  const abortedBy = (kind: AbortKind) => ({ count: abortsOf(total, [kind]), query: queryForAborts(total, [kind], fromMs) });
  return {
    name: total.name,
    state,
    perMinute: Number((total.started / minutes).toPrecision(3)),
    started: { count: total.started, query: queryFor(total, { from }) },
    committed: { count: total.committed, query: queryFor(total, { status: 'committed', endedFrom: from }) },
    aborted: Object.fromEntries(abortKinds.map((kind) => [kind, abortedBy(kind)])),
    duration: { p50Ms: percentileMs(total, 0.5), p99Ms: percentileMs(total, 0.99), query: queryFor(total, { endedFrom: from }) },
    failingSteps: total.steps.flatMap(({ step: name, failedCalls, aborts, latest }) => {
      if (latest === null) return [];
      return { step: name, failedCalls, aborts, latest: { gid: latest.gid, code: latest.code, at: isoTime(latest.atMs) } };
    }),
    outcomes: series.map(outcomesOf),
    faults: series.map(faultsOf),
  };
}

/** Selects by the start, because `endedFrom` would miss the transactions whose rollback waits for a participant. */
export function queryForAborts(counts: FlowCounts, kinds: readonly AbortKind[], fromMs: number): string | null {
  const earliestMs = Math.min(fromMs, ...kinds.flatMap((kind) => counts.aborts[kind]?.startedMs ?? []));
  return queryFor(counts, { abortedBy: kinds.join(','), from: new Date(earliestMs).toISOString() });
}

function queryFor({ name }: FlowCounts, filters: Readonly<Record<string, string>>): string | null {
  return name === null ? null : new URLSearchParams({ name, ...filters }).toString();
}
