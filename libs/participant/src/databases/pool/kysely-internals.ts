/** The private members of Kysely that Assent uses. `test/clients/grouped.system.spec.ts` notices if a new version drops them. */
import { currentAttempt } from '@assent/context';
import { conductOf } from '../../core/local/index.js';
import { identitiesOfRead } from '../../core/sql/index.js';

interface Executor {
  executeQuery?: (query: { readonly sql: string }, ...rest: unknown[]) => Promise<unknown>;
}

/**
 * Kysely sends the queries of a transaction one at a time, so only its executor sees them overlap. Each transaction has its own. Without
 * the members, the list of a grouped handler is not split for its overlapping reads.
 */
export function followKyselyQueries<Tx>(tx: Tx): Tx {
  const executor = (tx as { getExecutor?(): Executor } | undefined)?.getExecutor?.();
  const execute = executor?.executeQuery;
  if (executor === undefined || execute === undefined || Object.hasOwn(executor, 'executeQuery')) return tx;
  const followed: typeof execute = (query, ...rest) => {
    const answer = execute.call(executor, query, ...rest);
    return conductOf(currentAttempt())?.sharedReads?.followQueued(answer, identitiesOfRead(query.sql)) ?? answer;
  };
  Reflect.set(executor, 'executeQuery', followed);
  return tx;
}
