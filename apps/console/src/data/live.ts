/** React hooks that poll the REST API while the page is visible, and that detect when the coordinator stops responding. */
import { keepPreviousData, QueryCache, QueryClient, type UseQueryResult, useQuery } from '@tanstack/react-query';
import { useEffect, useRef } from 'react';
import { NoAnswer, request, ServerProblem, session } from './server.js';
import { SharedValue, useShared } from './shared-value.js';
import type { Me } from './types.js';

/** The default polling interval, in milliseconds. At this rate, twenty open consoles put little load on the coordinator. */
const POLL_MS = 2_000;

/** How often the Now screen polls the participants, in milliseconds. Severe problems appear sooner, because `v1/now` reports them. */
export const PARTICIPANTS_POLL_MS = 10_000;

/** If a request has had no response for this many milliseconds, the page warns that its data is no longer live. */
const SILENT_AFTER_MS = 5_000;

/** Describes why the page currently cannot load its data. */
export interface Outage {
  /** When the data was last loaded successfully, in milliseconds since the epoch. */
  readonly sinceMs: number;
  readonly reason: string;
}

/** The outage of each failing query. `queryCache` removes an entry when no component displays that query's data any more. */
const outages = new Map<string, Outage>();
const longest = new SharedValue<Outage | null>(null);

function note(query: { readonly queryHash: string; readonly state: { readonly dataUpdatedAt: number } }, reason: string | null): void {
  const { queryHash, state } = query;
  if (reason === null) outages.delete(queryHash);
  else if (!outages.has(queryHash)) outages.set(queryHash, { sinceMs: state.dataUpdatedAt || Date.now(), reason });
  longest.set([...outages.values()].sort((a, b) => a.sinceMs - b.sinceMs)[0] ?? null);
}

const queryCache = new QueryCache({
  onSuccess: (_data, query) => note(query, null),
  onError: (error, query) => note(query, outageIn(error)),
});
queryCache.subscribe(({ type, query }) => {
  if (type === 'removed' || (type === 'observerRemoved' && query.getObserversCount() === 0)) note(query, null);
});

/** Returns the outage message for a timeout, network error or 5xx. Other errors return `null`, because the affected panel shows them. */
function outageIn(error: Error): string | null {
  if (error instanceof ServerProblem) return error.status < 500 ? null : `${error.title}.`;
  return error instanceof NoAnswer ? error.message : null;
}

export const queryClient = new QueryClient({
  queryCache,
  defaultOptions: {
    queries: {
      retry: false,
      placeholderData: keepPreviousData,
      // Also sends requests while the browser is offline, because the coordinator may run on this machine.
      networkMode: 'always',
    },
  },
});

// The data of a session ends with it.
session.subscribe(() => session.get() !== 'accepted' && queryClient.clear());

/** Returns the current outage (its start time and reason), or `null` while the page is live. */
export function useOutage(): Outage | null {
  return useShared(longest);
}

/** Returns the signed-in user, or `undefined` until the coordinator has responded. */
export function useMe(): Me | undefined {
  return useLive<Me>(ME, 10_000).data;
}

const ME = 'v1/me';

/** Another tab or a proxy can replace the user without any refused request. The page then starts afresh, without the first user's data. */
export function useReloadForOtherUser(): void {
  const me = useMe();
  const first = useRef(me);
  useEffect(() => {
    first.current ??= me;
    if (me !== undefined && (me.name !== first.current?.name || me.role !== first.current.role)) location.reload();
  }, [me]);
}

/**
 * Polls `path` every `everyMs` milliseconds. With `null`, it loads once, and reloads only after this user makes a change or returns to the
 * window.
 */
export function useLive<Answer>(path: string, everyMs: number | null = POLL_MS): UseQueryResult<Answer> {
  const state = useShared(session);
  return useQuery({
    // Wait until the session is verified. Without one, the coordinator would record each of these requests in its audit log as denied.
    enabled: state === 'accepted' || (path === ME && state === 'unknown'),
    queryKey: [path],
    queryFn: ({ signal }) => reportingSilence(path, request<Answer>(path, { signal, maxAgeS: acceptedAgeS(path, everyMs) })),
    refetchInterval: ({ state }) => repeatAfterMs(state.error, everyMs),
  });
}

/**
 * Returns the maximum acceptable age of a response from the coordinator's cache, in seconds: half the polling interval. It is 0 for the
 * first request, and after an action by this user, who expects to see its effect.
 */
function acceptedAgeS(path: string, everyMs: number | null): number {
  const { data, isInvalidated = false } = queryClient.getQueryState([path]) ?? {};
  return data === undefined || isInvalidated || everyMs === null ? 0 : Math.floor(everyMs / 2_000);
}

/** Reports the connection as lost if the response is slow, long before the request times out. */
async function reportingSilence<Answer>(path: string, answer: Promise<Answer>): Promise<Answer> {
  const query = queryCache.find({ queryKey: [path] });
  const timer = setTimeout(() => query !== undefined && note(query, 'The coordinator does not respond.'), SILENT_AFTER_MS);
  return answer.finally(() => clearTimeout(timer));
}

/** Returns the delay before the next poll, or `false` to stop. Polling stops after a 4xx other than 429, which a retry would not fix. */
function repeatAfterMs(error: Error | null, everyMs: number | null): number | false {
  if (error === null) return everyMs ?? false;
  // During an upgrade, the next request may reach a newer node, which has the route.
  if (error instanceof ServerProblem && error.code === 'route_not_found') return everyMs ?? false;
  const isRefused = error instanceof ServerProblem && error.status < 500 && error.status !== 429;
  return isRefused ? false : POLL_MS;
}

/** Reloads all data on the page. Called after the user makes a change. */
export function refresh(): Promise<void> {
  return queryClient.invalidateQueries();
}
