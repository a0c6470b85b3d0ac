/** The timeline entries that only sagas as code have: values, sleeps, waits, signals, child sagas and failed steps. */
import type { EpochMs } from '../model/definition.js';
import { initiatorBranch } from '../model/facts.js';
import { lockInWords } from '../model/lock.js';
import type { BranchView } from '../view/branch.js';
import type { NoteView, WaitView } from '../view/code.js';
import type { TransactionView } from '../view/transaction.js';
import { durationInWords, timeInWords } from './times.js';

/** A timeline event of a saga as code that is not a call. `id` is the id of the note or step, or the name of the signal. */
export interface CodeEvent {
  readonly kind: NoteView['kind'] | 'received' | 'given_up' | 'lock';
  readonly id: string;
  readonly words: string;
}

/** An event with its time, or `null` if none was recorded. Its `position` in the journal orders events within the same millisecond. */
export interface PlacedEvent {
  readonly event: CodeEvent;
  readonly atMs: EpochMs | null;
  readonly position: number;
}

export function codeEventsOf(view: TransactionView): readonly PlacedEvent[] {
  const { journal = [], notes = [], signals = [] } = view.code ?? {};
  const endOf = (id: string) => journal.indexOf(id) + 0.5;
  const ofNotes = notes.flatMap((note) => {
    const { id, kind, namedAtMs = null, endedAtMs = null, namedAfter = 0 } = note;
    const named = { event: { kind, id, words: namingInWords(view, note) }, atMs: namedAtMs, position: namedAfter - 0.1 };
    const words = endInWords(note);
    return words === null || endedAtMs === null ? [named] : [named, { event: { kind, id, words }, atMs: endedAtMs, position: endOf(id) }];
  });
  const ofSignals = signals.map(({ id, name, by, atMs }): PlacedEvent => {
    const isUnread = view.unreadSignals?.some((unread) => unread.id === id);
    const words = `signal "${name}"${id === name ? '' : ` (${id})`} received from ${by}${isUnread ? ', not read by the function' : ''}`;
    const wait = notes.find(({ signalId }) => signalId === id);
    return { event: { kind: 'received', id: name, words }, atMs, position: wait === undefined ? journal.length : endOf(wait.id) - 0.1 };
  });
  const ofSteps = view.branches.flatMap(({ id, failure, timeoutAtMs = null, end }): PlacedEvent[] => {
    if (failure === undefined || failure.code === 'undone') return [];
    const atMs = failure.code === 'timed_out' ? timeoutAtMs : (end?.times?.startedAtMs ?? null);
    return [{ event: { kind: 'given_up', id, words: `${id} was given up (${failure.code})` }, atMs, position: endOf(id) }];
  });
  return [...lockEventsOf(view), ...ofNotes, ...ofSignals, ...ofSteps];
}

function lockEventsOf({ lock, createdAtMs }: TransactionView): readonly PlacedEvent[] {
  if (lock?.waitedMs === undefined || lock.state === 'missed') return [];
  return [
    { event: { kind: 'lock', id: lock.name, words: `lock "${lock.name}" acquired` }, atMs: createdAtMs + lock.waitedMs, position: -0.5 },
  ];
}

function namingInWords({ createdAtMs, branches }: TransactionView, { id, kind, signal, step, namedAtMs, untilMs }: NoteView): string {
  const until = untilMs === undefined ? '' : ` until ${timeInWords(untilMs, createdAtMs)}`;
  switch (kind) {
    case 'value':
      return `recorded the value "${id}"`;
    case 'sleep':
      return namedAtMs === undefined && until === '' ? `slept in "${id}"` : `sleeps in "${id}"${until}`;
    case 'signal':
      return `waits for the signal "${signal}"${until}`;
    case 'undo': {
      const isTry = branches.some((branch) => branch.id === step && branch.kind === 'tcc');
      return `the function ${isTry ? 'cancels' : 'undoes'} ${step}`;
    }
  }
}

function endInWords({ id, kind, state, signal, namedAtMs = 0, endedAtMs = 0 }: NoteView): string | null {
  const after = `after ${durationInWords(endedAtMs - namedAtMs)}`;
  if (state === 'dropped') return `the function dropped the ${kind === 'sleep' ? `sleep "${id}"` : `wait for "${signal}"`} ${after}`;
  if (kind === 'sleep') return `the sleep "${id}" ended ${after}`;
  return kind === 'signal' ? `the wait for "${signal}" ${state === 'timed_out' ? 'timed out' : 'ended'} ${after}` : null;
}

