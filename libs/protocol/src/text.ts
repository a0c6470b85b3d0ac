/**
 * Validates and sanitizes text that comes from callers and participants and that operators read in the audit log, in timelines and on
 * terminals. Such text must be a single visible line. Control characters could forge a second line or control a terminal, bidirectional
 * characters could reorder the text, and tag characters could hide a second text in it.
 */

/** Forbidden everywhere in a line: control characters, line separators, and characters that set a direction. */
const FORBIDDEN = '\\u0000-\\u001f\\u007f-\\u009f\\u061c\\u200e\\u200f\\u2028-\\u202e\\u2066-\\u2069';
/** Invisible characters, of which a line must not consist entirely: spaces, fillers, and characters that only modify their neighbours. */
const INVISIBLE =
  '\\s\\u034f\\u17b4\\u17b5\\u180b-\\u180f\\ufe00-\\ufe0f\\u00ad\\u115f\\u1160\\u200b-\\u200f\\u2028-\\u202f\\u205f-\\u206f\\u2800\\u3164\\ufeff\\uffa0\\ufff0-\\ufffb';
/** The forbidden and invisible characters above U+FFFF, such as tag characters, which are invisible copies of ASCII. */
const FORBIDDEN_ABOVE = '\\u{e0000}-\\u{e00ff}';
const INVISIBLE_ABOVE = '\\u{1bca0}-\\u{1bca3}\\u{1d159}\\u{1d173}-\\u{1d17a}\\u{e0000}-\\u{e0fff}';

/**
 * The JSON Schema pattern for a single line with at least one visible character. The OpenAPI document exposes it to clients in other
 * languages, so it uses neither `\p{...}` nor characters above U+FFFF. Schemas check those with the format `line`, which calls `isLine`.
 */
export const LINE_PATTERN = `^(?=.*[^${INVISIBLE}])[^${FORBIDDEN}]+$`;
/** Like `LINE_PATTERN`, but also accepts an empty string. */
export const OPTIONAL_LINE_PATTERN = `^(?:(?=.*[^${INVISIBLE}])[^${FORBIDDEN}]+)?$`;

/** For JSON schemas: text without any blank or invisible character, such as a URL. */
export const VISIBLE_PATTERN = `^[^${INVISIBLE}${FORBIDDEN}]+$`;

const line = new RegExp(`^(?=.*[^${INVISIBLE}${INVISIBLE_ABOVE}])[^${FORBIDDEN}${FORBIDDEN_ABOVE}]+$`, 'u');
const forbidden = new RegExp(`[${FORBIDDEN}${FORBIDDEN_ABOVE}]+`, 'gu');

/** True for a single line with at least one visible character. */
export function isLine(text: string): boolean {
  return line.test(text);
}

/** Sanitizes a text by replacing each run of forbidden characters with a space. Returns an empty string if nothing is visible. */
export function lineOf(text: string): string {
  const cleaned = text.replace(forbidden, ' ').trim();
  return isLine(cleaned) ? cleaned : '';
}

/** Longer error messages, such as those of the TLS library, are replaced by their error code, which is more informative. */
const MAX_PROBLEM_LENGTH = 160;

/** A TLS server closes the connection without a word if it receives plain HTTP, or refuses the client's certificate. */
const TLS_ADVICE = 'if the server uses TLS, check that the URL begins with https://, and whether it requires a client certificate';

interface NetworkError extends AggregateError {
  readonly code: string;
  /** undici describes the socket that was closed. */
  readonly socket: { readonly bytesRead?: number } | null;
}

/** Extracts the underlying network error, such as `connect ECONNREFUSED 127.0.0.1:4100`, which `fetch` and pools hide in `cause`. */
export function networkProblem(error: unknown): string {
  const { cause, errors, message = '', code, socket } = (error ?? {}) as Partial<NetworkError>;
  // An `AggregateError` holds one error for each address of the host.
  const inner: unknown = errors?.[0] ?? cause;
  if (typeof inner === 'object' && inner !== null) return networkProblem(inner);
  if (socket?.bytesRead === 0) return `${message}; ${TLS_ADVICE}`;
  return message.length > MAX_PROBLEM_LENGTH || message.includes('\n') ? (code ?? '') : message;
}
