/**
 * Sagas as code (docs/design.md#code-sagas). The coordinator calls the saga function (op `next`), which requests further steps, returns, or
 * rejects the saga. Before new steps are called, they are stored together with the outcomes that the function had seen.
 */

import { checkDefinition, MAX_BRANCHES } from '../check.js';
import { asStored, hasRoom } from '../image/image.js';
import { definitionTextOf } from '../image/texts.js';
import {
  type BranchDefinition,
  type Code,
  type CodeNote,
  type Definition,
  type Endpoint,
  type EpochMs,
  graphOf,
  momentAfter,
} from '../model/definition.js';
import { endOpOf, tookEffect } from '../model/facts.js';
import { asleepUntilMs, openAtLastCall } from '../model/journal.js';
import { freshBranch, renewed } from '../model/op-states.js';
import type { Outcome } from '../model/outcome.js';
import { type Journal, type JournalEntry, type Transaction, withChanges } from '../model/transaction.js';
import { childGidOf } from './children.js';
import { moveHorizon } from './decide.js';
import { exceedsBytes, isHistoryTooLarge, stepWithoutResult } from './history.js';
import { undone, withoutDelayEnd } from './journal.js';
import { type FunctionResponse, isStep, type Named, readResponse } from './response.js';
import { persistLater, persistNow } from './step-result.js';

/** The maximum nesting depth of child sagas. It stops a saga function that starts itself recursively without end. */
export const MAX_CHILD_DEPTH = 4;

/** The coordinator's configured limits on the steps that a saga function may request, in addition to the rules of the protocol. */
export interface AnswerRules {
  /** The maximum size of a transaction's row, in bytes. See `hasRoom`. */
  readonly rowBytes: number;
  /** Limit for the number of steps. */
  readonly maxBranches: number;
  /** Limit for the payload of one step, in bytes. */
  readonly maxPayloadBytes: number;
  /** Returns the reason why the coordinator cannot call this endpoint, or `null` if it can. */
  readonly problemOf: (endpoint: Endpoint) => string | null;
}

/**
 * Validates the response of a saga function and returns the outcome to apply. Invalid steps turn it into an unknown outcome, which is
 * retried, and steps that exceed a limit turn it into a rejection. `atMs` is the time of the `replied` event that follows.
 */
export function checkedAnswer(tx: Transaction, outcome: Outcome, rules: AnswerRules, atMs: EpochMs): Outcome {
  const { rowBytes, maxBranches, maxPayloadBytes, problemOf } = rules;
  if (tx.next === null) return outcome;
  const next = withAnswer(tx, outcome, atMs);
  if ('kind' in next) return refusalOfLostResult(tx) ?? next;
  const added = next.definition.branches.slice(tx.branches.length);
  if (added.length > 0 && next.branches.length > maxBranches)
    return refusal('too_many_branches', `a saga has at most ${maxBranches} steps`);
  for (const { id, endpoint, payload } of added) {
    const problem = problemOf(endpoint);
    if (problem !== null) return badSteps(`step "${id}": ${problem}`);
    if (exceedsBytes(payload, maxPayloadBytes))
      return refusal('payload_too_large', `the payload of step "${id}" exceeds the limit of ${maxPayloadBytes} bytes`);
  }
  return hasRoom(next, rowBytes)
    ? (refusalOfLostResult(asStored(next, rowBytes)) ?? outcome)
    : refusal('saga_too_large', 'the payloads of the steps exceed the maximum row size of the database');
}

/** Rejects the saga if a step's result did not fit into the row, because the saga function could mistake it for an empty result. */
function refusalOfLostResult(tx: Transaction): Outcome | null {
  const id = stepWithoutResult(tx);
  return id === undefined ? null : refusal('saga_too_large', `the result of step "${id}" exceeds the maximum row size of the database`);
}

/** Caches the most recent result of `withAnswer`, because the engine first validates a response and then applies it. */
let latest: { readonly tx: Transaction; readonly outcome: Outcome; readonly atMs: EpochMs; readonly read: Transaction | Outcome } | null =
  null;

