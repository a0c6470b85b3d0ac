/** Describes the current state of a transaction in one line, above its timeline. */
import type { EpochMs } from '../model/definition.js';
import { participantOfContract } from '../reconciliation/differences.js';
import type { Attention } from '../view/attention.js';
import { type BranchView, type OpView } from '../view/branch.js';
import { type TransactionView } from '../view/transaction.js';
import { intendedWaitsOf, isReservation } from './code.js';
import { problemInWords, reasonInWords } from './history.js';
import { localTransactionOf } from './local-transaction.js';
import { awaitedOp, DONE, isCommittingSaga, progressOf } from './present.js';
import { durationInWords, timeInWords } from './times.js';

/** The maximum number of waits, or of reservations, that the headline lists. Any further ones are only counted. */
const MAX_NAMES = 3;

/** Maps a branch id to the reason why calls to its participant are held back, such as an open circuit breaker. */
type Holds = ReadonlyMap<string, Attention>;

/**
 * Describes the current state in one line, for example `ABORT decided 02:14:03 (deadline of 30 s exceeded); 2 of 3 undone; waiting for
 * payment.cancel, attempt 7 failed, retry in 72 s`. The transaction's `attention` rows explain why calls are held back.
 */
export function headlineOf(view: TransactionView, nowMs: EpochMs, attention: readonly Attention[] = []): string {
  const holds = new Map(attention.filter(({ kind }) => kind === 'waiting').map((row) => [row.branch, row]));
  const parts = [statusInWords(view), countOf(view), ...waitsInWords(view, nowMs, holds), reservationsInWords(view)];
  if (view.continuedAs !== undefined) parts.push(`CONTINUED as ${view.code?.latest ?? view.continuedAs}`);
  if (view.paused) parts.push('PAUSED by an operator');
  if (view.mixed) parts.push('ended MIXED: a branch does not match the decision');
  return parts.filter((part) => part !== '').join('; ');
}

/** Names the reservations of a saga whose confirm or cancel has not ended. */
function reservationsInWords({ branches }: TransactionView): string {
  const tried = branches.filter(isReservation).filter(({ forward }) => forward !== null && DONE.has(forward.outcome));
  const held = tried.filter(({ end }) => end === null || !(DONE.has(end.outcome) || end.outcome === 'failed'));
  if (held.length === 0) return '';
  const more = held.length > MAX_NAMES ? ` and ${held.length - MAX_NAMES} more` : '';
  const names = held.slice(0, MAX_NAMES).map(({ id, kind }) => (kind === 'child' ? `child saga ${id}` : id));
  return `holds reservations: ${names.join(', ')}${more}`;
}

function statusInWords(view: TransactionView): string {
  const { decision, finishedAtMs, createdAtMs, deadlineAtMs } = view;
  if (decision === null) {
    const deadline = deadlineAtMs === null ? 'no deadline' : `deadline ${timeInWords(deadlineAtMs, createdAtMs)}`;
    return `undecided, started ${timeInWords(createdAtMs, createdAtMs)}, ${deadline}`;
  }
  const when = decision.atMs === null ? '' : ` ${timeInWords(decision.atMs, createdAtMs)}`;
  const decided = `${decision.kind.toUpperCase()} decided${when}${reasonInWords(view)}`;
  return finishedAtMs === null ? decided : `${decided}; ${view.status.toUpperCase()} ${timeInWords(finishedAtMs, createdAtMs)}`;
}

function countOf(view: TransactionView): string {
  const { decision, branches } = view;
  const { needed, done } = progressOf(view);
  if (view.workflow !== undefined && needed.length > 0) return `${done.length} of ${needed.length} steps succeeded`;
  const countsSteps = isCommittingSaga(view) || (view.code !== undefined && decision?.kind !== 'abort');
  if (countsSteps) return needed.length === 0 ? '' : `${done.length} of ${needed.length} done`;
  if (decision === null) return branches.length === 0 ? 'no branches yet' : `${done.length} of ${needed.length} done`;
  // If there are no branches at all, the retention job has deleted them, so it is no longer known what was rolled back.
  if (needed.length === 0) return decision.kind === 'abort' && branches.length > 0 ? 'nothing to undo' : '';
  return `${done.length} of ${needed.length} ${decision.kind === 'abort' ? 'undone' : 'confirmed'}`;
}

/** Describes what the transaction is waiting for: parked operations first, then calls and retries. */
function waitsInWords(view: TransactionView, nowMs: EpochMs, holds: Holds): readonly string[] {
  if (view.finishedAtMs !== null) return [];
  const delayedUntilMs = view.decision?.notBeforeMs ?? 0;
  if (delayedUntilMs > nowMs) return [`delayed until ${timeInWords(delayedUntilMs, view.createdAtMs)}`];
  if (view.decision === null && view.checkBack?.call) return [checkBackInWords(view, view.checkBack, nowMs)];
  const ofFunction = functionInWords(view, nowMs);
  const called = view.branches.flatMap((branch) => {
    const op = awaitedOp(view, branch);
    const words = op === null ? '' : waitInWords(view, branch, op, nowMs, holdInWords(view, holds.get(branch.id)));
    return words === '' ? [] : [{ words, isParked: branch.attention === 'parked' }];
  });
  if (ofFunction !== null) called.unshift(ofFunction);
  const open = called.length > 0 || view.paused ? called : unsentOf(view, holds).map((words) => ({ words, isParked: false }));
  const parkedFirst = open.toSorted((a, b) => Number(b.isParked) - Number(a.isParked));
  const waits = [...parkedFirst, ...intendedWaitsOf(view, nowMs)].map(({ words }) => words);
  const more = waits.length - MAX_NAMES;
  if (waits.length === 0 && view.decision === null && view.driver === 'initiator') return ['waiting for the initiator'];
  return more > 0 ? [...waits.slice(0, MAX_NAMES), `and ${more} more`] : waits;
}

