/** Extends a sleep or a timed wait for which the running code asks more time than was recorded (docs/saga-rules.md#sleeps). */
import type { SagaHistory } from './history.js';
import type { Entry } from './ledger.js';
import type { Span } from './requests.js';

/** A duration that grows with the clock in coarse steps looks like a new deployment each time, and must still end. */
const MAX_EXTENSIONS = 3;

/** Returns the span to which an entry that has just ended must be extended, if any. */
export function extensionOf({ request: { id, span } }: Entry, history: SagaHistory): Span | undefined {
  const { rules, seen, journal = [], steps } = history;
  if (span === undefined || rules !== 2 || seen === undefined || journal.indexOf(id) < seen) return undefined;
  const { forMs, untilMs, woken, closed, result, extended = 0 } = steps[id]!;
  if (woken || closed || result !== undefined || extended >= MAX_EXTENSIONS) return undefined;
  // A date that has moved is usually computed from the clock, as in "next midnight", and would never be reached.
  if (span.untilMs !== undefined) return untilMs === undefined ? span : undefined;
  return (span.forMs ?? Number.POSITIVE_INFINITY) > (forMs ?? 0) ? span : undefined;
}
