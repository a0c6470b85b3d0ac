/** The problems of `GET /v1/now` about a participant's own data: violated invariants, incomplete comparisons, and orphaned XA branches. */
import { OrphanBranches, type OrphanCount } from '../../calling/decisions.js';
import { type Configuration, participantsOf } from '../../configuration/index.js';
import type { StoreHandle } from '../../rest/handles.js';
import { invariantsOf, type ReconciledParticipant, ReconciledParticipants, takesNoPart } from '../reconciliation/runs.js';
import type { Problem } from './situation.js';

const MAX_NAMED_INVARIANTS = 3;

const common = { sinceMs: null, firstDeadlineMs: null, query: null } as const;

export async function readRecordProblems(store: StoreHandle, configuration: Configuration): Promise<readonly Problem[]> {
  const [reconciled, orphans] = await Promise.all([
    store.table(ReconciledParticipants).list(),
    store.table(OrphanBranches).summary(store.clock.nowMs()),
  ]);
  // No comparison could end the problem of a participant that has been removed or excluded.
  const configured = new Set(participantsOf(configuration).map(({ name }) => name));
  const compared = reconciled.filter(({ name }) => configured.has(name) && !configuration.reconciliation.except.includes(name));
  return [...compared.flatMap(violatedInvariants), ...compared.flatMap(incompleteComparison), ...orphans.map(orphanProblem)];
}

function violatedInvariants(participant: ReconciledParticipant): readonly Problem[] {
  const { violations } = invariantsOf(participant);
  if (violations.length === 0) return [];
  const names = [...new Set(violations.map(({ invariant }) => `"${invariant}"`))];
  const more = names.length > MAX_NAMED_INVARIANTS ? ', among others' : '';
  const named = `${names.slice(0, MAX_NAMED_INVARIANTS).join(', ')}${more}`;
  return [
    {
      ...common,
      kind: 'invariant',
      severity: 'critical',
      participant: participant.name,
      count: violations.length,
      title: `The data of ${participant.name} violates ${names.length === 1 ? 'an invariant' : `${names.length} invariants`}`,
      message: `The last comparison found a violation of ${named}. Correct the data or the handler, and compare again.`,
      withoutAction: 'The data stays wrong, because the coordinator cannot repair it.',
    },
  ];
}

function incompleteComparison({ name, problem }: ReconciledParticipant): readonly Problem[] {
  if (problem === '' || takesNoPart(problem)) return [];
  return [
    {
      ...common,
      kind: 'not_compared',
      severity: 'warning',
      participant: name,
      count: 0,
      title: `The records of ${name} could not be compared`,
      message: `Remove the cause (${problem}) and compare again, or list ${name} in ASSENT_RECONCILE_EXCEPT.`,
      withoutAction: 'Differences in its records go unnoticed until a comparison succeeds.',
    },
  ];
}

function orphanProblem({ participant, sinceMs, count }: OrphanCount): Problem {
  return {
    ...common,
    kind: 'xa_orphans',
    severity: 'critical',
    participant,
    sinceMs,
    count,
    title: `${participant} has ${count === 1 ? 'a prepared XA branch' : 'prepared XA branches'} that the coordinator will not end`,
    message: `Commit or roll back each one in the database of ${participant}, whose log names the statements.`,
    withoutAction: 'Their rows stay locked.',
  };
}