/** Applies a saga function's response. Returns the updated saga, or the call's effective outcome if there is nothing valid to add. */
export function withAnswer(tx: Transaction, outcome: Outcome, atMs: EpochMs): Transaction | Outcome {
  if (outcome.kind === 'pending' && outcome.named !== undefined) {
    if (latest?.tx !== tx || latest.outcome !== outcome || latest.atMs !== atMs)
      latest = { tx, outcome, atMs, read: withResponse(tx, readResponse(outcome.named, atMs), atMs) };
    return latest.read;
  }
  const [running] = outcome.kind === 'succeeded' ? openAtLastCall(tx).steps : [];
  return running === undefined ? outcome : badSteps(`the function has returned while the step "${tx.branches[running]!.id}" was running`);
}

function withResponse(tx: Transaction, response: FunctionResponse | string, atMs: EpochMs): Transaction | Outcome {
  const { code, branches } = tx.definition;
  if (code === undefined || tx.next === null) return badSteps('the saga has no function');
  if (typeof response === 'string') return badSteps(response);
  const { named } = response;
  const problem = problemIn(tx, response);
  if (problem !== null) return badSteps(problem);
  const misuse = misuseIn(tx, named);
  if (misuse !== null) return refusal('handler_invalid', misuse);
  const next = renewed(tx.next);
  if (named.length === 0)
    return isWaiting(tx) || response.wait === 'none'
      ? persistLater(tx, { next, journal: journalAfter(tx, response) })
      : { kind: 'pending' };
  // Something finished during the call, such as a wait for a cancellation. Drop the pivot, so that the function sees that first.
  if (named.some(isPivot) && tx.journal !== null && tx.journal.ended.length > tx.journal.asked) return withChanges(tx, { next });
  if (branches.length + code.notes.length + named.length > MAX_BRANCHES)
    return refusal('too_many_branches', `a saga has at most ${MAX_BRANCHES} steps, values, sleeps and waits`);
  const journal = journalAfter(tx, response);
  const naming = { tx, code, atMs, after: lastSteps(tx), namedAfter: journal?.seen };
  const steps = named.filter(isStep).map((one) => stepOf(one, naming));
  const definition: Definition = { ...tx.definition, code: codeAfter(response, naming), branches: [...branches, ...steps] };
  const [wrong] = checkDefinition(definition, tx.policy);
  if (wrong !== undefined) return badSteps(wrong.detail);
  const extended = withUndos(withDefinition(withChanges(tx, { next, journal }), definition), named);
  return 'kind' in extended || !isHistoryTooLarge(extended) ? extended : refusal('history_too_large', 'the steps and values exceed 1 MiB');
}

/** True if a step, sleep or wait was still unfinished when the saga function was last called. */
function isWaiting(tx: Transaction): boolean {
  const { steps, notes } = openAtLastCall(tx);
  return steps.length + notes.length > 0;
}

function isPivot(named: Named): boolean {
  return named.json.pivot === true && isStep(named);
}

/** Updates the journal for a response. New values go directly after the entries of the call, where the saga function computed them. */
function journalAfter({ journal }: Transaction, { named, wait = 'all', progress, unread }: FunctionResponse): Journal | null {
  if (journal === null) return null;
  const values = named.filter(({ json }) => json.value !== undefined).map(({ id }) => ({ id }));
  const marked = withUnread(journal.ended, unread);
  const ended = values.length === 0 ? marked : marked.toSpliced(journal.asked, 0, ...values);
  const seen = journal.asked + values.length;
  return { ended, seen, asked: seen, wait, progress: progress ?? journal.progress, orphanedAtMs: journal.orphanedAtMs };
}

/** Marks exactly the waits listed in `unread` as unread. Returns the same list if nothing changes. */
function withUnread(entries: readonly JournalEntry[], unread: readonly unknown[]): readonly JournalEntry[] {
  const differs = ({ id, signal, isUnread }: JournalEntry) => signal !== undefined && (isUnread === true) !== unread.includes(id);
  const toggled = ({ isUnread, ...entry }: JournalEntry): JournalEntry => (isUnread ? entry : { ...entry, isUnread: true });
  return entries.some(differs) ? entries.map((entry) => (differs(entry) ? toggled(entry) : entry)) : entries;
}

