/** Reads rows of the list again by their gids, which also reaches those on later pages and those that no longer match its filters. */
import { request } from '../../data/server.js';
import type { ListedTransaction, TransactionPage } from '../../data/types.js';
import type { FreshRows } from './changes.js';
import { filtersIn } from './views.js';

/** This many of the longest gids fit into the 8 kB that proxies allow for a request line. */
export const GIDS_PER_REQUEST = 50;

/** Returns those of the transactions that still match `query`, in their present state and in the order of `gids`. */
export async function readMatching(gids: readonly string[], query: URLSearchParams, signal?: AbortSignal): Promise<ListedTransaction[]> {
  const found = new Map<string, ListedTransaction>();
  for (let first = 0; first < gids.length; first += GIDS_PER_REQUEST) {
    const some = gids.slice(first, first + GIDS_PER_REQUEST).join(',');
    const parameters = new URLSearchParams({ ...filtersIn(query), gids: some, limit: String(GIDS_PER_REQUEST), counts: 'no' });
    const { items } = await request<TransactionPage>(`v1/transactions?${parameters.toString()}`, signal && { signal });
    for (const item of items) found.set(item.gid, item);
  }
  return gids.flatMap((gid) => found.get(gid) ?? []);
}

export async function readRows(gids: readonly string[], query: URLSearchParams, signal: AbortSignal): Promise<FreshRows> {
  const matching = await readMatching(gids, query, signal);
  const gone = gids.filter((gid) => !matching.some((item) => item.gid === gid));
  const others = await readMatching(gone, new URLSearchParams(), signal);
  return { items: [...matching, ...others], gone };
}
