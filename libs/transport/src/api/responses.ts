/** Writes the JSON of transactions and of the engine's errors. */
import { randomUUID } from 'node:crypto';
import type { EngineError, EngineErrorCode } from '@assent/engine';
import {
  type BeginExtra,
  isWaitOver,
  type Milestone,
  type TransactionView,
  transactionBodyOf,
  type WaitedView,
  writeJson,
} from '@assent/protocol';
import { ApiError, type ErrorCode, isErrorCode } from './errors.js';

/** The prefix of the placeholders for `ExactJson` values during serialization. It is random, so that no other value can contain it. */
const mark = `exact-${randomUUID()}-`;

export function writeBody(body: object): string {
  return writeJson(body, mark);
}

/** The JSON of a transaction, which `transactionSchema` describes. */
export function transactionBody(view: TransactionView, extra?: BeginExtra) {
  return transactionBodyOf(view, isoTime, extra);
}

/** The status and the additional fields of the response to a request that may have waited. */
export function endOfWait(view: WaitedView, until: Milestone | undefined): { readonly status: 200 | 202; readonly extra: BeginExtra } {
  const isOver = until === undefined || isWaitOver(view, until);
  return { status: isOver ? 200 : 202, extra: { timedOut: isOver ? undefined : true, read: view.isSignalRead } };
}

/** Formats a timestamp as ISO 8601 in UTC, and passes `null` through. */
export function isoTime(ms: number): string;
export function isoTime(ms: number | null): string | null;
export function isoTime(ms: number | null): string | null {
  return ms === null ? null : new Date(ms).toISOString();
}

/** Maps the engine's error codes to those of the API, where the two differ. */
const renamed: Readonly<Partial<Record<EngineErrorCode, ErrorCode>>> = { policy_unknown: 'unknown_policy' };

/** Converts an engine error to an API error. Returns `null` for bugs (`protocol_bug`), which are logged and reported as `internal`. */
export function apiErrorOf({ code, detail, gid, retryAfterMs, view }: EngineError): ApiError | null {
  const known = renamed[code] ?? code;
  if (!isErrorCode(known)) return null;
  return new ApiError(known, detail, { gid, retryAfterMs, transaction: view && transactionBody(view) });
}
