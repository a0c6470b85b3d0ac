/** Describes an error of a handler for the coordinator, which shows it to operators (docs/design.md#causes). */
import { types } from 'node:util';
import type { ThrownError } from '@assent/protocol';
import { errorOf } from './scope.js';

/** The coordinator stores no more than this, and cannot read a response that is too large. */
const MAX_LENGTH = 500;

/** Includes the direct cause, because errors such as "fetch failed" say nothing without it. Never includes the stack. */
export function thrownOf(thrown: unknown): ThrownError {
  const { name, message, cause, constructor: kind } = errorOf(thrown);
  const because = types.isNativeError(cause) ? cause.message : '';
  const text = String(message).includes(because) ? String(message) : `${message} (${because})`;
  return { name: String(name === 'Error' ? kind.name || name : name).slice(0, MAX_LENGTH), message: text.slice(0, MAX_LENGTH) };
}