function checkBackInWords(
  { workflow }: TransactionView,
  { contract, call }: NonNullable<TransactionView['checkBack']>,
  nowMs: EpochMs,
): string {
  const asked = workflow === undefined ? `asking ${contract ?? 'the initiator'} whether it committed` : 'running the workflow again';
  const problem = problemInWords(call?.problem ?? {});
  if (call?.outcome === 'unknown') return `${asked} is PARKED${problem}`;
  return call?.nextAtMs === undefined ? asked : `${asked}${problem}, again in ${durationInWords(call.nextAtMs - nowMs)}`;
}

/** Describes the current call to the saga function. Returns `null` if there is none, for example while its steps are running. */
function functionInWords(view: TransactionView, nowMs: EpochMs): { readonly words: string; readonly isParked: boolean } | null {
  const { code } = view;
  if (!code?.call) return null;
  const { outcome, problem, nextAtMs } = code.call;
  const name = code.contract ?? 'the function';
  if (outcome === 'unknown') return { words: `${name} is PARKED${problemInWords(problem ?? {})}`, isParked: true };
  if (outcome !== 'in_flight' && outcome !== 'waiting' && outcome !== 'pending') return null;
  const again = nextAtMs === undefined ? '' : `, again in ${durationInWords(nextAtMs - nowMs)}`;
  return { words: `asking ${name} for its next steps${problemInWords(problem ?? {})}${again}`, isParked: false };
}

/** Describes the ops that are ready to be called and have no outcome yet. The stored state does not show whether a call was sent. */
function unsentOf(view: TransactionView, holds: Holds): readonly string[] {
  if (view.lock?.state === 'waiting') return [];
  const done = new Set(view.branches.filter(({ forward }) => forward === null || DONE.has(forward.outcome)).map(({ id }) => id));
  return view.branches.flatMap((branch) => {
    const op = awaitedOp(view, branch);
    if (op === null || op.outcome !== 'none' || branch.run === 'self') return [];
    const isReady = view.decision !== null || branch.after.every((id) => done.has(id));
    if (!isReady) return [];
    const held = holdInWords(view, holds.get(branch.id));
    return [`waiting for ${opName(view, branch, op)}${held === '' ? '' : `, not sent yet${held}`}`];
  });
}

/** Why a call is held back, as text that follows the name of its op; empty if it is not. */
function holdInWords({ createdAtMs }: TransactionView, hold: Attention | undefined): string {
  if (hold === undefined) return '';
  const why = HOLDS_IN_WORDS[hold.code]?.(hold.participant) ?? `${hold.participant}: ${hold.code}`;
  return `: ${why} since ${timeInWords(hold.sinceMs, createdAtMs)}`;
}

/** For each code of a `waiting` attention row, the phrase that the headline shows. */
const HOLDS_IN_WORDS: Readonly<Record<string, (participant: string) => string>> = {
  breaker_open: (participant) => `circuit breaker of ${participant} open`,
  dispatch_paused: (participant) => `${participant} paused by an operator`,
  participant_busy: (participant) => `${participant} at its concurrency limit`,
};

function waitInWords(view: TransactionView, branch: BranchView, op: OpView, nowMs: EpochMs, held: string): string {
  const name = opName(view, branch, op);
  if (branch.attention === 'parked' && op.outcome === 'unknown') return `${name} is PARKED${problemInWords(op.problem ?? {})}`;
  const nextIn = op.nextAtMs === undefined ? '' : durationInWords(op.nextAtMs - nowMs);
  const call = op.op === 'try' && localTransactionOf(view, branch.id) !== undefined ? 'poll' : `attempt ${op.attempts}`;
  if (op.outcome === 'in_flight') return `waiting for ${name}, ${call} in progress`;
  if (op.outcome === 'pending') return `waiting for ${name}, still pending${held || (nextIn && `, next poll in ${nextIn}`)}`;
  if (op.outcome !== 'waiting') return '';
  const failed = `${call} failed${problemInWords(op.problem ?? {})}`;
  return `waiting for ${name}, ${failed}${held || (nextIn && `, retry in ${nextIn}`)}`;
}

/** Returns an op's display name, such as `payment.cancel`, followed by the branch id if the participant has several branches. */
function opName(view: TransactionView, branch: BranchView, op: OpView): string {
  if (branch.contract === undefined || branch.kind !== undefined) return `${branch.id} ${op.op}`;
  const local = localTransactionOf(view, branch.id);
  if (local !== undefined) return op.op === 'try' ? local : `${op.op} of ${local}`;
  const service = participantOfContract(branch.contract);
  const isOnly = view.branches.filter(({ contract }) => contract !== undefined && participantOfContract(contract) === service).length === 1;
  return isOnly ? `${service}.${op.op}` : `${service}.${op.op} of ${branch.id}`;
}
