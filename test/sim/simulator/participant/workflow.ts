/**
 * The function of a saga that uses its journal. It runs several chains in parallel, each of which names its next member as soon as the one
 * before has ended, and then a last chain, which may have a pivot. It continues after a step that has failed, and refuses after a rejection.
 */
import type { BranchCall } from '@assent/engine';
import type { Outcome } from '@assent/protocol';

/** The id and the member of `steps`: a step, an inline step, a child, a value, a sleep, a wait or an undo. */
export type Member = readonly [
  id: string,
  named: { readonly payload?: object; readonly value?: unknown; readonly [name: string]: unknown },
];

export interface WorkflowPlan {
  readonly mood: 'runs chains';
  readonly chains: readonly (readonly Member[])[];
  readonly last: readonly Member[];
}

export interface WorkflowHistory {
  readonly payload: WorkflowPlan;
  readonly steps: Readonly<
    Record<string, { readonly refused?: { readonly code: string; readonly message: string }; readonly failed?: true }>
  >;
  readonly open: Readonly<Record<string, object>>;
}

export function runChains({ payload: { chains, last }, steps, open }: WorkflowHistory): Outcome {
  const [step, ended] = Object.entries(steps).find(([, { refused, failed }]) => refused !== undefined && !failed) ?? [];
  if (ended?.refused !== undefined) return { kind: 'rejected', refusal: ended.refused, step };
  const headsOf = (some: WorkflowPlan['chains']) => some.flatMap((chain) => chain.filter(([id]) => steps[id] === undefined).slice(0, 1));
  const heads = headsOf(chains).length > 0 ? headsOf(chains) : headsOf([last]);
  if (heads.length === 0) return { kind: 'succeeded' };
  const named = heads.filter(([id]) => open[id] === undefined);
  const wait = named.some(([, { value }]) => value !== undefined) ? 'none' : 'any';
  return {
    kind: 'pending',
    named: JSON.stringify({ steps: Object.fromEntries(named), wait, progress: { ended: Object.keys(steps).length } }),
  };
}

/** Begins the ids of inline steps, so that reconciliation can leave out their barrier rows, which real services do not have. */
export const INLINE = 'inline.';

/** The simulated services run an inline step like any other, so that its effects can be judged. Its payload is part of the plan. */
export function asOrdinaryCall(call: BranchCall): BranchCall {
  if (call.op !== 'run' && call.op !== 'undo') return call;
  const body = JSON.parse(call.payload) as WorkflowHistory & { readonly history?: WorkflowHistory };
  const { chains } = (body.history ?? body).payload;
  const [, named] = chains.flat().find(([id]) => id === call.branch)!;
  return { ...call, op: call.op === 'run' ? 'action' : 'compensate', payload: JSON.stringify(named.payload) };
}
