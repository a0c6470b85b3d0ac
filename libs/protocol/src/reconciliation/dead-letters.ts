/**
 * The call with which the coordinator asks a participant how many of its events wait for an operator. It is an op of the contract `<participant>.reconcile`. Participants do not announce it,
 * because instances of two releases would then disagree about that contract during a rolling upgrade.
 */

export const DEAD_LETTERS_OP = 'dead-letters';

/** The response. It has only numbers and the participant's name, because the signing key must not reveal any event. */
export interface DeadLetterCounts {
  /** The current name of the participant, which may have been called by a former one. */
  readonly participant: string;
  /** The number of events that could not be handled. */
  readonly failed: number;
  /** The number of events that wait for an earlier event of their key. */
  readonly held: number;
  /** Since when the oldest one has waited, in milliseconds since the epoch, or `null` if none waits. */
  readonly oldestAtMs: number | null;
}

/** The latest time that a `Date` can represent. */
const MAX_DATE_MS = 8.64e15;

export function isDeadLetterCounts(value: unknown): value is DeadLetterCounts {
  const { participant, failed, held, oldestAtMs } = Object(value) as Readonly<Record<string, unknown>>;
  const isCount = (number: unknown) => typeof number === 'number' && Number.isInteger(number) && number >= 0 && number <= MAX_DATE_MS;
  return typeof participant === 'string' && isCount(failed) && isCount(held) && (oldestAtMs === null || isCount(oldestAtMs));
}