function withDefinition(tx: Transaction, definition: Definition): Transaction {
  const graph = graphOf(definition);
  const added = definition.branches.slice(tx.branches.length).map((_, at) => freshBranch({ definition, graph }, tx.branches.length + at));
  const branches = [...tx.branches, ...added];
  // The function has been called, so an earlier sleep of a saga without a journal has ended.
  const wokeAtMs = asleepUntilMs(tx);
  const timing = wokeAtMs > 0 ? { ...withoutDelayEnd(tx.timing), wokeAtMs } : withoutDelayEnd(tx.timing);
  const next = persistNow(tx, { definition, definitionText: definitionTextOf(definition), graph, branches, timing });
  return tx.decision === null ? moveHorizon(next) : next;
}

function withUndos(tx: Transaction, named: readonly Named[]): Transaction | Outcome {
  let next = tx;
  for (const { json } of named) {
    if (json.undo === undefined) continue;
    const index = tx.graph.indexOf.get(json.undo);
    if (index === undefined || tx.decision !== null || endOpOf(tx, index, 'abort') === null)
      return refusal('handler_invalid', `"${json.undo}" cannot be undone: only a step with a compensation can, and only before the pivot`);
    next = undone(next, index);
  }
  return next;
}

/**
 * Returns the ids of the steps on which new steps will depend: those that are in effect and have no successor that is in effect. Rejected
 * steps do not count as successors, so that their predecessors are still compensated last. Steps whose outcome the saga function has not
 * seen are excluded, because they run in parallel with the new ones.
 */
function lastSteps(tx: Transaction): readonly string[] {
  const { graph, branches } = tx;
  const unseen = new Set(openAtLastCall(tx).steps);
  const hasEffect = (index: number) => graph.isAfterPivot[index] === true || tookEffect(branches[index]!);
  const stands = (index: number) => hasEffect(index) && !unseen.has(index) && !branches[index]!.isUndone;
  return branches.filter((_, index) => stands(index) && !graph.successors[index]!.some(stands)).map(({ id }) => id);
}

/** The context that all steps and notes of one response share. `namedAfter` is `undefined` in a saga without a journal. */
interface Naming {
  readonly tx: Transaction;
  readonly code: Code;
  readonly atMs: EpochMs;
  readonly after: readonly string[];
  readonly namedAfter: number | undefined;
}

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

function stepOf({ id, json, content }: Named, { tx, code, atMs, after, namedAfter }: Naming): BranchDefinition {
  const contract = json.contract ?? json.child;
  const endpoint = contract !== undefined ? { contract } : json.urls === undefined ? code.endpoint : { urls: json.urls };
  const compensate = json.compensate ?? 'default';
  // Optional fields are assigned afterwards, because spreading them is many times slower.
  const step: Writable<BranchDefinition> = {
    id,
    endpoint,
    payload: content,
    after,
    compensate,
    pivot: json.pivot === true,
    run: 'coordinator',
  };
  if (json.check !== undefined) step.hash = json.check;
  if (namedAfter !== undefined) step.namedAfter = namedAfter;
  if (namedAfter !== undefined) step.atMs = atMs;
  if (json.inline) step.inline = true;
  if (json.child !== undefined) step.child = childGidOf(tx.gid, id);
  if (json.timeoutMs !== undefined) step.untilMs = momentAfter(atMs, Math.ceil(json.timeoutMs));
  if (json.attempts !== undefined) step.attempts = json.attempts;
  return step;
}

function noteOf({ id, json, content }: Named, { atMs, namedAfter }: Naming): CodeNote {
  const note: Writable<CodeNote> = namedAfter === undefined ? { id } : { id, namedAfter, atMs };
  if (json.value !== undefined) return { ...note, value: content };
  const delayMs = json.signal === undefined ? json.sleepMs : json.timeoutMs;
  if (delayMs !== undefined) note.untilMs = momentAfter(atMs, Math.ceil(delayMs));
  if (json.sleepUntil !== undefined) Object.assign(note, { untilMs: Math.max(atMs, Math.ceil(json.sleepUntil)), isDated: true });
  if (json.signal !== undefined) note.signal = json.signal;
  if (json.undo !== undefined) note.undo = json.undo;
  if (json.check !== undefined && namedAfter !== undefined) note.check = json.check;
  return note;
}

