/**
 * Builds the timeline of a transaction. It reconstructs the entries ("moments"), such as calls, operator actions, the decision and the
 * completion, and formats each as text. Only failed calls are logged in the database, so successful calls are derived from the
 * transaction's state.
 */
import type { EpochMs } from '../model/definition.js';
import { initiatorBranch } from '../model/facts.js';
import { missedDeadlineMs, type ParticipantError, type Refusal } from '../model/outcome.js';
import type { PolicyRef } from '../model/policy.js';
import { patterns } from '../patterns.js';
import { type BranchView, type OpView } from '../view/branch.js';
import { heldMsOf, type TransactionView } from '../view/transaction.js';
import { HANDLER_THREW, thrownInWords } from './causes.js';
import { type CodeEvent, codeEventsOf, isHandledRejection, isReservation, notBeforeMs } from './code.js';
import { localOutcomeInWords, localTransactionOf } from './local-transaction.js';
import { durationInWords } from './times.js';

export type Moment = {
  readonly atMs: EpochMs;
  /** `order` means that the exact time is unknown, and that `atMs` only positions this entry relative to the others. */
  readonly known: 'time' | 'order';
} & (
  | { readonly kind: 'decided' | 'finished' }
  /** `policy` is `changed` if an operator has changed the policy since the transaction started. */
  | { readonly kind: 'accepted'; readonly policy: 'as_begun' | 'changed' }
  | { readonly kind: 'call'; readonly call: TimelineCall; readonly undid: 'something' | 'nothing' }
  | { readonly kind: 'action'; readonly operatorAction: TimelineAction }
  | { readonly kind: 'code'; readonly event: CodeEvent }
);

/** A call that has ended: logged as a failed attempt, or derived from the transaction. */
export interface TimelineCall {
  readonly branch: string;
  readonly op: string;
  /** The number of this call for its branch and op, or `null` if the call was not logged and is only known to be the last one. */
  readonly attempt: number | null;
  readonly startedAtMs: EpochMs;
  /** `null` if the duration is unknown. */
  readonly durationMs: number | null;
  readonly outcome: string;
  readonly code?: string;
  readonly message?: string;
  readonly error?: ParticipantError;
  /** For a response from a saga function: the id of the first step that it requested. */
  readonly named?: string;
}

/** An operator action, whether it was applied or rejected. */
export interface TimelineAction {
  readonly atMs: EpochMs;
  readonly principal: string;
  readonly action: string;
  readonly reason: string;
  readonly outcome: string;
  /** The branch, op or policy that the action refers to, if any. `as` is the outcome that a `resolve` action has set. */
  readonly branch?: string;
  readonly op?: string;
  readonly as?: string;
  readonly policy?: PolicyRef;
  /** The name of the signal that was sent, and the id of the sleep that was ended. */
  readonly signal?: string;
  readonly sleep?: string;
  /** Set if the operator forced the action, even though the participant was unreachable or had recorded a different outcome. */
  readonly forced?: true;
  /** The second operator, who approved the action. */
  readonly approvedBy?: string;
}

/**
 * If a committed transaction took less than this time and has no stored call times, its calls were made within 250 ms of its start
 * (`accuracyMs` in `image/progress.ts`). The rest of this time allows for the final database write.
 */
const QUICK_MS = 1_000;

/** The order of moments in the same millisecond: causes come first. */
const rank = { accepted: 0, forward: 1, operatorAction: 2, decided: 3, end: 4, finished: 5 } as const;

/**
 * Returns the timeline entries of a transaction in chronological order. `calls` are its logged failed attempts, and `operatorActions` are
 * its entries in the audit log.
 */
