/** State machines with one broken rule, which the exploration must detect. */
import { imageOf, load, planFor, step, type Transaction } from '@assent/protocol';
import type { Machine } from './world.js';

export interface Mutant {
  readonly breaks: string;
  /** The scenario that must detect it. */
  readonly scenario: string;
  readonly machine: Machine;
}

const sound: Machine = { step, planFor, imageOf, load };

export const mutants: readonly Mutant[] = [
  {
    breaks: 'a try is an ordinary step after a load',
    scenario: 'tries: a try, a pivot and a later step',
    machine: { ...sound, load: (loaded) => without('tcc', load(loaded)) },
  },
  {
    breaks: "a load forgets a child's reservation",
    scenario: 'tries: a child with a reservation, a pivot and a later step',
    machine: { ...sound, load: (loaded) => without('holdsTries', load(loaded)) },
  },
  {
    breaks: 'the image forgets that a step is undone',
    scenario: 'journal: a step times out, and a second provider is the pivot',
    machine: { ...sound, imageOf: (tx) => imageOf({ ...tx, branches: tx.branches.map(({ isUndone: _mark, ...branch }) => branch) }) },
  },
  {
    breaks: 'an undone step is compensated before its mark is durable',
    scenario: 'journal: a step times out, and a second provider is the pivot',
    machine: { ...sound, planFor: (tx, durable, nowMs) => planFor(tx, durable && withMarksOf(tx, durable), nowMs) },
  },
  {
    breaks: 'what leaves is planned without asking the durable image',
    scenario: 'a TCC of two branches',
    machine: { ...sound, planFor: (tx, durable, nowMs) => ({ ...planFor(tx, tx, nowMs), flush: planFor(tx, durable, nowMs).flush }) },
  },
  {
    breaks: 'after a load, what is not known counts as never sent',
    scenario: 'a saga of two steps, some of it pending',
    machine: { ...sound, load: (loaded) => withoutMaybe(load(loaded)) },
  },
  {
    breaks: 'compensations do not wait for each other',
    scenario: 'a saga of three steps',
    machine: { ...sound, planFor: (tx, durable, nowMs) => planFor(tx.status === 'aborting' ? withoutOrder(tx) : tx, durable, nowMs) },
  },
  {
    breaks: 'an abort overrules a pivot that was sent',
    scenario: 'a pivot in the middle',
    machine: { ...sound, step: (tx, event) => (event.kind === 'abortRequested' ? step(pivotUnsent(tx), event) : step(tx, event)) },
  },
  {
    breaks: 'the pivot is sent before the flush that lets it leave',
    scenario: 'a pivot at the end',
    machine: {
      ...sound,
      planFor: (tx, durable, nowMs) => planFor(tx, durable === null ? null : { ...durable, branches: tx.branches }, nowMs),
    },
  },
  {
    breaks: 'the image of an abort forgets its decision',
    scenario: 'a saga of three steps',
    machine: { ...sound, imageOf: (tx) => ({ ...imageOf(tx), ...(tx.status === 'aborting' ? { status: 'active' as const } : {}) }) },
  },
  {
    breaks: 'any reply counts, whichever attempt it answers',
    scenario: 'a saga of two steps, some of it pending',
    machine: {
      ...sound,
      step: (tx, event) => step(tx, event.kind === 'replied' ? { ...event, attempt: callsOf(tx, event.branch) } : event),
    },
  },
  {
    breaks: 'a refused op is asked again as if it might still succeed',
    scenario: 'a saga of two steps, some of it pending',
    machine: {
      ...sound,
      step: (tx, event) =>
        event.kind === 'replied' && event.outcome.kind === 'rejected'
          ? step(tx, { ...event, outcome: { kind: 'unknown', code: 'http_409', message: '' } })
          : step(tx, event),
    },
  },
];

type Branch = Transaction['branches'][number];

function without(mark: 'tcc' | 'holdsTries', tx: Transaction): Transaction {
  const branches = tx.definition.branches.map((branch) => ({ ...branch, [mark]: undefined }));
  return { ...tx, definition: { ...tx.definition, branches } };
}

function withoutMaybe(tx: Transaction): Transaction {
  const forget = (branch: Branch): Branch => ({
    ...branch,
    forward: { ...branch.forward, sent: branch.forward.state.kind === 'open' ? 'no' : 'yes' },
  });
  return { ...tx, branches: tx.branches.map(forget) };
}

function withMarksOf(tx: Transaction, durable: Transaction): Transaction {
  return { ...durable, branches: durable.branches.map((branch, index) => ({ ...branch, isUndone: tx.branches[index]!.isUndone })) };
}

function withoutOrder(tx: Transaction): Transaction {
  const none = tx.branches.map(() => []);
  return { ...tx, graph: { ...tx.graph, predecessors: none, successors: none } };
}

function pivotUnsent(tx: Transaction): Transaction {
  const pivot = tx.branches[tx.graph.pivot];
  if (pivot === undefined) return tx;
  return { ...tx, branches: tx.branches.with(tx.graph.pivot, { ...pivot, forward: { ...pivot.forward, sent: 'no' } }) };
}

function callsOf(tx: Transaction, branch: string): number {
  const index = tx.graph.indexOf.get(branch);
  return index === undefined ? 0 : tx.branches[index]!.forward.calls;
}
