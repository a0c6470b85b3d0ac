/** The texts by which people find a transaction: its tags, and the business key that is derived from an `idempotencyKey`. */
import { isLine, lineOf } from './text.js';

export const MAX_TAGS = 100;
export const MAX_TAG_CHARACTERS = 128;

/** The content of stored start requests depends on this length, so it must never change. */
const SEARCH_KEY_CHARACTERS = 64;

const LONE_SURROGATES = /\p{Cs}/gu;
const MISSING_VALUES: readonly string[] = ['undefined', 'null', 'NaN'];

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
