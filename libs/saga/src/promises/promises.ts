/**
 * What the rest of the library may know about the promises of a saga function. V8 reports only the creation of a promise, its parent and
 * its settlement, so everything that is marked as inferred is a heuristic.
 *
 * A turn lasts from one event, such as the delivery of an outcome, until the microtask queue is empty.
 */
import type { Request } from '../read/entries.js';

/** The function itself or an arm of `saga.race`. The promises of a closed one no longer matter. */
export interface Owner {
  readonly isClosed: boolean;
}

/** How the function has used the promise of one entry so far. */
export interface Usage {
  readonly isAwaited: boolean;
  /** How many promises were derived from it. */
  readonly uses: number;
  /** Inferred: the only code that awaited it was in races that have settled without it. */
  readonly isOutrun: boolean;
  /** Inferred: it reached a race or an `await` only through a callback, as in `signal.then(handle)`. */
  readonly hasCallback: boolean;
}

export interface Promises<Arm extends Owner = Owner> {
  /** Runs `work` and watches the promises of everything that it starts, until `close` is called. */
  start(root: Arm, work: () => void, onTurnEnd: () => void): void;
  close(): void;
  /** Schedules `onTurnEnd` to be called once the microtask queue is empty. */
  endTurnSoon(): void;
  inArm<T>(arm: Arm, work: () => T): T;
  /** Runs `work` apart from the function. Its promises get a rejection handler, but are not analyzed. */
  callback<T>(work: () => T): T;
  /** The arm that has started the calling code. */
  readonly currentArm: Arm | undefined;
  /** True if the calling code was started by `callback`. */
  readonly isInCallback: boolean;

  /** Notes the promise of an entry. It has no usage if code that the function did not start has requested it. */
  track(request: Request, promise: Promise<unknown>): Usage | undefined;
  /** Notes the entry whose outcome starts the next turn. */
  delivering(request: Request, usage: Usage | undefined): void;
  /** Notes the promise through which `saga.race` awaits an arm. Returns the function to call when that arm loses. */
  trackArm(handler: Promise<unknown>): () => void;
  /** Takes account of the races that have settled in this turn, before it has ended. */
  markLosers(): void;

  /** The first rejection that nothing has handled. */
  readonly unhandled: { readonly error: unknown } | undefined;
  /** Inferred: an `async` helper is still running. */
  readonly hasBackgroundWork: boolean;
  /** Inferred: whether the function awaits I/O that it started outside `saga.value`. A semaphore, for example, is `possible`. */
  readonly pendingIo: 'likely' | 'possible' | 'none';
  /** Whether the function has ever been seen to start I/O. After `unknown`, the next run finds out. */
  startedIo(): 'some' | 'none' | 'unknown';
  /** Inferred: the ids of the steps that have lost a plain race against a sleep or a signal, and that nothing has awaited since. */
  readonly abandonedSteps: readonly string[];
  /** Inferred: the same for the waits whose signals have let such a loser finish. */
  readonly abandonedWaits: readonly string[];
  /** Inferred: such a loser has not finished yet. */
  readonly hasRunningLoser: boolean;
  /** Inferred: those of the steps with which the loser of such a race has gone on. */
  straysAmong<Step extends { readonly usage: Usage | undefined }>(steps: readonly Step[]): Step[];
}
