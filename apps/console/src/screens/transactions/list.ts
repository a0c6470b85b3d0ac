/**
 * The data of the list of transactions. Rows do not move or disappear while the user reads them: changes since the list was loaded are
 * counted, and shown only when the user asks for them.
 */
import { useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import { queryClient, useLive } from '../../data/live.js';
import { request } from '../../data/server.js';
import type { TransactionPage } from '../../data/types.js';
import { type Changes, changesSince, type Loaded } from './changes.js';

/** How often the first page is polled for changes. At this rate, twenty open consoles put little load on the coordinator. */
const CHANGES_POLL_MS = 10_000;
const PAGE_SIZE = 100;

export interface List {
  readonly loaded: Loaded | undefined;
  readonly changes: Changes;
  /** True if no row is shown, and an up-to-date response has none either. */
  readonly isEmpty: boolean;
  /** Why the first page could not be read. */
  readonly error: Error | null;
  /** Loads the next page. */
  readonly more: () => Promise<void>;
  /** Applies the changes by replacing the loaded pages with the latest first page. */
  readonly show: () => void;
}

export function useList(query: URLSearchParams): List {
  const path = `v1/transactions?${query.toString()}&limit=${PAGE_SIZE}&counts=no`;
  const key = ['loaded', path];
  const first = useLive<TransactionPage>(path, CHANGES_POLL_MS);
  // Placeholder data belong to the previous filter.
  const present = first.isPlaceholderData ? undefined : first.data;
  // The loaded pages are kept in the query cache, so that they are still there when the user returns from a transaction.
  const { data: loaded } = useQuery<Loaded>({ queryKey: key, queryFn: () => present!, enabled: false, placeholderData: undefined });
  const keep = (list: Loaded) => queryClient.setQueryData<Loaded>(key, list);
  useEffect(() => {
    if (loaded === undefined && present !== undefined) queryClient.setQueryData<Loaded>(['loaded', path], present);
  }, [loaded, present, path]);
  return {
    loaded,
    changes: loaded === undefined || present === undefined ? NONE : changesSince(loaded, present),
    isEmpty: !first.isFetching && [loaded, present].every((page) => page?.items.length === 0 && page.next === null),
    error: present === undefined ? first.error : null,
    more: async () => {
      if (loaded === undefined || loaded.next === null) return;
      const page = await request<TransactionPage>(`${path}&cursor=${encodeURIComponent(loaded.next)}`);
      const known = new Set(loaded.items.map(({ gid }) => gid));
      keep({ ...loaded, items: [...loaded.items, ...page.items.filter(({ gid }) => !known.has(gid))], next: page.next });
    },
    show: () => {
      if (present !== undefined) keep(present);
      void queryClient.invalidateQueries({ queryKey: [countPathOf(query)] });
    },
  };
}

const NONE: Changes = { added: 0, gone: new Set(), present: new Map() };

const countPathOf = (query: URLSearchParams) => `v1/transactions?${query.toString()}&limit=1`;

/**
 * Returns the number of matching transactions, or `undefined` if it has not been counted. Counting is expensive, so it happens only once
 * per filter and whenever the user refreshes the list.
 */
export function useMatching(query: URLSearchParams): TransactionPage['counts'] {
  const counted = useLive<TransactionPage>(countPathOf(query), null);
  return counted.isPlaceholderData ? undefined : counted.data?.counts;
}
