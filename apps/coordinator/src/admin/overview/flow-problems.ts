/** What `GET /v1/now` says about flows: the field `flows`, and a problem for those that errors or deadlines abort too often. */
import { count, textOrNull } from '../../rest/api/schemas.js';
import { flowName, flowState, queryForAborts, unknownCount } from '../flows/flow-body.js';
import { faultKinds, faultsOf, outcomesOf, SEVERAL_FAULTS } from '../flows/flow-counts.js';
import { exampleOf, faultsSinceCommit, type JudgedFlow, judge } from '../flows/flow-health.js';
import { type Period, RECENT_MINUTES, unknownIn } from '../flows/flow-history.js';
import type { Problem } from './situation.js';

/** Keeps flows from crowding out other problems. */
const MAX_PROBLEMS = 5;

export const recentFlowsSchema = {
  title: 'RecentFlows',
  type: 'object',
  description: `The flows of the last ${RECENT_MINUTES} minutes, the least healthy first. \`GET /v1/flows\` has their details.`,
  properties: {
    unknown: unknownCount,
    items: {
      type: 'array',
      items: {
        type: 'object',
        properties: {
          name: flowName,
          state: flowState,
          outcomes: { ...count, description: 'Commits and aborts.' },
          faults: { ...count, description: 'Aborts by errors and deadlines.' },
          gid: { ...textOrNull, description: 'A transaction that shows why the flow is not healthy.' },
        },
      },
    },
  },
} as const;

export function flowOverviewOf(recent: Period): { readonly body: object; readonly problems: readonly Problem[] } {
  const flows = judge(recent);
  const items = flows.map((flow) => {
    const { total, state } = flow;
    return { name: total.name, state, outcomes: outcomesOf(total), faults: faultsOf(total), gid: exampleOf(flow) };
  });
  const worstOf = (wanted: JudgedFlow['state']) =>
    flows.filter(({ state }) => state === wanted).sort((a, b) => faultsOf(b.total) - faultsOf(a.total));
  const troubled = [...worstOf('failing'), ...worstOf('degraded')].slice(0, MAX_PROBLEMS);
  return { body: { unknown: unknownIn(recent), items }, problems: troubled.map((flow) => problemOf(flow, recent)) };
}

function problemOf({ total, state }: JudgedFlow, { fromMs }: Period): Problem {
  const isFailing = state === 'failing';
  const share = `${faultsOf(total).toLocaleString('en')} of ${outcomesOf(total).toLocaleString('en')}`;
  const streak = faultsSinceCommit(total) >= SEVERAL_FAULTS ? 'Its transactions no longer commit. ' : '';
  const noun = outcomesOf(total) === 1 ? 'transaction' : 'transactions';
  return {
    kind: 'flow_failing',
    severity: isFailing ? 'critical' : 'warning',
    participant: null,
    sinceMs: null,
    count: faultsOf(total),
    title: `${total.name ?? 'Another flow'} ${isFailing ? 'is failing' : 'has failed recently'}`,
    message: `${streak}Errors or deadlines have aborted ${share} ${noun} in the last ${RECENT_MINUTES} minutes.`,
    withoutAction: isFailing
      ? 'New transactions are likely to abort too.'
      : 'Transactions commit again, but the aborted ones stay aborted.',
    firstDeadlineMs: null,
    query: queryForAborts(total, faultKinds, fromMs),
    gid: total.faults[0]?.gid,
  };
}