export function momentsOf(
  view: TransactionView,
  calls: readonly TimelineCall[],
  operatorActions: readonly TimelineAction[],
): readonly Moment[] {
  const policy = operatorActions.some(({ action, outcome }) => action === 'change-policy' && outcome === 'done') ? 'changed' : 'as_begun';
  const moments: { readonly moment: Moment; readonly rank: number }[] = [
    { moment: { atMs: view.createdAtMs, known: 'time', kind: 'accepted', policy }, rank: rank.accepted },
  ];
  const decidedAtMs = timeOfDecision(view, calls);
  for (const call of calls) moments.push(callMoment(view, call, 'time'));
  for (const { call, hasTimes } of unloggedCalls(view, decidedAtMs, calls)) {
    moments.push(callMoment(view, call, hasTimes || isQuick(view, call) ? 'time' : 'order'));
  }
  for (const { event, atMs, position } of codeEventsOf(view)) {
    const time = { atMs: atMs ?? notBeforeMs(view, Math.ceil(position)), known: atMs === null ? 'order' : 'time' } as const;
    moments.push({ moment: { ...time, kind: 'code', event }, rank: rankAt(position) });
  }
  for (const operatorAction of operatorActions)
    moments.push({ moment: { atMs: operatorAction.atMs, known: 'time', kind: 'action', operatorAction }, rank: rank.operatorAction });
  if (view.decision !== null) {
    const known = view.decision.atMs === null ? 'order' : 'time';
    moments.push({ moment: { atMs: decidedAtMs, known, kind: 'decided' }, rank: rank.decided });
  }
  if (view.finishedAtMs !== null)
    moments.push({ moment: { atMs: view.finishedAtMs, known: 'time', kind: 'finished' }, rank: rank.finished });
  // The database dates the end, and a node's estimate of that clock dates the calls, which can therefore seem to be later.
  const timeOf = ({ kind, atMs }: Moment) => Math.round(kind === 'action' ? atMs : Math.min(atMs, view.finishedAtMs ?? atMs));
  moments.sort((a, b) => timeOf(a.moment) - timeOf(b.moment) || a.rank - b.rank);
  return moments.map(({ moment }) => moment);
}

/**
 * True if this call belongs to a committed transaction that finished so quickly that its call times were not stored. Such calls are shown
 * at the time of the start or of the decision.
 */
function isQuick({ decision, createdAtMs, finishedAtMs }: TransactionView, { outcome }: TimelineCall): boolean {
  if ((outcome !== 'succeeded' && outcome !== NAMED) || decision?.kind !== 'commit' || decision.atMs === null) return false;
  return finishedAtMs === null || finishedAtMs - createdAtMs < QUICK_MS;
}

function callMoment(view: TransactionView, call: TimelineCall, known: Moment['known']): { moment: Moment; rank: number } {
  const undid = isEmptyRollback(view, call) ? 'nothing' : 'something';
  const moment: Moment = { atMs: call.startedAtMs, known, kind: 'call', call, undid };
  return { moment, rank: isForward(view, call) ? rankAt(positionOf(view, call)) : rank.end };
}

/** An upper bound for the number of entries in a journal. */
const POSITIONS = 1_000;

/** Converts a journal position to a rank, so that the events of a saga as code within one millisecond appear in journal order. */
function rankAt(position: number): number {
  return rank.forward + position / POSITIONS;
}

function positionOf({ code, branches }: TransactionView, { branch, named }: TimelineCall): number {
  const position = branches.find(({ id }) => id === (named ?? branch))?.namedAfter;
  if (position === undefined) return code?.journal?.length ?? 0;
  // A request precedes the calls of its steps, and follows the values of the same response.
  return named === undefined ? position : position - 0.05;
}

/** Returns the time of the decision. If it is unknown, the start of the latest forward call is used instead. */
function timeOfDecision(view: TransactionView, calls: readonly TimelineCall[]): EpochMs {
  const known = view.decision?.atMs ?? null;
  if (known !== null) return known;
  return calls.reduce((latest, call) => (isForward(view, call) ? Math.max(latest, call.startedAtMs) : latest), view.createdAtMs);
}

function unloggedCalls(view: TransactionView, decidedAtMs: EpochMs, calls: readonly TimelineCall[]): readonly UnloggedCall[] {
  const check = unloggedCall(initiatorBranch, view.checkBack?.call ?? null, decidedAtMs, calls);
  const returned = unloggedCall(initiatorBranch, view.code?.call ?? null, timeOfReturn(view, decidedAtMs), calls);
  let namedAtMs = view.createdAtMs;
  const forwards = view.branches.flatMap(({ id, forward, namedAfter }, index) => {
    // Usually no call has told of the local commit, but the submit.
    if (forward?.outcome === 'succeeded' && localTransactionOf(view, id) !== undefined)
      return unloggedCall(id, { ...forward, attempts: 1 }, decidedAtMs, calls);
    const named = naming(view, index, calls);
    // A call without a stored time is placed after the response that requested its step.
    if (namedAfter !== undefined) namedAtMs = named[0]?.call.startedAtMs ?? namedAtMs;
    return [...named, ...unloggedCall(id, forward, namedAtMs, calls)];
  });
  const confirmedAtMs = timeOfLastConfirm(view, decidedAtMs, calls);
  const endFromMs = ({ id, undone, namedAfter, forward }: BranchView) => {
    if (!undone) return Math.max(forward === null ? confirmedAtMs : decidedAtMs, notBeforeMs(view, namedAfter));
    const undo = view.code?.notes?.find(({ step }) => step === id);
    return undo?.namedAtMs ?? notBeforeMs(view, view.code?.journal?.indexOf(id));
  };
  const ends = view.branches.map((branch) => unloggedCall(branch.id, branch.end, endFromMs(branch), calls));
  // Ordered branches are rolled back in reverse. Fast calls can have equal times, and then keep this order when they are sorted.
  if (view.decision?.kind === 'abort' && view.branches.some(({ after }) => after.length > 0)) ends.reverse();
  return [...check, ...forwards, ...ends.flat(), ...returned];
}

