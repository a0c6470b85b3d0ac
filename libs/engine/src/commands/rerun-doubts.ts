/** The reasons for which a rerun might repeat or overwrite an effect, and how an operator accepts them (docs/design.md#doubts). */
import { stepsLeftInEffect, type Transaction } from '@assent/protocol';
import { type Walk, walkDescendants } from './descendants.js';
import type { CurrentState } from './previews.js';

export interface Doubt {
  /** The word that accepts it, such as `key` or `step:mail`. */
  readonly name: string;
  readonly detail: string;
}

/** What aborted sagas have left behind. The step of a descendant is named `CHILD/ID`. */
export interface Leftovers {
  /** The steps without a compensation that are in effect, and those whose outcome is unknown. */
  readonly kept: readonly string[];
  readonly maybeKept: readonly string[];
  /** The names of the signals that were received, and that a new saga does not get. */
  readonly signals: readonly string[];
}

/** The item of a job has room for 1,000 characters, which must hold the words to accept and a reason. */
const MAX_NAMES_LENGTH = 500;
const MAX_REASONS_LENGTH = 450;

export function isAccepted(name: string, accept: readonly string[] = []): boolean {
  return accept.some((word) => (word.endsWith('*') ? name.startsWith(word.slice(0, -1)) : word === name));
}

/** The words that accept these doubts. If the list would be too long, it has `step:*` and `signal:*` instead of their names. */
export function wordsFor(doubts: readonly Doubt[]): readonly string[] {
  const names = doubts.map(({ name }) => name);
  return names.join(', ').length <= MAX_NAMES_LENGTH ? names : [...new Set(names.map((name) => name.replace(/:.*/s, ':*')))];
}

export function explainDoubts(doubts: readonly Doubt[]): string {
  const reasons = doubts
    .map(({ detail }) => detail)
    .reduce((all, one) => (all.length + one.length < MAX_REASONS_LENGTH ? `${all} ${one}` : all));
  return `${reasons} To rerun it anyway, accept: ${wordsFor(doubts).join(', ')}.`;
}

export function doubtsAbout({ kept, maybeKept, signals }: Leftovers): readonly Doubt[] {
  return [
    ...kept.map((id) => ({ name: `step:${id}`, detail: `The step ${id} stayed in effect, and would happen again.` })),
    ...maybeKept.map((id) => ({ name: `step:${id}`, detail: `The step ${id} may have taken effect, and would happen again.` })),
    ...signals.map((name) => ({ name: `signal:${name}`, detail: `The new saga would not receive the signal ${name}.` })),
  ];
}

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
