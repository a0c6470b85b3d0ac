/**
 * Limits a scan of the store by the size of its rows, because a thousand large ones would exhaust a small heap, and again after every
 * restart. The size is estimated from the first rows, so large rows behind many small ones can still exceed the limit.
 */
import { grownCharsOf } from '../driver/index.js';
import type { StoredTransaction } from '../transaction-store.js';

/** Most scans find fewer rows than this, and then need only one query. */
const SAMPLE_ROWS = 32;

export interface Page {
  readonly rows: readonly StoredTransaction[];
  /** The number of rows that were requested. */
  readonly limit: number;
  /** The mean size of the rows in characters, unless they are too few to tell. */
  readonly rowChars: number | undefined;
}

/** Reads the first rows of a scan. */
export type Scan = (limit: number) => Promise<readonly StoredTransaction[]>;

/** Reads at most `maxRows` rows with about `maxChars` characters. The `rowChars` of the previous page save the query for a sample. */
export async function readPage(scan: Scan, maxRows: number, maxChars: number, rowChars?: number): Promise<Page> {
  const limitFor = (chars: number) => Math.min(maxRows, Math.max(SAMPLE_ROWS, Math.floor(maxChars / chars)));
  if (rowChars !== undefined) return pageOf(scan, limitFor(rowChars));
  const sample = await pageOf(scan, SAMPLE_ROWS);
  const limit = sample.rowChars === undefined ? SAMPLE_ROWS : limitFor(sample.rowChars);
  return limit === SAMPLE_ROWS ? sample : pageOf(scan, limit);
}

async function pageOf(scan: Scan, limit: number): Promise<Page> {
  const rows = await scan(limit);
  const chars = rows.reduce((sum, row) => sum + row.definition.length + grownCharsOf(row), 0);
  return { rows, limit, rowChars: rows.length < SAMPLE_ROWS ? undefined : chars / rows.length };
}
