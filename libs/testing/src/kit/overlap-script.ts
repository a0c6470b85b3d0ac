/** What a run with `meanwhile` is to do, and what it has done (docs/guides/isolation.md#find-isolation-bugs). */
import type { LocalResponse } from '@assent/embedded';
import { bodyOf, isAccepted, type LoggedCall, rejectionOf, STEPS } from './call-log.js';
import { storyOf } from './failed-runs.js';
import type { EndedTransaction } from './reports.js';
import { targetsIn } from './runs.js';
import type { Snapshot } from './snapshot.js';

/** The two requests of a scenario. */
export const SIDES = ['run', 'meanwhile'] as const;
export type Side = (typeof SIDES)[number];
export const otherThan = (side: Side): Side => (side === 'run' ? 'meanwhile' : 'run');

/** Identifies a call of one side in every run, as in `shop.take action #2`. It has no step id, because that may be generated. */
export type CallKey = string;

export interface Script {
  /** The sides in the order in which they start. Without a gap, the second starts when the transactions of the first have ended. */
  readonly sides: readonly Side[];
  /** The call of the first side that waits for the second side. If it is overtaken, the calls that are sent together with it go first. */
  readonly gap?: { readonly before: CallKey; readonly isOvertaken?: true };
  /** The call during which a side's transaction is aborted. */
  readonly aborts?: Partial<Record<Side, CallKey | undefined>>;
  /** The calls that are answered with a rejection from another run. */
  readonly rejections?: readonly { readonly side: Side; readonly key: CallKey; readonly response: LocalResponse }[];
}

export interface SideOutcome {
  /** It is `undefined` if the side was left out, or has not returned. */
  end?: { readonly hasThrown: boolean; readonly result: unknown; readonly error: unknown };
  readonly calls: Map<LoggedCall, CallKey>;
  transactions: readonly EndedTransaction[];
}

export interface Played extends Readonly<Record<Side, SideOutcome>> {
  readonly script: Script;
  calls: readonly LoggedCall[];
  /** How many calls had been delivered when the second side started, and when the gap ended. */
  gap?: { readonly from: number; to?: number };
  state: Snapshot;
  /** True if the state was the same before and after the second side's function. */
  isUnchangedByGap?: boolean;
  /** True if the held call was released because the second side took too much real time. */
  isCutShort?: boolean;
  /** True if it was released while a transaction of the second side was waiting for something else than its lock. */
  isDelayed?: boolean;
  /** What the scenario's `check` has returned. */
  verdict?: unknown;
  failure?: Error;
}

/** A side that was left out counts as refused too. */
export function isRefused({ end, transactions }: SideOutcome): boolean {
  return end === undefined || end.hasThrown || transactions[0]?.status === 'aborted';
}

/** The calls during which the side can be aborted. */
export function stepsOf({ calls }: SideOutcome): CallKey[] {
  const steps = targetsIn([...calls.keys()]).filter((logged) => STEPS.has(logged.call.op) && isAccepted(logged));
  return steps.map((logged) => calls.get(logged)!);
}

export function gapsOf({ calls }: SideOutcome): NonNullable<Script['gap']>[] {
  const targets = targetsIn([...calls.keys()]);
  return targets.flatMap((logged, index) => {
    const [before, following] = [calls.get(logged)!, targets[index + 1]];
    if (following === undefined) return [{ before }];
    // The gap before the step is the same gap. Around a wait and at the end, a signal or a lock can tell the difference.
    if (logged.call.op === 'next' && !readsValue(logged) && following.call.op !== 'next') return [];
    const isConcurrent = following.position < (logged.answeredAfter ?? 0);
    return isConcurrent ? [{ before }, { before, isOvertaken: true }] : [{ before }];
  });
}

function readsValue({ response }: LoggedCall): boolean {
  const { steps = {}, end } = bodyOf(response);
  // The last response does not list the values that the function has read.
  return end !== undefined || Object.values(steps).some((step) => 'value' in Object(step));
}

/** The rejections of the side's steps, or else those of its functions. */
export function rejectionsOf(played: Played, side: Side): NonNullable<Script['rejections']> {
  const rejected = [...played[side].calls].filter(([logged]) => rejectionOf(logged) !== undefined);
  const steps = rejected.filter(([{ call }]) => STEPS.has(call.op));
  const causes = steps.length > 0 ? steps : rejected.filter(([{ call }]) => call.op === 'next');
  return causes.map(([{ response }, key]) => ({ side, key, response: response! }));
}

/** The name of an overlap is also the value of `only` that repeats it. */
export function nameOfScript({ sides, gap, aborts }: Script): string {
  const serial = sides.length === 2 ? sides.join(', then ') : `${sides[0] ?? 'before'} alone`;
  const order = gap === undefined ? serial : `${sides[1]} before ${gap.isOvertaken ? 'a slow ' : ''}${gap.before}`;
  const aborted = SIDES.flatMap((side) => (aborts?.[side] === undefined ? [] : [`${side} aborted at ${aborts[side]}`]));
  return [order, ...aborted].join(', ');
}

/** Shows the calls with the gap among them, then `findings`, and then how to repeat the run. */
export function describeOverlap({ script, calls, gap }: Played, findings: readonly string[]): string {
  const { from = calls.length, to = calls.length } = gap ?? {};
  const inGap = [`  --> "${script.sides[1]}" runs here`, ...storyOf(calls.slice(from, to)).map((line) => `    ${line}`)];
  const repeat = `  To repeat this run, add to the scenario: only: '${nameOfScript(script)}'`;
  const story = [...storyOf(calls.slice(0, from)), ...(gap === undefined ? [] : inGap), ...storyOf(calls.slice(to))];
  return [`${nameOfScript(script)}:`, ...story, ...findings, ...(script.gap === undefined ? [] : [repeat])].join('\n');
}