/** Estimates when a saga function has returned. That is the last event, unless the return itself has caused the confirms. */
function timeOfReturn(view: TransactionView, decidedAtMs: EpochMs): EpochMs {
  const hasPivot = view.branches.some(({ pivot, forward }) => pivot && forward?.outcome !== 'rejected');
  if (!hasPivot && view.decision?.kind === 'commit' && view.branches.some(isReservation)) return decidedAtMs;
  return view.finishedAtMs ?? Math.max(decidedAtMs, notBeforeMs(view, view.code?.journal?.length));
}

/** The latest known start of a try's confirm, or else the time of the decision. No step after the pivot can have started earlier. */
function timeOfLastConfirm({ branches }: TransactionView, decidedAtMs: EpochMs, calls: readonly TimelineCall[]): EpochMs {
  const stored = branches.filter(isReservation).flatMap(({ end }) => (end?.op === 'confirm' ? (end.times ?? []) : []));
  const logged = calls.filter(({ op }) => op === 'confirm');
  return Math.max(decidedAtMs, ...[...stored, ...logged].map(({ startedAtMs }) => startedAtMs));
}

interface UnloggedCall {
  readonly call: TimelineCall;
  /** True if the transaction stores the call's start time, though not necessarily its duration. */
  readonly hasTimes: boolean;
}

/** Reconstructs an op's last call if it was not logged, which is usually its success. `startedAtMs` is used if no time is stored. */
function unloggedCall(branch: string, op: OpView | null, startedAtMs: EpochMs, calls: readonly TimelineCall[]): readonly UnloggedCall[] {
  if (op === null || op.attempts === 0) return [];
  const logged = calls.filter((call) => call.branch === branch && call.op === op.op);
  const isOpen = op.outcome === 'waiting' || op.outcome === 'in_flight' || op.outcome === 'none';
  const isLogged = op.outcome === 'succeeded' ? logged.some(({ outcome }) => outcome === 'succeeded') : logged.length > 0;
  if (isLogged || isOpen) return [];
  const lastMs = Math.max(startedAtMs, ...logged.map((call) => call.startedAtMs));
  const times = op.times ?? { startedAtMs: lastMs, durationMs: null };
  const call = { branch, op: op.op, attempt: null, outcome: op.outcome, ...times, ...op.problem };
  return [{ call, hasTimes: op.times !== undefined }];
}

/** The outcome shown for a call in which a saga function requested steps. */
const NAMED = 'named';

/** Reconstructs the response in which the saga function requested this step, if the step is the first one of that response. */
function naming(view: TransactionView, index: number, calls: readonly TimelineCall[]): readonly UnloggedCall[] {
  const { code, branches } = view;
  if (code === undefined || isBeside(branches, index)) return [];
  const beside = branches.slice(index).findIndex((_, at) => at > 0 && !isBeside(branches, index + at));
  const { id, namedAfter, namedAtMs = estimatedNamingMs(view, index, calls) } = branches[index]!;
  const startedAtMs = namedAtMs ?? notBeforeMs(view, namedAfter);
  const message = branches
    .slice(index, beside < 0 ? undefined : index + beside)
    .map((step) => `${step.kind === 'tcc' ? 'the try of ' : ''}${labelOf(view, step.id)}`)
    .join(', ');
  const call = { branch: initiatorBranch, op: 'next', attempt: null, startedAtMs, durationMs: null, outcome: NAMED, message, named: id };
  return [{ call, hasTimes: namedAtMs !== undefined }];
}

