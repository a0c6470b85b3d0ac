/**
 * The function of a saga under rules 2. In each round, a timer wins a race against two steps and a wait; the function then takes a command,
 * starts a detached child and continues as a successor. It requests too short a timer at first, as if a deployment had lengthened it.
 */
import { OUTDATED_CODE, type Outcome } from '@assent/protocol';
import type { SimRandom } from '../kernel/index.js';

export interface SubscriptionPlan {
  readonly mood: 'subscribes';
  readonly rounds: number;
  readonly timerMs: number;
  readonly step: object;
  readonly child: object;
  /** The ids of the signals that earlier rounds have read. */
  readonly read: readonly string[];
}

interface Entry {
  readonly result?: { readonly id: string };
  readonly forMs?: number;
}

export interface SubscriptionHistory {
  readonly payload: SubscriptionPlan;
  readonly steps: Readonly<Record<string, Entry | undefined>>;
  readonly open: Readonly<Record<string, Entry | undefined>>;
  readonly version?: number;
}

export const COMMAND = 'command';
/** The share of calls that reach an instance with an older version of the function. */
const OLD_INSTANCES = 0.15;

export function subscribe(history: SubscriptionHistory, random: SimRandom): Outcome {
  if (history.version !== undefined && random.chance(OLD_INSTANCES))
    return { kind: 'unknown', code: 'http_500', message: `${OUTDATED_CODE} version 1`, error: { code: 'saga_changed' } };
  return { kind: 'pending', named: JSON.stringify({ steps: {}, wait: 'any', rules: 2, version: 2, ...responseTo(history) }) };
}

function responseTo({ payload: plan, steps, open }: SubscriptionHistory): object {
  const { step, child, timerMs, rounds } = plan;
  const has = (id: string) => (steps[id] ?? open[id]) !== undefined;
  if (!has('timer')) return { steps: { timer: { sleepMs: Math.floor(timerMs / 2) }, peek: { signal: COMMAND }, first: step } };
  if (steps.timer === undefined) return steps.first !== undefined && !has('second') ? { steps: { second: step } } : {};
  if (steps.timer.forMs! < timerMs) return { extend: { timer: { forMs: timerMs } } };
  if (!has('take')) {
    const undos = ['first', 'second'].filter(has).map((id) => [`undo.${id}`, { undo: id, loser: true }] as const);
    const next = { take: { signal: COMMAND, timeoutMs: timerMs }, bill: step, ...(rounds === 2 && { child }) };
    return { close: ['peek'], free: ['peek'], steps: { ...Object.fromEntries(undos), ...next } };
  }
  // The compensations are not awaited, so that the hand-over has to wait for them.
  if (Object.keys(open).some((id) => !id.startsWith('undo.'))) return {};
  const read = [...plan.read, ...(steps.take?.result === undefined ? [] : [steps.take.result.id])];
  return { end: rounds > 1 ? { continueWith: { ...plan, rounds: rounds - 1, read } } : {} };
}
