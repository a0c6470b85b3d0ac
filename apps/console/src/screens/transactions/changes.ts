/** Compares the transaction list on screen with the latest data from the coordinator, and with the total number of matches. */
import type { ListedTransaction, TransactionPage } from '../../data/types.js';

type Rows = Pick<TransactionPage, 'items' | 'next'>;

/** All pages that the user has loaded, concatenated, with each row in its latest known state. `next` is the cursor of the next page. */
export interface Loaded extends Rows, Pick<TransactionPage, 'asOf'> {
  /** The rows that no longer match the filters. */
  readonly gone: ReadonlySet<string>;
}

export interface FreshRows {
  readonly items: readonly ListedTransaction[];
  /** The gids that no longer match the filters. `items` has these too, unless they have been deleted. */
  readonly gone: readonly string[];
}

/** Replaces the state of rows, and keeps their places. A response that was overtaken by a later one changes nothing. */
export function withFreshRows(loaded: Loaded, fresh: FreshRows): Loaded {
  const present = new Map(fresh.items.map((item) => [item.gid, item]));
  const gone = new Set(loaded.gone);
  const items = loaded.items.map((known) => {
    const item = present.get(known.gid);
    if (item !== undefined && item.version < known.version) return known;
    if (fresh.gone.includes(known.gid)) gone.add(known.gid);
    else if (item !== undefined) gone.delete(known.gid);
    return item ?? known;
  });
  return { ...loaded, items, gone };
}

/** Counts the new transactions in `first`, a fresh copy of the first page. */
export function addedSince(loaded: Rows, first: Rows): number {
  const known = new Set(loaded.items.map(({ gid }) => gid));
  const lastKnown = first.items.findLastIndex(({ gid }) => known.has(gid));
  // If no row is in both, an oldest-first list has lost all its loaded rows. In other sort orders, new rows have filled the first page.
  const isAllNew = lastKnown === -1 && !isOldestFirst(loaded);
  // Unknown rows after the last known one are not new: they belong to a page that is not loaded yet, unless all pages are.
  const end = loaded.next === null || isAllNew ? first.items.length : Math.max(lastKnown, 0);
  return first.items.slice(0, end).filter(({ gid }) => !known.has(gid)).length;
}

/**
 * Returns the suffix for the row count, such as ` of 1,005`. If `scope` is `newest`, only the newest transactions were counted, so the
 * total is a lower bound.
 */
export function totalOf({ matching, scope }: NonNullable<TransactionPage['counts']>, { items, next }: Rows): string {
  if (scope === 'all') return ` of ${matching.toLocaleString('en')}`;
  return next === null ? '' : ` of ${Math.max(matching, items.length).toLocaleString('en')} or more`;
}

function isOldestFirst({ items }: Rows): boolean {
  return (items[0]?.createdAt ?? '') < (items.at(-1)?.createdAt ?? '');
}
