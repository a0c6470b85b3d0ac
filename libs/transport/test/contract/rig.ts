/**
 * Every transport must pass the same tests (`src/branch-invoker.db.spec.ts`). A rig runs them over one protocol: it has a participant
 * `inventory`, whose answers the test scripts, and invokers that call it.
 */
import type { BranchInvoker, Clock } from '@assent/engine';
import type { Load, TransportLimits } from '../../src/index.js';

/** What all invokers send in the header `assent-ended-before`. */
export const ENDED_BEFORE_MS = 1_699_000_000_000;

/** An answer of the participant. `failed`: an internal error. `overloaded`: try again later. `unsigned`: it refuses the signature. */
export type ScriptedAnswer =
  | { readonly kind: 'succeeded'; readonly result?: unknown }
  | { readonly kind: 'rejected'; readonly code: string; readonly message: string }
  /** `steps`: those that the function of a code saga names. */
  | { readonly kind: 'pending'; readonly retryAfterMs?: number; readonly steps?: object }
  /** A pending response with the mark that the handler is still running. */
  | { readonly kind: 'busy' }
  | { readonly kind: 'overloaded'; readonly retryAfterMs: number }
  | { readonly kind: 'unsigned'; readonly code: 'clock_differs' | 'signature_invalid' }
  | { readonly kind: 'failed' };

/** A call as received by a participant. */
export interface RecordedCall {
  readonly contract: string;
  readonly op: string;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** The payload, byte for byte. */
  readonly body: string;
}

/** How the participant answers a call. A test that calls `say` later, or never, makes it slow or silent. */
export type Script = (say: (what: ScriptedAnswer) => void, call: RecordedCall) => void;

export interface InvokerSettings {
  readonly concurrency?: number;
  readonly limits?: Partial<TransportLimits>;
  /** By default the real one. */
  readonly clock?: Clock;
  /** A second participant, `payment`, that always succeeds. */
  readonly withPayment?: true;
}

export interface Rig {
  script: Script;
  /** All calls that `inventory` has received. */
  readonly calls: RecordedCall[];
  invoker(settings?: InvokerSettings): BranchInvoker & { loads(): ReadonlyMap<string, Load> };
  stop(): Promise<void>;
}

export const succeed: Script = (say) => say({ kind: 'succeeded' });
