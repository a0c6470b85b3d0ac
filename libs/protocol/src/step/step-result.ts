/**
 * The type of the event handlers, and helpers that build their results. The `revision` of the new state tells the planner how soon that
 * state must be written.
 */
import type { CommandRefusal, ProtocolEvent, StepAnswer } from '../events.js';
import { definitionTextOf } from '../image/columns.js';
import { type Code } from '../model/definition.js';
import { type Change, type Transaction, withChanges } from '../model/transaction.js';

/** The result of applying one event: the new state, and the effect from which the engine derives its response to a command. */
export interface StepResult {
  readonly tx: Transaction;
  readonly answer: StepAnswer;
}

type Kind = ProtocolEvent['kind'];
/** The event of one kind, with its content. */
export type EventOf<K extends Kind> = Extract<ProtocolEvent, { readonly kind: K }>;
type Events = { readonly [K in Kind]: EventOf<K> };

/** Maps each kind of event to its handler. `transitions.ts` has one such table for each transaction status. */
export type Transitions = { readonly [K in Kind]: (tx: Transaction, event: Events[K]) => StepResult };

/** Calls the handler for this event. The type parameter ties the event's kind to its fields for the type checker. */
export function run<K extends Kind>(transitions: Transitions, tx: Transaction, kind: K, event: Events[K]): StepResult {
  return transitions[kind](tx, event);
}

export const DONE: StepAnswer = { kind: 'done' };
const REPEATED: StepAnswer = { kind: 'repeated' };

/** The event was applied. */
export function done(tx: Transaction): StepResult {
  return { tx, answer: DONE };
}

/** The same command had been applied before, and changes nothing now. */
export function repeated(tx: Transaction): StepResult {
  return { tx, answer: REPEATED };
}

/** The command is not allowed in this state. Its sender gets `code` and `detail`. */
export function refused(tx: Transaction, code: CommandRefusal, detail: string): StepResult {
  return { tx, answer: { kind: 'refused', code, detail } };
}

/** The event comes too late or too early, and changes nothing. `reason` is the label of a metric. */
export function ignored(tx: Transaction, reason: string): StepResult {
  return { tx, answer: { kind: 'ignored', reason } };
}

/**
 * Applies a change that may safely be lost in a crash, such as the result of a call. It is written with the transaction's next urgent
 * change, or after about a second. Without `change`, this only marks a change that the caller has already applied.
 */
export function persistLater(tx: Transaction, change: Change = {}): Transaction {
  return withChanges(tx, change, { changes: tx.revision.changes + 1, urgentChanges: tx.revision.urgentChanges });
}

/** Like `persistLater`, but the change is written immediately, because calls or the response to a command are waiting for it. */
export function persistNow(tx: Transaction, change: Change = {}): Transaction {
  return withChanges(tx, change, { changes: tx.revision.changes + 1, urgentChanges: tx.revision.urgentChanges + 1 });
}

/** Replaces what is stored for the function of a saga. */
export function withCode(tx: Transaction, code: Code): Transaction {
  const definition = { ...tx.definition, code };
  return persistNow(tx, { definition, definitionText: definitionTextOf(definition) });
}
