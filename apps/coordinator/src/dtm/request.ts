/**
 * Reads the transactions that clients of dtm send. Unknown fields are ignored, and any field may be missing, `null`, 0 or empty, because
 * each client writes those that are not set in its own way.
 */
import { hash } from 'node:crypto';
import { isLegalId, lineOf, UNPAIRED_SURROGATE } from '@assent/protocol';
import { failure } from './answers.js';

export interface DtmStep {
  /** The URL of the step's action. If it is empty, no call is made. */
  readonly action: string;
  readonly compensate: string;
  /** The request body of the step's calls. */
  readonly payload: string;
}

/** A transaction's options. Times are in seconds, and 0 means not set. */
export interface DtmOptions {
  readonly waitsForResult: boolean;
  readonly timeoutToFail: number;
  readonly requestTimeout: number;
  readonly retryInterval: number;
  readonly retryLimit: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Names of the requested branch headers that are dropped, because the transport sets them itself. */
  readonly droppedHeaders: readonly string[];
  readonly isConcurrent: boolean;
}

export interface DtmGid {
  /** The gid under which the transaction is stored. */
  readonly gid: string;
  /** The gid as the client sent it. */
  readonly givenGid: string;
}

export interface DtmTransaction extends DtmGid {
  /** `saga`, `tcc`, `xa`, `msg` or `workflow`. */
  readonly type: string;
  readonly steps: readonly DtmStep[];
  readonly queryPrepared: string;
  /** JSON text. */
  readonly customData: string;
  readonly protocol: string;
  /** The client's reason for a rollback, reduced to one line. */
  readonly rollbackReason: string;
  /** What an abort with this request means. */
  readonly abortKind: 'rejection' | 'error';
  readonly options: DtmOptions;
}

type Fields = Readonly<Record<string, unknown>>;

export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

/** The text of a field; empty if it is not set. */
export function textOf(value: unknown): string {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';
}

/** Returns a field's text as one line, truncated to the maximum length of a reason. */
export function lineIn(value: unknown): string {
  return lineOf(textOf(value))
    .slice(0, MAX_REASON_LENGTH)
    .replace(/\p{Surrogate}/gu, '\uFFFD');
}

/** Parses a dtm request body. Throws a rejection for a gid that no client could use. */
export function readTransaction(body: unknown): DtmTransaction {
  const fields = fieldsOf(body);
  return {
    ...readGid(textOf(fields.gid)),
    type: textOf(fields.trans_type),
    steps: stepsIn(fields),
    queryPrepared: textOf(fields.query_prepared),
    customData: textOf(fields.custom_data),
    protocol: textOf(fields.protocol),
    rollbackReason: lineIn(fields.rollback_reason),
    abortKind: abortKindIn(fields),
    options: {
      waitsForResult: fields.wait_result === true,
      timeoutToFail: secondsIn(fields.timeout_to_fail),
      requestTimeout: secondsIn(fields.request_timeout),
      retryInterval: secondsIn(fields.retry_interval),
      retryLimit: secondsIn(fields.retry_limit),
      headers: headersIn(fields.branch_headers),
      droppedHeaders: Object.keys(fieldsOf(fields.branch_headers)).filter((name) => OWN_HEADERS.test(name)),
      isConcurrent: fields.concurrent === true,
    },
  };
}

/** The same length limit as for a reason in the main API. */
const MAX_REASON_LENGTH = 500;
const MAX_GID_LENGTH = 128;
/** Characters that a gid must not contain, because clients insert it into `XA START '...'` and into their barrier SQL. */
const HARMFUL_IN_SQL = /['"`\\;\p{Cc}]/u;

/** Validates a client's gid. dtm accepts any string, so a gid that is not a legal id here is stored under its hash. */
export function readGid(givenGid: string): DtmGid {
  if (givenGid === '') throw failure('no gid specified');
  if (givenGid.length > MAX_GID_LENGTH || HARMFUL_IN_SQL.test(givenGid) || UNPAIRED_SURROGATE.test(givenGid)) {
    throw failure(`A gid has at most ${MAX_GID_LENGTH} characters, and no quote, backslash, ";" or control character.`);
  }
  return { givenGid, gid: isLegalId(givenGid) ? givenGid : `dtm-${hash('sha256', givenGid, 'base64url')}` };
}

/** Parses the steps. Old clients send each payload inside its step instead of in `payloads`. */
function stepsIn({ steps, payloads }: Fields): readonly DtmStep[] {
  const bodies: readonly unknown[] = Array.isArray(payloads) ? payloads : [];
  return (Array.isArray(steps) ? steps : []).map((step, index) => {
    const { action, compensate, data } = fieldsOf(step);
    return { action: textOf(action), compensate: textOf(compensate), payload: textOf(bodies[index] ?? data) };
  });
}

const MAX_SECONDS = 999_999_999;

/** Parses a non-negative integer. */
function secondsIn(value: unknown): number {
  const number = Math.floor(Number(textOf(value)));
  return number > 0 ? Math.min(number, MAX_SECONDS) : 0;
}

/** Headers that the transport sets itself. A custom `Host` could reach a server that is not among the allowed origins. */
const OWN_HEADERS = /^(?:host|content-length|transfer-encoding|connection|expect|upgrade)$/i;
/** RFC 9110, sections 5.1 and 5.5. */
const HEADER = { name: /^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,128}$/, value: /^[\t\x20-\x7e\x80-\xff]{0,8192}$/ };

/** Parses branch headers. Values are pre-encoded as UTF-8, as dtm sends them, because the transport writes one byte per character. */
function headersIn(value: unknown): Readonly<Record<string, string>> {
  const headers = Object.entries(fieldsOf(value)).map(([name, text]) => [name, Buffer.from(textOf(text)).toString('latin1')] as const);
  const wrong = headers.find(([name, text]) => !HEADER.name.test(name) || !HEADER.value.test(text));
  if (wrong !== undefined) throw failure(`branch_headers has an invalid header: ${JSON.stringify(wrong[0].slice(0, 80))}.`);
  return Object.fromEntries(headers.filter(([name]) => !OWN_HEADERS.test(name)));
}

/**
 * A client aborts a TCC or XA transaction whenever its function fails, and FAILURE is dtm's word for a business refusal. The word comes last,
 * so it is looked for before the reason is shortened. A message is aborted without a reason when its sender has rolled back.
 */
function abortKindIn(fields: ReturnType<typeof fieldsOf>): DtmTransaction['abortKind'] {
  const reason = textOf(fields.rollback_reason);
  const hasRolledBack = fields.trans_type === 'msg' && reason === '';
  return hasRolledBack || reason.includes('FAILURE') ? 'rejection' : 'error';
}