/**
 * Returns the saga's `code` with the notes of a response added. Only the first response can record `input`. A response without `wait` comes
 * from an older library version, which replays in a different order. `input` is then dropped, which makes newer instances replay in the
 * older order too.
 */
function codeAfter({ named, wait, input }: FunctionResponse, naming: Naming): Code {
  const { tx, code } = naming;
  // Without a journal all earlier sleeps have ended, or the function would not have been called.
  const earlier = tx.journal === null ? code.notes.map(({ untilMs: _ended, ...note }) => note) : code.notes;
  const notes = [...earlier, ...named.filter((one) => !isStep(one)).map((one) => noteOf(one, naming))];
  const isFirst = tx.journal !== null && tx.branches.length + code.notes.length === 0;
  if (isFirst && input !== undefined) return { ...code, notes, input };
  if (wait !== undefined || code.input === undefined) return { ...code, notes };
  const { input: _dropped, ...rest } = code;
  return { ...rest, notes };
}

/** Returns why a response is invalid, or `null`. Such a call is retried, because another instance of the service may respond correctly. */
function problemIn(tx: Transaction, { named, wait, unread }: FunctionResponse): string | null {
  const notes = tx.definition.code?.notes ?? [];
  if (wait === undefined && isWaiting(tx))
    return 'the response has no "wait" although a step, sleep or wait is open; the service may be running an older version of its library';
  const ended = tx.journal?.ended ?? [];
  if (wait === 'none' && !named.some(({ json }) => json.value !== undefined) && withUnread(ended, unread) === ended)
    return '"wait": "none" needs a new value or a change of "unread"';
  for (const one of named) {
    if (tx.graph.indexOf.has(one.id) || notes.some(({ id }) => id === one.id)) return `the step "${one.id}" was named before`;
    if (tx.journal === null && needsJournal(one))
      return `"${one.id}" needs a journal, which this saga lacks because it began while an older coordinator was running`;
  }
  const pivot = named.find(isPivot);
  if (pivot === undefined) return null;
  // Recorded values do not run in parallel with the pivot. With a journal, neither do sleeps and waits, which pause until it finishes.
  const beside = named.filter((one) => (tx.journal === null ? one.json.value === undefined : isStep(one)));
  if (beside.length + openAtLastCall(tx).steps.length > 1) return `the pivot "${pivot.id}" must be the only step of its answer`;
  return tx.decision === null ? null : `the saga has passed its pivot, so "${pivot.id}" cannot be another`;
}

function needsJournal({ json }: Named): boolean {
  return (json.sleepUntil ?? json.signal ?? json.undo ?? json.inline ?? json.child ?? json.timeoutMs ?? json.attempts) !== undefined;
}

/** Detects a programming error that the saga function would repeat on every replay, and that therefore counts as a rejection. */
function misuseIn(tx: Transaction, named: readonly Named[]): string | null {
  const parent = tx.definition.code?.parent;
  const awaited = openAtLastCall(tx).notes.map(({ signal }) => signal);
  for (const one of named) {
    const { id, json } = one;
    if (json.signal !== undefined && awaited.includes(json.signal)) return `another wait for the signal "${json.signal}" is still open`;
    awaited.push(json.signal);
    if (!isStep(one)) continue;
    if (json.pivot && parent?.isHeld) return `"${id}" cannot be a pivot, because the parent ${parent.gid} may still undo this child saga`;
    if (json.child !== undefined && (parent?.depth ?? 0) >= MAX_CHILD_DEPTH)
      return `"${id}" would nest child sagas deeper than ${MAX_CHILD_DEPTH} levels`;
    if (json.timeoutMs === undefined && json.attempts === undefined) continue;
    if (json.pivot || tx.decision !== null) return `"${id}" is the pivot or follows it, so it accepts neither "timeoutMs" nor "attempts"`;
    if (json.child !== undefined && json.compensate === 'none')
      return `the child saga "${id}" commits by itself, so it accepts neither "timeoutMs" nor "attempts"`;
  }
  return null;
}

function badSteps(message: string): Outcome {
  return { kind: 'unknown', code: 'bad_steps', message: message.slice(0, 500) };
}

function refusal(code: string, message: string): Outcome {
  return { kind: 'rejected', refusal: { code, message } };
}
