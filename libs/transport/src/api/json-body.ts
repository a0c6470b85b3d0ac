/** Parses the body of a request and rejects ambiguous JSON. Syntax errors are located without quoting the body, which may be confidential. */
import { decodeText } from '@assent/context';
import { FORBIDDEN_KEYS, firstDuplicateKey, firstUnsafeNumber, UNPAIRED_SURROGATE } from '@assent/protocol';
import { ApiError } from './errors.js';

/** Maximum nesting depth; the outermost object is level 1. */
const MAX_DEPTH = 32;
const NO_COMMENTS = '; JSON does not allow comments';

/**
 * Parses a request body, and rejects one whose meaning would change when it is stored, hashed, signed or sent to participants. For example,
 * numbers must not lose precision: RFC 8785 uses IEEE doubles, so bodies that differ in the 20th digit would have the same hash. Throws
 * `ApiError` with the code of the problem, such as `not_json` or `duplicate_key`.
 */
export function parseBody(bytes: Buffer): unknown {
  if (bytes.length === 0) throw new ApiError('body_required', 'The body is empty.');
  const text = decodeText(bytes);
  if (text === undefined) throw new ApiError('not_json', 'The body cannot be decoded. Save or send it as UTF-8.');
  const value = parseText(text);
  // Decoded text has no unpaired surrogates, so they can only come from escapes.
  const members = check(value, '', 1, text.includes('\\u'));
  const duplicate = firstDuplicateKey(text, members);
  if (duplicate !== null) throw new ApiError('duplicate_key', `An object in the body has the key "${duplicate.slice(0, 64)}" twice.`);
  const unsafe = firstUnsafeNumber(text);
  if (unsafe !== null) {
    throw new ApiError('unsafe_number', `The number ${unsafe.slice(0, 40)} would become ${String(Number(unsafe))}.`);
  }
  return value;
}

function parseText(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch (cause) {
    throw new ApiError(
      'not_json',
      `The body cannot be parsed: ${syntaxErrorIn(text, cause) ?? `it is incomplete, and ends at position ${text.length}`}.`,
    );
  }
}

/**
 * Validates a parsed value recursively. With `checkText`, it also looks for unpaired surrogates. Returns the total number of members in all
 * objects, which `firstDuplicateKey` compares with the number in the text.
 */
function check(value: unknown, pointer: string, depth: number, checkText: boolean): number {
  if (typeof value === 'string') {
    if (checkText) checkString(value, pointer);
    return 0;
  }
  if (Object.is(value, -0)) throw new ApiError('unsafe_number', 'The number -0 would become 0.', { pointer });
  if (typeof value !== 'object' || value === null) return 0;
  if (depth > MAX_DEPTH) throw new ApiError('too_deep', `The body is nested more than ${MAX_DEPTH} levels deep.`);
  let members = 0;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) members += check(value[i], `${pointer}/${i}`, depth + 1, checkText);
    return members;
  }
  for (const key of Object.keys(value)) {
    members += 1;
    if (FORBIDDEN_KEYS.has(key)) throw new ApiError('forbidden_key', `The key "${key}" is not allowed.`, { pointer });
    if (checkText) checkString(key, pointer);
    members += check((value as Record<string, unknown>)[key], childPointer(pointer, key), depth + 1, checkText);
  }
  return members;
}

function checkString(text: string, pointer: string): void {
  if (UNPAIRED_SURROGATE.test(text)) throw new ApiError('invalid_text', 'The string contains an unpaired surrogate.', { pointer });
}

function childPointer(pointer: string, key: string): string {
  return `${pointer}/${key.includes('~') || key.includes('/') ? key.replaceAll('~', '~0').replaceAll('/', '~1') : key}`;
}

/** Describes the character at which `JSON.parse` threw `error`. Returns `null` if the text is valid as far as it goes, but incomplete. */
export function syntaxErrorIn(text: string, error: unknown): string | null {
  const message = error instanceof Error ? error.message : '';
  if (message.startsWith('Unexpected end')) return null;
  const reported = / JSON at position (\d+)(?: \(.*\))?$/.exec(message)?.[1];
  // V8 reports no position where a value should start. Its message quotes the body, which may hold secrets.
  if (reported === undefined)
    return `unexpected character in place of a value${/^Unexpected token '[/#]'/.test(message) ? NO_COMMENTS : ''}`;
  const position = Number(reported);
  if (position >= text.length) return null;
  let line = 1;
  let lineStart = 0;
  for (let at = text.indexOf('\n'); at >= 0 && at < position; at = text.indexOf('\n', at + 1)) {
    line += 1;
    lineStart = at + 1;
  }
  const hint = /^(\/[/*]|#)/.test(text.slice(position, position + 2)) ? NO_COMMENTS : '';
  return `unexpected character at position ${position} (line ${line}, column ${position - lineStart + 1})${hint}`;
}
