/**
 * Applies what a response says about the sleeps and waits that were requested earlier: it closes the losers of
 * a race, frees their signals, and extends timers. Entries that the function has already got past keep their place and their outcome.
 */
import { type CodeNote, type EpochMs, momentAfter } from '../model/definition.js';
import { type JournalEntry, type Transaction, withChanges } from '../model/transaction.js';
import { withoutDelayEnd } from './journal.js';
import type { FunctionResponse } from './response.js';
import { withCode } from './step-result.js';

/** Returns the revised saga, the same object if nothing changes, or the reason why the response is invalid. */
export function withRevisions(tx: Transaction, response: FunctionResponse, atMs: EpochMs): Transaction | string {
  const { close, free, extend } = response;
  if (close.length + free.length + extend.size === 0) return tx;
  const problem = problemIn(tx, response);
  if (problem !== null) return problem;
  const [code, journal] = [tx.definition.code!, tx.journal!];
  const [sent, later] = [journal.ended.slice(0, journal.asked), journal.ended.slice(journal.asked)];
  const isFreed = (entry: JournalEntry) => entry.signal !== undefined && !entry.isFreed && free.includes(entry.id);
  const closed = [...new Set(close as readonly string[])].filter((id) => extend.has(id) || !sent.some((entry) => entry.id === id));
  if (closed.length + extend.size === 0 && !sent.some(isFreed)) return tx;
  const known = [
    ...sent.filter(({ id }) => !extend.has(id)).map((entry): JournalEntry => (isFreed(entry) ? { ...entry, isFreed: true } : entry)),
    ...closed.map((id): JournalEntry => ({ id, atMs, isClosed: true })),
  ];
  // A wait that ended during the call starts over if an earlier signal of its name is free now, so that signals keep their order.
  const nameOf = ({ id }: JournalEntry) => code.notes.find((note) => note.id === id)?.signal;
  const freedNames = new Set(sent.filter(isFreed).map(nameOf));
  const stands = (entry: JournalEntry) => !closed.includes(entry.id) && !extend.has(entry.id) && !freedNames.has(nameOf(entry));
  const revised = withCode(tx, { ...code, isGuarded: true, notes: code.notes.map((note) => extended(note, response)) });
  const ended = [...known, ...later.filter(stands)];
  return withChanges(revised, { journal: { ...journal, ended, asked: known.length }, timing: withoutDelayEnd(tx.timing) });
}

/** An operator may have woken the sleep during the call, in which case it is not extended. */
function extended(note: CodeNote, { extend }: FunctionResponse): CodeNote {
  const time = extend.get(note.id);
  if (time === undefined || note.isWoken) return note;
  const { untilMs: beforeMs = 0, forMs: _replaced, isDated: _dated, ...rest } = note;
  const counted = { ...rest, extended: (note.extended ?? 0) + 1 };
  const { forMs, untilMs } = time;
  if (untilMs !== undefined) return { ...counted, untilMs: Math.max(beforeMs, Math.ceil(untilMs)), isDated: true };
  return forMs === undefined ? counted : { ...counted, forMs, untilMs: Math.max(beforeMs, momentAfter(note.atMs!, Math.ceil(forMs))) };
}

function problemIn({ definition, journal }: Transaction, { named, close, extend }: FunctionResponse): string | null {
  const waits = definition.code!.notes.filter(({ value, undo }) => value === undefined && undo === undefined);
  const newWaits = named.filter(({ json }) => (json.signal ?? json.sleepMs ?? json.sleepUntil) !== undefined);
  const closable = new Set<unknown>([...waits, ...newWaits].map(({ id }) => id));
  if (!close.every((id) => closable.has(id))) return '"close" may list only sleeps and waits';
  const { ended, seen, asked } = journal!;
  for (const [id, { forMs, untilMs }] of extend) {
    const note = waits.find((wait) => wait.id === id);
    const isOver = ended.some(
      (entry, at) => entry.id === id && (at < seen || (at < asked && (entry.signal ?? note?.isWoken) !== undefined)),
    );
    if (note?.untilMs === undefined || isOver) return `"${id.slice(0, 80)}" has no timer that can still be extended`;
    if ((note.signal ?? forMs ?? untilMs) === undefined) return `the sleep "${id}" needs a "forMs" or an "untilMs"`;
  }
  return null;
}
