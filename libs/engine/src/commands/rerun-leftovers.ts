/** Finds the effects and signals that aborted sagas have left behind. */
import { stepsLeftInEffect, type Transaction } from '@assent/protocol';
import { type Walk, walkDescendants } from './descendants.js';
import type { CurrentState } from './previews.js';
import type { Leftovers } from './rerun-doubts.js';

/** Examines these sagas and their attached descendants. A detached child is a step without a compensation of its parent. */
export async function leftoversOf(sagas: readonly CurrentState[], read: Walk['read']): Promise<Leftovers> {
  const members = sagas.map(({ stored }) => ({ tx: stored, prefix: '' }));
  const visit: Walk['visit'] = ({ state: { stored, storedView } }) => {
    if (stored.definition.code?.parent?.isDetached) return null;
    members.push({ tx: stored, prefix: `${stored.name}/` });
    return { view: storedView };
  };
  // The predecessors in a chain do not run again.
  for (const { storedView } of sagas) await walkDescendants({ ...storedView, chain: undefined }, { kind: 'rerun' }, { read, visit });
  const examined = new Set(members.map(({ tx }) => tx.gid));
  const named = (stepsOf: (tx: Transaction) => readonly string[]) =>
    new Set(members.flatMap(({ tx, prefix }) => stepsOf(tx).map((id) => prefix + id)));
  const kept = named((tx) => [...stepsLeftInEffect(tx).kept, ...failedRollbacksOf(tx)]);
  const unknown = named((tx) => [...stepsLeftInEffect(tx).maybeKept, ...missingChildrenOf(tx, examined)]);
  const signals = new Set(members.flatMap(({ tx }) => tx.definition.code?.signals ?? []).map(({ name }) => name));
  return { kept: [...kept], maybeKept: [...unknown].filter((id) => !kept.has(id)), signals: [...signals] };
}

/** A child can have a mixed outcome although its parent has none. */
function failedRollbacksOf({ branches }: Transaction): readonly string[] {
  return branches.filter(({ end }) => end.state.kind === 'failed').map(({ id }) => id);
}

/** The steps whose attached children have run, but cannot be read any more. */
function missingChildrenOf({ definition, branches }: Transaction, examined: ReadonlySet<string>): readonly string[] {
  return definition.branches.flatMap(({ id, child, isDetached }, index) => {
    const isMissing = child !== undefined && !isDetached && !examined.has(child);
    const hasRun = ['succeeded', 'rejected'].includes(branches[index]!.forward.state.kind);
    return isMissing && hasRun ? [id] : [];
  });
}
