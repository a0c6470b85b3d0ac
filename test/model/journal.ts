/** What the function of a saga sees in the model, and the guarantees about the order of its steps. */
import { historyOf, type Invoke, openOf, type Transaction } from '@assent/protocol';
import type { BranchObservation } from '../sim/simulator/invariants.js';
import type { Seen } from './world.js';

interface History {
  readonly steps: Readonly<Record<string, { readonly refused?: object; readonly check?: string; readonly result?: object }>>;
}

/** What the call in flight has told the function. */
export function seenIn(tx: Transaction): Seen {
  const { branches, graph, definition, journal } = tx;
  const notes = definition.code?.notes ?? [];
  if (journal !== null) {
    const body = JSON.parse(historyOf(tx)) as History & { readonly history?: History };
    const { steps } = body.history ?? body;
    const isDone = (id: string) => steps[id]!.refused === undefined && (steps[id]!.check !== 'wait' || steps[id]!.result !== undefined);
    const seen = new Map<string, 'done' | 'refused' | 'open'>();
    for (const { id } of journal.ended.slice(0, journal.asked)) seen.set(id, isDone(id) ? 'done' : 'refused');
    for (const { id } of [...branches, ...notes]) if (!seen.has(id)) seen.set(id, 'open');
    return seen;
  }
  const seen = new Map<string, 'done' | 'refused'>(notes.map(({ id }) => [id, 'done']));
  for (const [index, { id, forward, end }] of branches.entries()) {
    const { kind } = graph.isAfterPivot[index] ? end.state : forward.state;
    if (kind !== 'succeeded' && kind !== 'rejected') throw new Error(`the function was called while ${id} was ${kind}`);
    seen.set(id, kind === 'succeeded' ? 'done' : 'refused');
  }
  return seen;
}

/** When the pivot leaves, all other steps have ended, and the function has responded to the whole journal. */
export function besidePivot(tx: Transaction, { branch }: Invoke): readonly string[] {
  if (tx.journal === null || tx.graph.indexOf.get(branch) !== tx.graph.pivot) return [];
  return openOf(tx).steps.length === 1 && tx.journal.seen === tx.journal.ended.length ? [] : ['J: the pivot left beside something else'];
}

/** Judges by the ids instead of the graph: `a2` is named after the end of `a`, so it is compensated first. */
export function compensatedTooEarly(tx: Transaction, observations: readonly BranchObservation[], index: number): readonly string[] {
  const { id, isUndone } = tx.branches[index]!;
  const later = observations.filter(({ branch, forward, rollback }) => branch !== id && branch.startsWith(id) && forward > rollback);
  return isUndone ? [] : later.map(({ branch }) => `S: ${id} is rolled back while the later ${branch} stands`);
}
