/** The saga programs on which the invariants are checked, as data. Durations and dates are in ticks. */

/** A tick is so long that retries, a recovery from a crash and even parking fit into it. */
export const TICK_MS = 1_800_000;
/** The start of every run. It is in the past, so that no date is too far away for the library. */
export const EPOCH_MS = Date.UTC(2020, 0, 1);
/** The longest duration of a part, and the distance between the dates of two consecutive parts. */
export const SPAN = 1_000;

export interface Step {
  readonly kind: 'step';
  readonly via: 'step' | 'run' | 'child' | 'detached';
  readonly mode: 'compensated' | 'irreversible' | 'pivot';
  readonly ticks: number;
  /** How long the compensation takes, and how often it fails first. */
  readonly undoTicks: number;
  readonly undoFailures: number;
  readonly isRefused?: boolean;
  readonly timeout?: number;
  /** The second attempt to book a seat succeeds at once, and the compensation of either attempt frees the seat. */
  readonly isSeat?: true;
  /** Makes the step, or that of its child, a try, whose confirm fails so often at first. */
  readonly confirmFailures?: number;
}

export interface Timer {
  readonly kind: 'sleep' | 'sleepUntil';
  readonly ticks: number;
}

/** Receives `count` signals, and runs `step` for each. It is contested if another arm of its race also waits for signals. */
export interface Collect {
  readonly kind: 'collect';
  readonly name: string;
  readonly count: number;
  readonly step?: Step;
  readonly isContested: boolean;
}

/** The arms of a buffered race keep their signals to themselves unless they win, so the signals of its losers must be returned. */
export interface Race {
  readonly kind: 'race';
  readonly parts: readonly Part[];
  readonly isBuffered: boolean;
  readonly options: { readonly losers?: 'keep'; readonly signals?: 'consume' | 'return'; readonly unfinished?: 'abandon' };
}

/** A `Promise.race` of a timer and a wait, which is bare, has a callback with or without an effect, or is inside an `async` helper. */
export interface PlainRace {
  readonly kind: 'plainRace';
  readonly name: string;
  readonly style: 'bare' | 'pure' | 'callback' | 'helper';
  readonly timer: Timer;
}

/** Books a seat again after the first attempt has timed out. */
export interface Rebook {
  readonly kind: 'rebook';
  readonly step: Step;
  readonly awaitsUndo: boolean;
}

/** Runs `step` for each signal until a date. `place` says where that step stands in relation to the race with the date. */
export interface Serve {
  readonly kind: 'serve';
  readonly name: string;
  readonly step: Step;
  readonly timer: Timer;
  readonly place: 'in the arm' | 'after a value' | 'after an inner race' | 'after the race';
  readonly options: Race['options'];
}

export type Part =
  | Serve
  | Step
  | Timer
  | Collect
  | Race
  | PlainRace
  | Rebook
  | { readonly kind: 'signal'; readonly name: string; readonly ticks: number }
  /** A lenient value falls back to a default on any error. */
  | { readonly kind: 'value'; readonly isLenient: boolean }
  /** A background handler, which runs a step for each signal and then counts it. */
  | { readonly kind: 'listener'; readonly name: string; readonly step: Step }
  /** A step that version 2 of the function adds. */
  | { readonly kind: 'patched' }
  /** Runs its parts in turn, and goes on if one of them is rejected. */
  | { readonly kind: 'fallback'; readonly parts: readonly Part[] }
  | { readonly kind: 'sequence' | 'all' | 'twice'; readonly parts: readonly Part[] };

export interface Program {
  readonly parts: readonly Part[];
  /** The function runs its parts once in each round, and continues with a successor between rounds. */
  readonly rounds: number;
  readonly schema: 'none' | 'plain' | 'default' | 'transform' | 'strip';
  /** Signals with the same time are a burst, which arrives before the function can respond. Each carries its index. */
  readonly signals: readonly { readonly name: string; readonly at: number }[];
  /** True if all timers are dates and no arm has a step, so that the result does not depend on when the function runs. */
  readonly isDated: boolean;
  readonly onExhausted: 'abort' | 'park';
  /** True if the coordinator is embedded, so that ordinary steps carry continuations too. */
  readonly isEmbedded: boolean;
  readonly abortAt?: number;
  readonly deadline?: number;
  /** Another saga holds this saga's lock until then. */
  readonly lockedUntil?: number;
  /** Makes the step of that saga a try. */
  readonly rival?: Pick<Step, 'confirmFailures'>;
}

/** Returns the parts and all their descendants. */
export function allOf(parts: readonly Part[]): Part[] {
  return parts.flatMap((part) => [part, ...('parts' in part ? allOf(part.parts) : [])]);
}
