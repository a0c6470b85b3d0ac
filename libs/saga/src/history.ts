/** The request that the coordinator sends to a saga function (docs/code-sagas.md#in-other-languages). */

import type { SchemaIssue } from '@assent/context';
import { quoteUnsafeNumbers, type Refusal } from '@assent/protocol';

/** What the coordinator has recorded about one entry in a saga's history: a step, a `saga.value`, a sleep, or a wait for a signal. */
export interface Recorded {
  /** The fingerprint (hash) of the request with which the saga function created this entry. Replays compare it to detect changed code. */
  readonly check?: string;
  readonly result?: unknown;
  /** Set instead of `result` if the result was too large for the coordinator's database. */
  readonly resultLeftOut?: true;
  readonly refused?: Refusal;
  /** Set together with `refused` if the coordinator gave up on the step, as opposed to the participant rejecting it. */
  readonly failed?: true;
  readonly value?: unknown;
  /** Set on a completed wait for a signal if, in its previous run, the saga function did not consume that signal. */
  readonly unread?: true;
}

/** The record from which replays obtain the first argument of the saga function. */
export type RecordedInput =
  /** The schema returned the payload unchanged. */
  | { readonly kind: 'unchanged' }
  /** The output of the schema, and the paths within it that held `Date` objects. */
  | { readonly kind: 'output'; readonly value: unknown; readonly dates: readonly (readonly string[])[] }
  /** JSON cannot represent the output, so every run applies the schema again. */
  | { readonly kind: 'revalidate' };

export interface SagaHistory {
  readonly payload: unknown;
  /** The entries that have finished, by id. */
  readonly steps: Readonly<Record<string, Recorded>>;
  /** The ids of `steps` in the order in which they finished. Absent if the saga started on an older coordinator that did not record it. */
  readonly journal?: readonly string[];
  /** The entries that have not finished yet, by id. */
  readonly open?: Readonly<Record<string, Recorded>>;
  readonly input?: RecordedInput;
  /** In an `undo` call, the outcome of the action if it is known. */
  readonly forward?: Recorded;
}

export interface SagaCall {
  readonly gid: string;
  readonly begunAtMs: number;
  /** How long the coordinator waits for the response, in milliseconds. */
  readonly remainingMs: number;
  readonly traceparent?: string | undefined;
  /** Receives warnings, for example about a result that JSON cannot fully represent. */
  readonly warn?: (message: string) => void;
  readonly schema?: PayloadSchema | undefined;
}

/** The part of a Standard Schema, such as one from Zod or Valibot, that validates the payload of a saga. */
export interface PayloadSchema {
  readonly '~standard': { readonly validate: (value: unknown) => Validation | Promise<Validation> };
}

interface Validation {
  readonly value?: unknown;
  readonly issues?: readonly SchemaIssue[] | undefined;
}

export function isEmpty({ steps, open = {} }: SagaHistory): boolean {
  return Object.keys(steps).length + Object.keys(open).length === 0;
}

/**
 * True if the function receives its outcomes one at a time, in the order in which they were recorded (`journal`). A saga that an older
 * coordinator or library has run stays in the legacy "lockstep" mode instead, in which every finished entry resolves immediately. It cannot
 * switch modes, because its automatically numbered step ids depend on the order in which promises resolve.
 */
export function isOrdered(history: SagaHistory): boolean {
  return Array.isArray(history.journal) && (history.input !== undefined || isEmpty(history));
}

/**
 * Parses the body of a call, and throws if it is not a JSON object. As in the client, numbers that a double cannot represent exactly become
 * strings. They remain numbers in the values and input that the function recorded itself, and in sagas in lockstep mode (see `isOrdered`),
 * whose earlier runs have already seen the rounded numbers.
 */
export function readHistory(text: string, parse: (text: string) => unknown = JSON.parse): SagaHistory {
  const rounded = historyIn(parse(text));
  const quoted = isOrdered(rounded) ? quoteUnsafeNumbers(text) : text;
  if (quoted === text) return rounded;
  const exact = historyIn(parse(quoted));
  const values = Object.entries(rounded.steps).filter(([, entry]) => 'value' in entry);
  return { ...exact, steps: { ...exact.steps, ...Object.fromEntries(values) }, ...(rounded.input && { input: rounded.input }) };
}

function historyIn(body: unknown): SagaHistory {
  if (typeof body !== 'object' || body === null) throw new SyntaxError('The body must be a JSON object');
  return { payload: undefined, steps: {}, ...body };
}