/** For a request whose time is not stored: a time just before the first known call of this or a later step, and before an abort. */
function estimatedNamingMs({ branches, createdAtMs, decision }: TransactionView, index: number, calls: readonly TimelineCall[]) {
  const later = branches.slice(index);
  const ids = new Set(later.map(({ id }) => id));
  const failed = calls.find(({ branch }) => ids.has(branch));
  const bounds = later.flatMap(({ forward, end }) => (forward ?? end)?.times?.startedAtMs ?? []);
  if (failed !== undefined) bounds.push(Math.max(createdAtMs, failed.startedAtMs - 1));
  return bounds.length === 0
    ? undefined
    : Math.min(...bounds, (decision?.kind === 'abort' ? decision.atMs : null) ?? Number.POSITIVE_INFINITY);
}

/** True if this step was requested in the same response as the previous one. A step that replaces a rejected one does not count. */
function isBeside(branches: TransactionView['branches'], index: number): boolean {
  const [before, step] = [branches[index - 1], branches[index]];
  if (step?.namedAfter !== undefined) return before?.namedAfter === step.namedAfter;
  return before !== undefined && before.forward?.outcome !== 'rejected' && before.after.join() === step?.after.join();
}

/** True for the successful rollback of a branch whose forward call was rejected. It has nothing to undo, so the barrier handles it. */
function isEmptyRollback(view: TransactionView, call: TimelineCall): boolean {
  const forward = view.branches.find(({ id }) => id === call.branch)?.forward;
  return call.outcome === 'succeeded' && view.decision?.kind === 'abort' && forward?.outcome === 'rejected' && forward.op !== call.op;
}

function isForward(view: TransactionView, call: TimelineCall): boolean {
  return call.branch === initiatorBranch || view.branches.find(({ id }) => id === call.branch)?.forward?.op === call.op;
}

/** Formats one timeline entry as a line of text, without its time. */
export function momentInWords(view: TransactionView, moment: Moment): string {
  switch (moment.kind) {
    case 'accepted':
      return moment.policy === 'changed' ? 'accepted (policy changed later)' : acceptedInWords(view);
    case 'decided':
      return `decided: ${view.decision?.kind ?? ''}${reasonInWords(view)}`;
    case 'finished':
      return view.mixed ? `${view.status}, mixed` : view.status;
    case 'action':
      return actionInWords(view, moment.operatorAction);
    case 'code':
      return moment.event.words;
    case 'call': {
      const { branch, op, attempt, outcome, durationMs } = moment.call;
      if (branch === initiatorBranch) return checkInWords(view, moment.call);
      const local = op === 'try' ? localTransactionOf(view, branch) : undefined;
      if (local !== undefined) return localOutcomeInWords(local, outcome, problemInWords(moment.call));
      const number = attempt === null ? '' : ` attempt ${attempt}`;
      const took = durationMs === null ? '' : ` in ${Math.round(durationMs)} ms`;
      const why = outcome === 'succeeded' ? '' : problemInWords(moment.call);
      const nothing = moment.undid === 'nothing' ? ' (nothing to undo)' : '';
      const handled = isHandled(view, moment.call) ? '; passed to the saga function' : '';
      // In a dtm workflow, the id of a step already ends with its op.
      const what = view.workflow === undefined ? `${labelOf(view, branch)} ${op}` : branch;
      return `${what}${number} ${outcome}${took}${why}${nothing}${handled}${locksInWords(view, moment.call)}`;
    }
  }
}

/** True for the rejection of a step that has not aborted its saga. */
export function isHandled(view: TransactionView, { branch, op, outcome }: TimelineCall): boolean {
  return (
    outcome === 'rejected' && view.branches.some((step) => step.id === branch && step.forward?.op === op && isHandledRejection(view, step))
  );
}

/** Formats a call to the initiator: `asked order.confirm whether it committed: yes` or `order.checkout requested payment.charge`. */
function checkInWords({ checkBack, code: saga, workflow }: TransactionView, call: TimelineCall): string {
  const { outcome, message } = call;
  if (saga !== undefined) {
    const name = saga.contract ?? 'the function';
    if (outcome === NAMED) return `${name} requested ${message}`;
    if (outcome === 'succeeded' || outcome === 'by_hand')
      return `${name} has returned${outcome === 'by_hand' ? ', according to an operator' : ''}`;
    // The attempt number is omitted, because it also counts the successful calls that requested steps.
    return `${name} ${outcome === 'rejected' ? 'rejected' : 'failed'}${problemInWords(call)}`;
  }
  const answers: Readonly<Record<string, string>> = { succeeded: 'yes', rejected: 'no', pending: 'not yet' };
  const answer = answers[outcome] ?? `no answer${problemInWords(call)}`;
  if (workflow !== undefined) return `ran the workflow again to see whether it succeeds: ${answer}`;
  return `asked ${checkBack?.contract ?? 'the initiator'} whether it committed: ${answer}`;
}

