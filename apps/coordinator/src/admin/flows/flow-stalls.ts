/** Finds the stalled flows. The counts show only that a call has failed, and not whether any transaction still waits because of it. */
import { everyTransaction, type SearchFilter, type TransactionSearch } from '@assent/engine';
import type { FlowCounts } from './flow-counts.js';

/** For each stalled flow, the gid of an unfinished transaction that shows why. */
export type Stalls = ReadonlyMap<string | null, string>;

/** `flows` are the totals of the recent period. Throws what the store throws. */
export async function readStalls(search: Pick<TransactionSearch, 'page'>, flows: readonly FlowCounts[]): Promise<Stalls> {
  const findUnfinished = async (only: Partial<SearchFilter>) => {
    const filter: SearchFilter = { ...everyTransaction, statuses: ['active', 'committing', 'aborting'], ...only };
    const { items } = await search.page({ filter, order: 'newest', after: null, limit: 1 });
    return items[0]?.gid;
  };
  const stalls = new Map<string | null, string>();
  for (const flow of flows) {
    const gids = unrecoveredIn(flow);
    if (gids.length === 0) continue;
    // A step remembers only its latest failure, whose transaction may have ended while earlier ones are still held up.
    const gid = (await findUnfinished({ gids })) ?? (await findUnfinished({ name: flow.name, attention: 'any' }));
    if (gid !== undefined) stalls.set(flow.name, gid);
  }
  return stalls;
}

/** Returns the gids of the failed calls after which neither a retry has succeeded nor a transaction has committed. */
function unrecoveredIn({ steps, committedAtMs }: FlowCounts): readonly string[] {
  return steps.flatMap(({ failedCalls, latest, recoveredAtMs }) => {
    const isUnrecovered = failedCalls > 0 && latest !== null && latest.atMs > Math.max(committedAtMs, recoveredAtMs);
    return isUnrecovered ? latest.gid : [];
  });
}
