/** Tells whether two reads are the same query, which one piece of code has sent for different calls. */
import { isRead } from './statement-filter.js';

/** The comments, strings, numbers and placeholders of any database. TypeORM writes numbers into the text. */
const VALUES = /--[^\n]*|\/\*[\s\S]*?\*\/|'[^'\\]*(?:\\[\s\S][^'\\]*)*'|(?<![\w$])\$?\d+\b/g;
const END_OF_SELECTION = /\s(?:WHERE|GROUP\s+BY|ORDER\s+BY|LIMIT|FOR)\b/i;
const WORDS = /[\p{L}\p{N}_*]+/gu;
const TABLES = /(?<=\b(?:FROM|JOIN)\s)\s*[^\s,()]+/gi;

/**
 * Returns the words that a read selects and its tables, or `undefined` for any other statement. Conditions are left out, because two calls
 * reach the same row with different quantities, lists of keys or optional filters.
 */
export function identityOfRead(sql: string): string | undefined {
  if (!isRead(sql)) return undefined;
  const code = sql.replace(VALUES, ' ');
  const [selection = ''] = code.split(END_OF_SELECTION, 1);
  const tables = (code.match(TABLES) ?? []).map((table) => table.trim());
  return [...new Set([...(selection.match(WORDS) ?? []), ...tables])].join(' ');
}
