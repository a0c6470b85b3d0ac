/** The operator actions that a test can take on the transactions of `TestCoordinator`. `open` lists those that have not finished. */
import { newId } from '@assent/context';
import { type Engine, EngineError } from '@assent/engine';
import type { TransactionView } from '@assent/protocol';
import { rootOf } from './reports.js';

/** The principal of all requests, as in a coordinator without access control. */
const BY = 'anonymous';
export const ABORTED_BY_TEST = 'the test has aborted the transaction';

/** Aborts the transaction, or the topmost saga that waits for it. */
export async function abortFamily(engine: Engine, gid: string, open: readonly TransactionView[]): Promise<void> {
  await engine.abort(rootOf(gid, open), { code: 'aborted_by_request', message: ABORTED_BY_TEST, by: BY });
}

/** Retries the transaction or its last successor, and the children that it waits for. Without a gid, it retries all transactions. */
export async function retryFamily(engine: Engine, gid: string | undefined, open: readonly TransactionView[]): Promise<void> {
  const current = gid === undefined ? undefined : (await engine.get(await engine.currentGid(gid), [])).gid;
  const family = open.filter((view) => current === undefined || view.gid === current || rootOf(view.gid, open) === current);
  const action = {
    spec: { kind: 'retry', branch: null },
    by: BY,
    reason: 'the test has retried it',
    ifVersion: null,
    metadata: {},
  } as const;
  await Promise.all(family.map((view) => engine.runAction(view.gid, { id: newId(), ...action }).catch(ignoreIdle)));
}

function ignoreIdle(error: unknown): void {
  if (!(error instanceof EngineError) || !['not_parked', 'already_final'].includes(error.code)) throw error;
}
