/** Why a saga function is run, and the ways in which such a run ends. */
import type { SagaAnswer } from '../api/answer.js';
import type { SagaCall } from '../read/history.js';
import type { InlineStep } from './requests.js';

export type Purpose =
  /** `askedMs` holds the durations that earlier runs of this call asked for (see `RunEnd`). */
  | { readonly kind: 'respond'; readonly askedMs: Map<string, number | undefined>; readonly isContinuation?: true }
  /** Only checks that the function matches the history. It calls no `saga.value` callback after the end of the history. */
  | { readonly kind: 'check' }
  /** Stops at an inline step. It compares only ids, so that a changed payload of an earlier step cannot block the compensation. */
  | { readonly kind: 'find'; readonly id: string }
  /** Stops once the function has asked for every marker in the history of an inline call. */
  | { readonly kind: 'markers' };

export type RunEnd =
  | SagaAnswer
  | { readonly kind: 'found'; readonly step: InlineStep; readonly knowsMarkers: boolean }
  /** A second run must show whether the function does I/O, or whether a longer sleep is new code or differs in every run. */
  | { readonly kind: 'repeat'; readonly afterMs?: number };

/** A call, with the time by which its run must have ended on the clock of `performance.now`. */
export type TimedCall = SagaCall & { readonly endsAtMs: number };
