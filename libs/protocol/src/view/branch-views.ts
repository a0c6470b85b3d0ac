/** Builds the views of a branch and of an op from their state. */
import { readExactly } from '../json/exact-json.js';
import type { BranchId } from '../model/definition.js';
import { forwardOpOf, isFinal, isGoingForward, presentEndOpOf } from '../model/facts.js';
import { failureOf } from '../model/op-states.js';
import type { BranchState, OpState, Transaction } from '../model/transaction.js';
import type { Op } from '../patterns.js';
import type { BranchView, OpView } from './branch.js';
import { codeStepOf } from './code.js';
import { workflowStepOf } from './workflow.js';

/** Decides whether the view includes a result. Called in the order of the branches, because they share the limit. */
export type IncludesResult = (branch: string, result: string) => boolean;

/** The outcome that the view shows for the forward op of a branch, or `null` if there is no such op. */
export function forwardOutcomeOf(tx: Transaction, id: BranchId): OpView['outcome'] | null {
  const index = tx.graph.indexOf.get(id);
  if (index === undefined || forwardOpOf(tx, index) === null) return null;
  return outcomeOf(tx.branches[index]!.forward, isGoingForward(tx, index) ? 'open' : 'closed');
}

export function branchView(tx: Transaction, index: number, includes: IncludesResult): BranchView {
  const branch = tx.branches[index]!;
  const { id, endpoint, after, pivot, run, payload } = tx.definition.branches[index]!;
  const forwardOp = forwardOpOf(tx, index);
  const includesResult = (result: string) => includes(id, result);
  const endOp = presentEndOpOf(tx, index);
  const shown = {
    id,
    ...endpoint,
    after,
    pivot,
    run,
    forward: forwardOp === null ? null : opView(forwardOp, branch.forward, isGoingForward(tx, index) ? 'open' : 'closed', includesResult),
    end: endOp === null ? null : opView(endOp, branch.end, isFinal(tx.status) ? 'closed' : 'open', includesResult),
    attention: attentionOfBranch(tx, branch),
  };
  if (tx.definition.dialect?.type === 'workflow') return workflowStepOf(shown, payload);
  return tx.journal === null ? shown : Object.assign(shown, codeStepOf(tx, index));
}

/** Builds the view of one op. `phase` is `open` while the op may still be called, and only then is `nextAtMs` included. */
export function opView(op: Op, opState: OpState, phase: 'open' | 'closed', includes: (result: string) => boolean): OpView {
  const { state } = opState;
  const problem = problemOf(opState);
  const nextAtMs =
    phase === 'open' && opState.inFlight === null && (state.kind === 'retrying' || state.kind === 'pending') ? state.notBeforeMs : null;
  return {
    op,
    outcome: outcomeOf(opState, phase),
    attempts: opState.attempts,
    ...(state.kind === 'succeeded' && state.result !== undefined ? resultView(state.result, includes) : {}),
    ...(state.kind === 'succeeded' && state.resultLeftOut ? { resultLeftOut: true } : {}),
    ...(problem === null ? {} : { problem }),
    ...(state.kind === 'rejected' && state.details !== undefined ? { details: readExactly(state.details) } : {}),
    ...(opState.times === null || state.kind !== 'succeeded' ? {} : { times: opState.times }),
    ...(nextAtMs === null ? {} : { nextAtMs }),
  };
}

function resultView(result: string, includes: (result: string) => boolean): Pick<OpView, 'result' | 'resultOnRequest'> {
  return includes(result) ? { result: readExactly(result) } : { resultOnRequest: true };
}

function outcomeOf({ inFlight, state }: OpState, phase: 'open' | 'closed'): OpView['outcome'] {
  if (inFlight !== null) return 'in_flight';
  switch (state.kind) {
    case 'open':
      return 'none';
    case 'pending':
    case 'retrying':
      if (state.kind === 'pending' && state.failed === undefined) return 'pending';
      return phase === 'open' ? 'waiting' : 'unknown';
    case 'parked':
      return 'unknown';
    case 'succeeded':
      return state.by === 'hand' ? 'by_hand' : 'succeeded';
    default:
      return state.kind;
  }
}

function problemOf({ state }: OpState): OpView['problem'] | null {
  if (state.kind === 'pending') return state.failed?.problem ?? null;
  if (state.kind === 'retrying' || state.kind === 'parked') return state.problem;
  return state.kind === 'rejected' || state.kind === 'failed' ? state.refusal : null;
}

function attentionOfBranch(tx: Transaction, { forward, end, isUndone }: BranchState): BranchView['attention'] {
  const opStates = tx.status === 'active' && !isUndone ? [forward] : [end];
  if (end.state.kind === 'failed') return end.state.settled ? 'none' : 'failed';
  if (opStates.some(({ state }) => state.kind === 'parked')) return 'parked';
  return opStates.some((opState) => failureOf(opState) !== undefined) ? 'retrying' : 'none';
}
