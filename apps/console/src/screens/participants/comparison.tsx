/**
 * Shows what is known from comparing a participant's records, apart from its open findings: how much was compared, whether a comparison
 * is running, the accepted findings, and the violated invariants. An invariant is a rule about the participant's own data.
 */
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { useLive } from '../../data/live.js';
import { useReloadOn } from '../../data/reload.js';
import type { Finding, Page, ReconciledParticipant, Reconciliation } from '../../data/types.js';
import { FINDING_CLASSES } from '../../parts/finding-classes.js';
import { Icon } from '../../parts/icon.js';
import { Answer, Fact } from '../../parts/panels.js';
import { count, Id, IsolatedText, Moment } from '../../parts/text.js';

/** How many runs are searched for this participant. Each nightly run covers all participants. */
const SEARCHED_RUNS = 20;
const RUNS_POLL_MS = 4_000;
const SHOWN_ACCEPTED = 20;

interface Props {
  readonly name: string;
  readonly asOf: string;
  /** True if the reconciliation has unresolved findings, which the panel lists below this component. */
  readonly hasFindings: boolean;
}

export function Comparison({ name, asOf, hasFindings }: Props) {
  const runs = useLive<Page<Reconciliation>>(`v1/reconciliations?limit=${SEARCHED_RUNS}`, RUNS_POLL_MS);
  const reconciled = useLive<Page<ReconciledParticipant>>('v1/invariants', 10_000).data?.items;
  const own = runs.data?.items.filter(({ participant }) => participant === null || participant === name);
  const ended = own?.find(({ state }) => state !== 'running');
  const running = own?.find(({ state }) => state === 'running');
  useReloadOn(own && (ended?.id ?? 'none'), ['v1/invariants', 'v1/findings']);
  const known = reconciled?.find(({ participant }) => participant === name);
  const isLeftOut = reconciled !== undefined && known === undefined;
  return (
    <>
      {known !== undefined && <Complaints {...known} />}
      <Answer query={runs}>
        {({ next }) => (
          <dl className="facts beside">
            {running !== undefined && !isLeftOut && (
              <Fact term="Running">
                A comparison is running since <Moment at={running.createdAt} asOf={asOf} />. It has compared {branchesIn(running, name)} so
                far.
              </Fact>
            )}
            <Fact term="Last comparison">
              {ended !== undefined && !isLeftOut ? (
                <EndedRun run={ended} name={name} asOf={asOf} />
              ) : next && !isLeftOut ? (
                `None of the latest ${SEARCHED_RUNS} has covered it.`
              ) : (
                'It was not compared yet.'
              )}
            </Fact>
            {!hasFindings && <Fact term="Open findings">none</Fact>}
            <Accepted name={name} />
          </dl>
        )}
      </Answer>
    </>
  );
}

function branchesIn({ participants }: Reconciliation, name: string): string {
  const compared = participants.find((one) => one.name === name)?.compared ?? 0;
  return compared === 1 ? '1 branch' : `${count(compared)} branches`;
}

function EndedRun({ run, name, asOf }: Pick<Props, 'name' | 'asOf'> & { readonly run: Reconciliation }) {
  const { from, comparedTo, finishedAt, createdAt, state, cause = 'no cause is known' } = run;
  return (
    <>
      <b>{branchesIn(run, name)} compared</b> at <Moment at={finishedAt ?? createdAt} asOf={asOf} />
      <small>
        It covered finished transactions that began from <Moment at={from} asOf={asOf} /> to <Moment at={comparedTo} asOf={asOf} />.
        {state === 'stopped' && ` It was stopped: ${cause}.`}
      </small>
    </>
  );
}

function Accepted({ name }: Pick<Props, 'name'>) {
  const path = `v1/findings?participant=${encodeURIComponent(name)}&state=accepted&limit=${SHOWN_ACCEPTED}`;
  const { items = [], next } = useLive<Page<Finding>>(path, 10_000).data ?? {};
  if (items.length === 0) return null;
  return (
    <Fact term="Accepted findings">
      <b>
        {next && 'more than '}
        {count(items.length)} accepted
      </b>
      <small>Accepting a finding ends its alerts, but does not remove the difference.</small>
      {items.map(({ id, gid, branch, class: kind }) => (
        <div key={id}>
          <Link href={`/transactions/${gid}`}>
            <Id>{gid}</Id>
          </Link>{' '}
          <IsolatedText>{branch}</IsolatedText> <span className="soft">{FINDING_CLASSES[kind]?.title ?? kind}</span>
        </div>
      ))}
    </Fact>
  );
}

function Complaints({ problem, violations }: ReconciledParticipant) {
  return (
    <>
      {problem !== undefined && (
        <Complaint title="The last comparison was incomplete">
          <IsolatedText>{problem}</IsolatedText>
        </Complaint>
      )}
      {violations.map(({ invariant, name: subject, difference }) => (
        <Complaint key={`${invariant} ${subject}`} title={`Violated: ${invariant}`}>
          <IsolatedText>{subject}</IsolatedText> differs by {difference}
        </Complaint>
      ))}
    </>
  );
}

function Complaint({ title, children }: { readonly title: string; readonly children: ReactNode }) {
  return (
    <div className="failure" data-tone="bad">
      <Icon shape="bad" />
      <p>
        <b>{title}</b>
        <small>{children}</small>
      </p>
    </div>
  );
}