/** Returns the latest recorded time before this journal position. It serves as the time of events that have no stored time. */
export function notBeforeMs({ code, branches, createdAtMs }: TransactionView, position: number | undefined): EpochMs {
  if (position === undefined) return createdAtMs;
  const ended = new Set(code?.journal?.slice(0, position));
  const ofNotes = (code?.notes ?? []).map(({ id, namedAfter = 0, namedAtMs = 0, endedAtMs = 0 }) =>
    Math.max(namedAfter <= position ? namedAtMs : 0, ended.has(id) ? endedAtMs : 0),
  );
  const ofSteps = branches.map(({ id, forward, namedAfter = 0, namedAtMs = 0 }) =>
    Math.max(namedAfter <= position ? namedAtMs : 0, ended.has(id) ? (forward?.times?.startedAtMs ?? 0) : 0),
  );
  return Math.max(createdAtMs, ...ofNotes, ...ofSteps);
}

/** True for a rejected step of a saga as code that has not aborted the saga. The function decides what a rejection means. */
export function isHandledRejection({ code, decision }: TransactionView, { id, forward }: BranchView): boolean {
  if (code === undefined || forward?.outcome !== 'rejected') return false;
  const reason = decision?.reason;
  if (reason?.step !== undefined) return reason.step !== id;
  return reason?.branch !== id && !(reason?.branch === initiatorBranch && reason.code === forward.problem?.code);
}

/** True for a try, and for a child saga that has returned with a reservation. */
export function isReservation({ kind, holdsTries }: BranchView): boolean {
  return kind === 'tcc' || holdsTries === true;
}

/** An intentional wait of a saga: a sleep, or a wait for a signal, a child saga or its parent. Ordinary steps are not included. */
export interface IntendedWait {
  readonly id: string;
  readonly code: 'asleep' | 'signal' | 'child' | 'parent' | 'lock';
  /** `words` is a phrase for the headline, and `message` is a sentence for the summary. */
  readonly words: string;
  readonly message: string;
  /** The condition that ends the wait, worded to complete "It continues when ...". */
  readonly endsWhen: string;
  readonly sinceMs: EpochMs;
  readonly untilMs: EpochMs | null;
}

export function intendedWaitsOf(view: TransactionView, nowMs: EpochMs): readonly IntendedWait[] {
  if (view.lock?.state === 'waiting') {
    const what = lockInWords(view.lock.name, view.lock.holder);
    const described = { words: `waiting for ${what}`, message: `The transaction waits for ${what}.`, endsWhen: 'it gets the lock' };
    return [{ id: '', code: 'lock', ...described, sinceMs: view.createdAtMs, untilMs: null }];
  }
  return (view.waitsFor ?? []).flatMap((wait) => {
    const { id, kind, untilMs = null } = wait;
    const described = kind === 'sleep' && (untilMs ?? 0) <= nowMs ? null : describe(wait, view.createdAtMs);
    if (described === null) return [];
    const position = view.branches.find((branch) => branch.id === id)?.namedAfter ?? view.code?.journal?.length;
    const namedAtMs = kind === 'parent' ? undefined : view.code?.notes?.find((note) => note.id === id)?.namedAtMs;
    return [{ id, ...described, sinceMs: namedAtMs ?? notBeforeMs(view, position), untilMs }];
  });
}

function describe(
  { kind, id, name, gid, untilMs }: WaitView,
  createdAtMs: EpochMs,
): Omit<IntendedWait, 'id' | 'sinceMs' | 'untilMs'> | null {
  const until = untilMs === undefined ? '' : ` until ${timeInWords(untilMs, createdAtMs)}`;
  const waiting = (code: IntendedWait['code'], what: string, endsWhen: string) => {
    return { code, words: `waiting for ${what}${until}`, message: `The saga waits for ${what}.`, endsWhen };
  };
  switch (kind) {
    case 'sleep':
      return { code: 'asleep', words: `asleep${until} in "${id}"`, message: `The saga is asleep in "${id}".`, endsWhen: 'it wakes' };
    case 'signal':
      return waiting('signal', `the signal "${name}"`, `the signal arrives${until === '' ? '' : ' or the wait times out'}`);
    case 'child':
      return waiting('child', `its child saga "${id}"`, 'the child saga has an outcome');
    case 'parent':
      return waiting('parent', `the decision of its parent ${gid}`, 'its parent commits or undoes it');
    default:
      return null;
  }
}
