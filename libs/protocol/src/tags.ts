/** The texts by which people find a transaction: its tags, and the business key that is derived from an `idempotencyKey`. */
import { isLine, lineOf } from './text.js';

export const MAX_TAGS = 100;
export const MAX_TAG_CHARACTERS = 128;

/** The content of stored start requests depends on this length, so it must never change. */
const SEARCH_KEY_CHARACTERS = 64;

const LONE_SURROGATES = /\p{Cs}/gu;
const MISSING_VALUES: readonly string[] = ['undefined', 'null', 'NaN'];

/** What a template makes of a missing value, an object or an invalid date, in any part of a tag. */
const ACCIDENT = /\[object |Invalid Date|(?<![\p{L}\p{N}])(?:undefined|null|NaN)(?![\p{L}\p{N}])/u;

/** A composed character stands for at most six UTF-16 code units, so no longer text has a normal form that fits into a tag. */
const MAX_UNITS_OF_DECOMPOSED_TAG = 8 * MAX_TAG_CHARACTERS;

/** Check this before `normalTag`, whose time grows with the square of a run of accents: 48,000 of them take seconds. */
export function exceedsAnyTag(text: string): boolean {
  return text.length > MAX_UNITS_OF_DECOMPOSED_TAG;
}

/** The form in which tags are stored and compared, so that composed and decomposed accents are equal. */
export function normalTag(tag: string): string {
  return tag.normalize('NFC');
}

/** What follows the first colon, or the whole tag if it has none. */
export function valueOfTag(tag: string): string {
  return tag.slice(tag.indexOf(':') + 1);
}

/** True if a template has filled in a missing value, so that different customers would share the tag. */
export function lacksValue(tag: string): boolean {
  return MISSING_VALUES.includes(valueOfTag(tag));
}

/**
 * Says why the tag was evidently built from a missing or wrong value, without quoting the application's data, or returns `null`. Such a tag
 * is stored and compared as it is, because an erasure of a corrected one would miss older transactions, or hit a stranger's.
 */
export function doubtAboutTag(tag: string): string | null {
  const [accident] = ACCIDENT.exec(tag) ?? [];
  if (accident !== undefined) return `contains "${accident.trim()}"`;
  const value = valueOfTag(tag);
  if (value.trim() === '' || value.endsWith(':')) return 'has no value after a colon';
  return tag === tag.trim() && value === value.trim() ? null : 'has a space at its start or around its value';
}

/** True for a line that every database can store. */
export function isStorableLine(text: string): boolean {
  return isLine(text) && text.search(LONE_SURROGATES) < 0;
}

/** Like `lineOf`, but also replaces lone surrogates. */
export function storableLineOf(text: string): string {
  return lineOf(text.replace(LONE_SURROGATES, ' '));
}

/** The business key of a transaction with this `idempotencyKey`: the start of that text, as the coordinator accepts it. */
export function searchKeyOf(text: string): string | undefined {
  return storableLineOf([...text].slice(0, SEARCH_KEY_CHARACTERS).join('')) || undefined;
}

/** True if the business key is only a part of this `idempotencyKey`. */
export function exceedsSearchKey(text: string): boolean {
  return [...text].length > SEARCH_KEY_CHARACTERS;
}
