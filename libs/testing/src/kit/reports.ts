/** Describes transactions for tests: finished ones for a scenario's `check`, and unfinished ones for the error that `settle` throws. */
import { EXTERNAL_OUTCOME_UNKNOWN, type OpView, parsedValueOf, type TransactionView } from '@assent/protocol';

/** The outcome of a global transaction that a test scenario started, either directly or through an outbox or a parent saga. */
export interface EndedTransaction {
  readonly gid: string;
  readonly name: string;
  readonly key: string | null;
  /** Absent if the transaction has none. */
  readonly tags?: readonly string[];
  readonly status: 'committed' | 'aborted';
  /** The return value of the saga function, for a saga that is written as code. */
  readonly result?: unknown;
  /** Why the transaction was aborted, such as the rejection of a branch or `deadline`. */
  readonly rejection?: { readonly code: string; readonly message: string; readonly branch?: string; readonly step?: string };
  /** The gid of the parent, if this is a child saga. */
  readonly parent?: string;
}

/** Describes finished transactions in the order in which they started, with child sagas last. A chain has the outcome of its last saga. */
export function endedTransactionsOf(views: readonly TransactionView[]): EndedTransaction[] {
  const firsts = views.filter(({ chain }) => chain === undefined);
  const ended = firsts.map((first): EndedTransaction => {
    const { gid, name, key, tags } = first;
    const latest = first.code?.latest;
    const { status, code, decision } = views.find((view) => view.gid === latest) ?? first;
    const result = parsedValueOf(code?.call?.result);
    return {
      gid,
      name,
      key,
      ...(tags && { tags }),
      status: status === 'committed' ? status : 'aborted',
      ...(status === 'committed' && result !== undefined && { result }),
      ...(decision?.reason !== undefined && { rejection: decision.reason }),
      ...(code?.parent !== undefined && { parent: code.parent.gid }),
    };
  });
  return ended.toSorted((a, b) => Number(a.parent !== undefined) - Number(b.parent !== undefined));
}

/** Returns the gid of the transaction whose outcome this one shares: itself, or the topmost saga that waits for it. */
export function rootOf(gid: string, views: readonly TransactionView[]): string {
  const parent = views.find(({ branches }) =>
    branches.some(({ childGid, kind, detached }) => kind === 'child' && childGid === gid && !detached),
  );
  return parent === undefined ? gid : rootOf(parent.gid, views);
}

/** True if something is parked, and only because the outcome of an external branch is unknown. Correct applications get there too. */
export function waitForOperator(views: readonly TransactionView[]): boolean {
  const parked = views.flatMap(({ branches }) => branches.filter(({ attention }) => attention === 'parked'));
  const asks = (op: OpView | null | undefined) => op?.problem?.code === EXTERNAL_OUTCOME_UNKNOWN;
  return parked.length > 0 && parked.every(({ forward, end }) => asks(end?.problem === undefined ? forward : end));
}

/** Explains in one line why a transaction has not finished. */
export function whyOpen({ gid, name, status, branches, code, checkBack, waitsFor = [] }: TransactionView): string {
  const ops = [
    { id: 'its function', op: code?.call },
    { id: 'its check-back', op: checkBack?.call },
    ...branches.flatMap(({ id, forward, end }) => [forward, end].map((op) => ({ id: `"${id} ${op?.op}"`, op }))),
  ];
  const parked = branches.some(({ attention }) => attention === 'parked') || code?.call?.outcome === 'unknown';
  const waits = waitsFor.flatMap(({ kind, id, name: signal, untilMs }) => {
    if (kind === 'signal') return `it waits for the signal "${signal}"`;
    if (kind === 'sleep') return `it sleeps until ${new Date(untilMs ?? 0).toISOString()}`;
    return kind === 'parent' ? 'it waits for its parent' : kind === 'child' ? `it waits for the child saga "${id}"` : [];
  });
  const reasons = [...ops.flatMap(({ id, op }) => troubleOf(id, op)), ...waits];
  return `"${name}" (${gid}) is ${parked ? 'parked' : status}${reasons.length === 0 ? '' : `: ${reasons.join('; ')}`}`;
}

function troubleOf(id: string, op: OpView | null | undefined): readonly string[] {
  if (op?.outcome === 'pending' && op.op !== 'next') return [`${id} is pending`];
  const isFailing = op?.outcome === 'waiting' || op?.outcome === 'unknown';
  return isFailing && op.problem !== undefined ? [`${id} fails with ${op.problem.code} (${op.problem.message})`] : [];
}
