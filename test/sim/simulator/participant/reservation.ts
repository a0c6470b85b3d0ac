/** The function of a saga that reserves with tries. It runs the stages of its plan in turn, and then returns, throws or continues. */
import type { Outcome } from '@assent/protocol';
import type { WorkflowHistory } from './workflow.js';

/** The starts of the ids of tries, of steps after the pivot, and of children that decide by themselves. The judge relies on them. */
export const ID = { try: 'try.', later: 'later.', free: 'free.', detached: 'detached.', pivot: 'pivot' } as const;
const LOSER = 'loser.';

export interface Stage {
  /** The tries, steps, children, sleeps and undos that start together, by id. */
  readonly members: Readonly<Record<string, object>>;
  /** Makes the stage a race, and says what becomes of its losers. */
  readonly losers?: 'undo' | 'keep';
}

export interface ReservationPlan {
  readonly mood: 'reserves';
  readonly stages: readonly Stage[];
  /** True if the function goes on after a rejection, unless that was the pivot's. */
  readonly isLenient: boolean;
  readonly end: 'return' | 'throw' | ReservationPlan;
}

export interface ReservationHistory extends Omit<WorkflowHistory, 'payload'> {
  readonly payload: ReservationPlan;
  readonly journal: readonly string[];
  readonly canTry?: true;
}

const NOT_OFFERED: Outcome = { kind: 'unknown', code: 'http_500', message: 'try is not offered', error: { code: 'saga_changed' } };

const respond = (more: object = {}): Outcome => ({ kind: 'pending', named: JSON.stringify({ steps: {}, wait: 'any', rules: 2, ...more }) });
const has = ({ steps, open }: ReservationHistory, id: string) => (steps[id] ?? open[id]) !== undefined;
/** The function does not await the cancels of its losers, so they overlap with its pivot and its end. */
const isBusy = ({ open }: ReservationHistory) => Object.keys(open).some((id) => !id.startsWith(LOSER));

export function reserve(history: ReservationHistory): Outcome {
  const { stages, end } = history.payload;
  for (const stage of stages) {
    const outcome = start(stage, history) ?? (stage.losers === undefined ? awaitAll(stage, history) : awaitFirst(stage, history));
    if (outcome !== null) return outcome;
  }
  if (end === 'throw') return { kind: 'rejected', refusal: { code: 'NOT_PAID', message: 'nobody has paid' } };
  if (isBusy(history)) return respond();
  return respond({ end: end === 'return' ? {} : { continueWith: end } });
}

function start({ members }: Stage, history: ReservationHistory): Outcome | null {
  const ids = Object.keys(members);
  if (has(history, ids[0]!)) return null;
  if (ids.some((id) => id.startsWith(ID.try)) && !history.canTry) return NOT_OFFERED;
  return ID.pivot in members && isBusy(history) ? respond() : respond({ steps: members });
}

function awaitAll({ members }: Stage, { steps, payload }: ReservationHistory): Outcome | null {
  const ids = Object.keys(members);
  for (const step of ids) {
    const { refused, failed } = steps[step] ?? {};
    const isCaught = failed === true || (payload.isLenient && step !== ID.pivot);
    if (refused !== undefined && !isCaught) return { kind: 'rejected', refusal: refused, step };
  }
  return ids.every((id) => id in steps) ? null : respond();
}

function awaitFirst({ members, losers }: Stage, history: ReservationHistory): Outcome | null {
  const winner = history.journal.find((id) => id in members);
  if (winner === undefined) return respond();
  const lost = Object.keys(members).filter((id) => id !== winner && 'payload' in members[id]!);
  if (losers === 'keep' || lost.every((id) => has(history, LOSER + id))) return null;
  return respond({ steps: Object.fromEntries(lost.map((id) => [LOSER + id, { undo: id, loser: true }])), wait: 'none' });
}
