/**
 * The errors of the REST API. Throw `ApiError` with an `ErrorCode` from the catalogue, or with a feature's own `ErrorDefinition`. The
 * response is a problem document (RFC 9457). `docs/errors.md` and the OpenAPI document are generated from the catalogue.
 */

import type { ErrorEntry } from './error-entry.js';
import { accessErrors, requestErrors, serviceErrors } from './request-errors.js';
import { actionErrors, commandErrors, definitionErrors } from './transaction-errors.js';

/** An error that only one feature has. It is defined beside the code that throws it. */
export interface ErrorDefinition extends ErrorEntry {
  readonly code: string;
}

const catalogue = {
  ...requestErrors,
  ...accessErrors,
  ...definitionErrors,
  ...commandErrors,
  ...actionErrors,
  ...serviceErrors,
} satisfies Record<string, ErrorEntry>;

/** The sections of `docs/errors.md`. */
export const errorSections: Readonly<Record<string, Readonly<Record<string, ErrorEntry>>>> = {
  'Invalid requests': requestErrors,
  Access: accessErrors,
  'Invalid transactions and branches': definitionErrors,
  'Commands that conflict with the state of a transaction': commandErrors,
  'Operator actions': actionErrors,
  Availability: serviceErrors,
};

export type ErrorCode = keyof typeof catalogue;

/** Looks up an error code in the catalogue. A feature's own `ErrorDefinition` is returned unchanged. */
export function errorDefinitionOf(error: ErrorCode | ErrorDefinition): ErrorDefinition {
  return typeof error === 'string' ? { code: error, ...catalogue[error] } : error;
}

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(catalogue, code);
}

/** Base of the documentation URL of each code. */
const TYPE_BASE = 'https://assent.dev/errors/';

/** The errors that are temporary despite their 4xx status: the request had no effect, and a retry may succeed. */
const TEMPORARY: ReadonlySet<string> = new Set(['not_sealed', 'too_many_approvals', 'idempotency_in_progress']);

/** Details of one occurrence, in the body or the headers of the response. */
interface ErrorFields {
  /** JSON pointer to the invalid part of the request body. */
  readonly pointer?: string;
  readonly gid?: string;
  /** Sent as the header `Retry-After`, rounded up to whole seconds. */
  readonly retryAfterMs?: number;
  /** Methods of the route, for the header `allow`. */
  readonly allow?: readonly string[];
  /** Parameters of the header `www-authenticate` besides scheme and realm; required with every 401. */
  readonly challenge?: string;
  /** All problems of a transaction definition that has several. */
  readonly problems?: readonly Problem[];
  /** Current state of the transaction, for a command that came too late. */
  readonly transaction?: object;
}

export interface Problem {
  readonly code: string;
  readonly detail: string;
  readonly pointer: string;
}

/** `detail` describes this occurrence to the user. It never contains SQL, paths or stacks. */
export class ApiError extends Error {
  override readonly name = 'ApiError';

  readonly code: string;
  readonly status: number;
  private readonly title: string;

  constructor(
    error: ErrorCode | ErrorDefinition,
    readonly detail: string,
    readonly fields: ErrorFields = {},
  ) {
    const { code, status, title } = errorDefinitionOf(error);
    super(`${code}: ${detail}`);
    this.code = code;
    this.status = status;
    this.title = title;
  }

  /** True if the same request would fail again. Only such errors are stored as the result of an approval or an idempotency key. */
  get isPermanent(): boolean {
    return this.status >= 400 && this.status < 500 && this.status !== 429 && !TEMPORARY.has(this.code);
  }

  /** Returns the body of the error response (`application/problem+json`). Fields that are `undefined` are omitted on serialization. */
  toBody(): object {
    const { code, title, status, detail } = this;
    const { pointer, gid, problems, transaction } = this.fields;
    return { type: TYPE_BASE + code, title, status, code, detail, pointer, gid, problems, transaction };
  }
}
