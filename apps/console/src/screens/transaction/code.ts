/** Labels and status indicators for everything that a saga function can request: steps, values, sleeps, waits and compensations. */
import type { Branch, Note, Transaction } from '../../data/types.js';
import { handledSign, outcomeSigns, type Sign } from '../../parts/tones.js';
import { hasUnfinishedEnd } from './undo-order.js';

/** Steps and notes (values, sleeps and waits) that the function requested at the same journal position, and that thus started together. */
export type Stage = readonly (Branch | Note)[];

export const isNote = (named: Branch | Note): named is Note => 'state' in named;

/** True for a try, and for a child saga that has returned with a reservation. */
export const isReservation = ({ kind, holdsTries }: Branch) => kind === 'tcc' || holdsTries === true;

/** Groups everything that the function has requested into stages, in order. A value takes no time, so it gets its own stage. */
export function stagesOf({ code, branches }: Transaction): readonly Stage[] {
  const { journal, notes = [] } = code ?? {};
  if (journal === undefined) return [...stagesWithoutJournal(branches), ...notes.map((note) => [note])];
  const positionOf = (named: Branch | Note) => (named.kind === 'value' ? journal.indexOf(named.id) + 0.5 : (named.namedAfter ?? 0));
  const stages = Map.groupBy([...branches, ...notes], positionOf);
  return [...stages].sort(([a], [b]) => a - b).map(([, stage]) => stage);
}

/**
 * Groups consecutive steps with the same predecessors into stages, for sagas without a journal. A step that follows a rejected one starts a
 * new stage, because it is a fallback with the same predecessors rather than a concurrent step.
 */
function stagesWithoutJournal(branches: readonly Branch[]): readonly Stage[] {
  const stages: Branch[][] = [];
  for (const step of branches) {
    const before = stages.at(-1)?.at(-1);
    if (before !== undefined && before.forward?.outcome !== 'rejected' && before.after.join() === step.after.join())
      stages.at(-1)?.push(step);
    else stages.push([step]);
  }
  return stages;
}

/** The steps of earlier stages that were still running when this stage started. */
export function stillRunning({ code, branches }: Transaction, [first]: Stage): readonly string[] {
  const position = first?.kind === 'value' ? 0 : (first?.namedAfter ?? 0);
  const ended = new Set(code?.journal?.slice(0, position));
  return branches.filter(({ id, namedAfter = position }) => namedAfter < position && !ended.has(id)).map(({ id }) => id);
}

/** True for a rejected step that has not aborted its saga. The coordinator applies the same rule to the timeline. */
function isHandled({ id, forward }: Branch, { code, decision }: Transaction): boolean {
  if (code === undefined || forward?.outcome !== 'rejected') return false;
  const reason = decision?.reason;
  if (reason?.step !== undefined) return reason.step !== id;
  return reason?.branch !== id && !(reason?.branch === '_initiator' && reason.code === forward.problem?.code);
}

const FAILURES: Readonly<Record<string, string>> = { timed_out: 'timed out', attempts_exhausted: 'out of attempts', undone: 'given up' };

/** Returns a status indicator for a step whose call outcome alone would be misleading, and otherwise `null`. */
export function stepSign(step: Branch, tx: Transaction): Sign | null {
  const { id, failure, forward, attention } = step;
  if (isHandled(step, tx)) return handledSign;
  if (failure !== undefined) return { tone: 'none', shape: 'refused', word: FAILURES[failure.code] ?? failure.code };
  const isConfirming = (other: Branch) => isReservation(other) && other.end?.op === 'confirm' && hasUnfinishedEnd(other);
  if (forward === null && tx.branches.some(isConfirming)) return { tone: 'none', shape: 'wait', word: 'after the confirms' };
  const isAwaited = tx.waitsFor?.some((wait) => wait.kind === 'child' && wait.id === id);
  return isAwaited && attention !== 'parked' && forward?.problem === undefined ? { ...outcomeSigns.in_flight, word: 'running' } : null;
}

export function noteLabel({ kind }: Note): string {
  return kind === 'signal' ? 'wait for a signal' : kind;
}

export function noteName({ id, signal, step }: Note): string {
  return signal ?? step ?? id;
}

export function noteSign({ kind, state }: Note): Sign {
  if (state === 'dropped') return { ...outcomeSigns.skipped, word: 'no longer needed' };
  if (state === 'timed_out') return { tone: 'none', shape: 'wait', word: 'timed out' };
  if (state === 'open') return { tone: 'run', shape: 'wait', word: kind === 'sleep' ? 'asleep' : 'waiting' };
  return { ...outcomeSigns.succeeded, word: { value: 'recorded', sleep: 'ended', signal: 'received', undo: 'undone' }[kind] };
}
