/** Adds up the reports of all nodes for each minute of the last hour. */
import type { CallActivity } from '@assent/observability';
import { isoTime } from '../../rest/api/responses.js';
import { MINUTE_MS, type NodeReport, type StoredReport } from '../participants/node-reports.js';
import type { Hour, HourOfCalls } from './situation.js';

export const MINUTES = 60;
const MAX_PARTICIPANTS = 50;
const MAX_ABORT_CODES = 10;

/** Aggregates the reports of the hour that starts at `fromMs`, and ignores all others. */
export function hourOf(reports: readonly StoredReport[], fromMs: number): Hour {
  const minutes = Array.from({ length: MINUTES }, (_, at) => reportsAt(reports, fromMs + at * MINUTE_MS));
  const sums = (numberOf: (report: NodeReport) => number) => minutes.map((ofAll) => ofAll.reduce((sum, one) => sum + numberOf(one), 0));
  const slowest = (msOf: (report: NodeReport) => number | null) => minutes.map((ofAll) => largestOf(ofAll.map(msOf)));
  const lastMs = fromMs + (MINUTES - 1) * MINUTE_MS;
  return {
    fromMs,
    committed: sums(({ committed }) => committed),
    aborted: sums(({ aborted }) => Object.values(aborted).reduce((sum, count) => sum + count, 0)),
    refused: sums(({ refused = 0 }) => refused),
    mixed: sums(({ mixed }) => mixed),
    integrityAlarms: sums(({ integrityAlarms }) => integrityAlarms),
    decidedP99Ms: slowest(({ decidedP99Ms }) => decidedP99Ms),
    flushP99Ms: slowest(({ flushP99Ms }) => flushP99Ms),
    abortCodes: abortCodesIn(minutes.flat()),
    participants: callsIn(minutes),
    flushP99MsOf: new Map(reports.filter(({ atMs }) => atMs === lastMs).map(({ node, report }) => [node, report.flushP99Ms])),
  };
}

/** The field `perMinute` of `GET /v1/now`. */
export function hourBody({ fromMs, committed, aborted, refused, mixed, decidedP99Ms, abortCodes, participants }: Hour): object {
  return { from: isoTime(fromMs), committed, aborted, refused, mixed, decidedP99Ms, abortCodes, participants };
}

function reportsAt(reports: readonly StoredReport[], atMs: number): readonly NodeReport[] {
  return reports.filter((one) => one.atMs === atMs).map(({ report }) => report);
}

function abortCodesIn(reports: readonly NodeReport[]): Hour['abortCodes'] {
  const counts = new Map<string, number>();
  for (const { aborted } of reports) for (const [code, count] of Object.entries(aborted)) counts.set(code, (counts.get(code) ?? 0) + count);
  return [...counts]
    .map(([code, count]) => ({ code, count }))
    .toSorted((a, b) => b.count - a.count)
    .slice(0, MAX_ABORT_CODES);
}

/** The participants that were called most. */
function callsIn(minutes: readonly (readonly NodeReport[])[]): Hour['participants'] {
  const total = new Map<string, number>();
  for (const { calls } of minutes.flat())
    for (const [name, { answered, refused, failed }] of Object.entries(calls))
      total.set(name, (total.get(name) ?? 0) + answered + refused + failed);
  const names = [...total].toSorted(([, a], [, b]) => b - a).slice(0, MAX_PARTICIPANTS);
  return Object.fromEntries(names.map(([name]) => [name, callsOf(name, minutes)]));
}

function callsOf(name: string, minutes: readonly (readonly NodeReport[])[]): HourOfCalls {
  const own = minutes.map((ofAll) => ofAll.flatMap(({ calls }) => calls[name] ?? []));
  const sums = (numberOf: (calls: CallActivity) => number) => own.map((ofAll) => ofAll.reduce((sum, one) => sum + numberOf(one), 0));
  return {
    answered: sums(({ answered }) => answered),
    refused: sums(({ refused }) => refused),
    failed: sums(({ failed }) => failed),
    p99Ms: own.map((ofAll) => largestOf(ofAll.map(({ p99Ms }) => p99Ms))),
  };
}

function largestOf(numbers: readonly (number | null)[]): number | null {
  const known = numbers.filter((one) => one !== null);
  return known.length === 0 ? null : Math.max(...known);
}
