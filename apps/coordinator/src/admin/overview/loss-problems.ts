/** The problems of `GET /v1/now` about lost commits: the alarms that no recovery has followed, and the open findings. */
import { isoTime } from '../../rest/api/responses.js';
import type { StoreHandle } from '../../rest/handles.js';
import { type Finding, Findings, type OpenFindings } from '../reconciliation/findings.js';
import { type Loss, LossMarks, OWN_DATABASE } from '../reconciliation/losses/loss-marks.js';
import { OWN_LOSS_REMEDY, SHARED_SERVICE_ADVICE } from '../reconciliation/losses/own-loss-watch.js';
import { PARTICIPANT_LOSS_REMEDY } from '../reconciliation/losses/participant-watch.js';
import type { Problem } from './situation.js';

const REPEATABLE: readonly Finding['kind'][] = ['missing', 'lost_call', 'unconfirmed', 'unreleased', 'not_undone'];

const common = { severity: 'critical', firstDeadlineMs: null, query: null } as const;

export async function readLossProblems(store: StoreHandle): Promise<readonly Problem[]> {
  const [losses, open] = await Promise.all([store.table(LossMarks).open(), store.table(Findings).summary()]);
  const participants = [...new Set(open.map(({ participant }) => participant))];
  return [...losses.map(lossProblem), ...participants.map((name) => findingsProblem(name, open))];
}

function lossProblem({ participant, sinceMs }: Loss): Problem {
  if (participant === OWN_DATABASE) {
    return {
      ...common,
      kind: 'lost_commits',
      participant: null,
      sinceMs,
      count: 0,
      title: "The coordinator's database has lost commits",
      message: `${OWN_LOSS_REMEDY} ${SHARED_SERVICE_ADVICE}`,
      withoutAction: 'Forgotten transactions stay half done, and deadlines can undo transactions that had committed.',
    };
  }
  return {
    ...common,
    kind: 'participant_lost_commits',
    participant,
    sinceMs,
    count: 0,
    title: `The database of ${participant} has lost commits`,
    message: `It lacks calls that it has acknowledged. ${PARTICIPANT_LOSS_REMEDY} After a restore, add --since with the time of the backup.`,
    withoutAction: 'The transactions of these calls stay half done.',
  };
}

function findingsProblem(participant: string, all: readonly OpenFindings[]): Problem {
  const open = all.filter((one) => one.participant === participant);
  const count = open.reduce((sum, one) => sum + one.count, 0);
  const classes = open.map((one) => `${one.count} ${one.kind}`).join(', ');
  const times = open.filter(({ kind }) => REPEATABLE.includes(kind)).map(({ orderMs }) => orderMs);
  const remedy =
    times.length > 0
      ? `"assent recover --since ${isoTime(Math.min(...times))} --reason TEXT" repeats the lost calls.`
      : 'Correct the data of these transactions, and then accept the findings.';
  return {
    ...common,
    kind: 'findings',
    participant,
    sinceMs: Math.min(...open.map(({ sinceMs }) => sinceMs)),
    count,
    title: `${participant} has ${count === 1 ? 'an open finding' : `${count.toLocaleString('en')} open findings`}`,
    message: `Its records differ from those of the coordinator (${classes}). ${remedy}`,
    withoutAction: 'The transactions may stay half done. The nightly run repairs only a few lost confirmations and rollbacks.',
  };
}
