/** Marks code that works for a global transaction, but cannot add branches to it. A transaction that it started would commit separately. */
import { currentContext, type TransactionContext } from './context.js';
import { currentAttempt } from './scope.js';

/** The values of the header `assent-uncarried`: the transaction was left behind in a `try` or `action`, or by a plain `fetch`. */
export type UncarriedReason = 'branch' | 'fetch';

const UNCARRIED = Symbol.for('assent.uncarried.v1');

interface MarkedContext extends Partial<TransactionContext> {
  readonly [UNCARRIED]?: () => UncarriedReason | undefined;
}

/** Returns a copy of a context that is marked for as long as `reasonNow` returns a reason. */
export function asUncarried(
  context: Partial<TransactionContext>,
  reasonNow: () => UncarriedReason | undefined,
): Partial<TransactionContext> {
  const marked: MarkedContext = { ...context, [UNCARRIED]: reasonNow };
  return marked;
}

/** Marks the context of a `try` or `action` until it returns, except for its work in `outsideHandler`. */
export function asRunningBranch(context: Partial<TransactionContext>): Partial<TransactionContext> {
  const attempt = currentAttempt();
  return asUncarried(context, () => (attempt?.state === 'running' && currentAttempt() !== undefined ? 'branch' : undefined));
}

/** Returns `undefined` unless the calling code is marked. */
export function uncarriedReason(): UncarriedReason | undefined {
  const context: MarkedContext | undefined = currentContext();
  return context?.[UNCARRIED]?.();
}