/** For XA, returns a note on locks: a successful `prepare` locks rows, and `commit` or `rollback` releases them. */
function locksInWords(view: TransactionView, { branch: id, op, outcome }: TimelineCall): string {
  const branch = view.branches.find((one) => one.id === id);
  if (branch === undefined || outcome !== 'succeeded' || !patterns[view.pattern].holdsLocks) return '';
  if (op === branch.forward?.op) return ': rows locked';
  const heldMs = heldMsOf(branch);
  return heldMs === null ? '' : `: rows were locked for ${durationInWords(heldMs)}`;
}

/** Formats an action: `ada: resolve payment.freeze cancel as succeeded, forced, approved by ben (reason: confirmed by the bank)`. */
function actionInWords(view: TransactionView, operatorAction: TimelineAction): string {
  const { principal, action, reason, outcome, branch, op, as, policy, forced, approvedBy, signal, sleep } = operatorAction;
  const parts = [
    (signal ?? sleep) === undefined ? '' : ` "${signal ?? sleep}"`,
    branch === undefined ? '' : ` ${labelOf(view, branch)}`,
    op === undefined ? '' : ` ${op}`,
    as === undefined ? '' : ` as ${as}`,
    policy === undefined ? '' : ` to ${policy.name} v${policy.version}`,
    forced === true ? ', forced' : '',
    approvedBy === undefined ? '' : `, approved by ${approvedBy}`,
    outcome === 'done' ? '' : `, ${outcome}`,
    reason === '' ? '' : ` (reason: ${reason})`,
  ];
  return `${principal}: ${action}${parts.join('')}`;
}

/** Formats the first line of a timeline, such as `accepted (deadline 30 s, policy standard v1)`. */
export function acceptedInWords({ deadlineAtMs, createdAtMs, policy }: TransactionView): string {
  const deadline = deadlineAtMs === null ? 'no deadline' : `deadline ${durationInWords(deadlineAtMs - createdAtMs)}`;
  return `accepted (${deadline}, policy ${policy.name} v${policy.version})`;
}

const REQUEST_WORDS = { operator: 'requested', error: 'its initiator failed', rejection: 'its initiator rejected' } as const;

export function reasonInWords(view: TransactionView): string {
  const reason = view.decision?.reason;
  if (reason === undefined) return '';
  const missedMs = missedDeadlineMs(view);
  if (missedMs !== null) return ` (deadline of ${durationInWords(missedMs)} exceeded)`;
  const { code, message, branch, step } = reason;
  // The coordinator generates `attempts_exhausted`, but a participant or the initiator could have used the same code.
  const isOfFunction = branch === initiatorBranch && view.code?.call?.outcome === 'rejected';
  const isTheirReason =
    branch === undefined || isOfFunction || view.branches.some(({ id, forward }) => id === branch && forward?.outcome === 'rejected');
  if (code === 'attempts_exhausted' && !isTheirReason) return ` (${message})`;
  const local = localTransactionOf(view, branch ?? '');
  if (local !== undefined) return ` (${local} did not commit: ${code})`;
  const by = branch === undefined ? REQUEST_WORDS[reason.kind ?? 'operator'] : `${labelOf(view, step ?? branch)} rejected`;
  return ` (${by}: ${code}${message === '' ? '' : `: ${message}`})`;
}

export function problemInWords({ code, message, error }: Partial<Refusal>): string {
  if (error?.thrown !== undefined) return ` (${code}: ${thrownInWords(error.thrown)})`;
  const hint = error?.code === HANDLER_THREW ? "; the service's log has the error" : '';
  const parts = [code, message].filter((part) => part !== undefined && part !== '');
  return parts.length === 0 ? '' : ` (${parts.join(': ')}${hint})`;
}

/** Returns the display name of a branch or saga function: its contract, with its id if it has no contract or shares it. */
export function labelOf(view: TransactionView, branch: string): string {
  if (branch === initiatorBranch) return view.code?.contract ?? branch;
  const { contract, kind } = view.branches.find(({ id }) => id === branch) ?? {};
  if (kind !== undefined && kind !== 'tcc') return kind === 'child' ? `child saga ${branch}` : branch;
  const isShared = view.branches.some((other) => other.id !== branch && other.contract === contract);
  if (contract === undefined || !isShared) return localTransactionOf(view, branch) ?? contract ?? branch;
  return branch.startsWith(contract) ? branch : `${contract} (${branch})`;
}
