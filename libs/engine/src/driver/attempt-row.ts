/** Describes a call that has failed or was rejected as a row of the table `attempt_log`. */
import { type Outcome, type ParticipantError, questionIn, type Refusal, withOwnCause, withoutInstruction } from '@assent/protocol';
import type { BranchCall } from '../ports.js';
import type { AttemptRow } from '../transaction-store.js';

/** The maximum lengths of the error code and the message, in characters. */
const MAX_CODE_LENGTH = 64;
const MAX_MESSAGE_LENGTH = 500;

type Failure = Extract<Outcome, { kind: 'unknown' | 'rejected' }>;

export function attemptRowOf(
  { gid, branch, op, attempt }: BranchCall,
  outcome: Failure,
  startedAtMs: number,
  durationMs: number,
): AttemptRow {
  const { code, message, error } = problemOf(outcome);
  return {
    gid,
    branch,
    op,
    attempt,
    startedAtMs,
    durationMs: Math.round(durationMs),
    outcome: outcome.kind,
    code: code.slice(0, MAX_CODE_LENGTH),
    message: message.slice(0, MAX_MESSAGE_LENGTH),
    ...(error !== undefined && { error: withStack(error) }),
  };
}

function problemOf(outcome: Failure): Refusal {
  if (outcome.kind === 'rejected') return outcome.refusal;
  const question = questionIn(outcome);
  if (question === null) return withOwnCause(outcome);
  // The log is still read when the try is being rolled back.
  return { ...outcome, ...withoutInstruction(question) };
}

/** Makes the stack frames enumerable, so that they are stored with a failed call. */
function withStack(error: ParticipantError): ParticipantError {
  const { thrown } = error;
  return thrown?.stack === undefined ? error : { ...error, thrown: { ...thrown, stack: thrown.stack } };
}
