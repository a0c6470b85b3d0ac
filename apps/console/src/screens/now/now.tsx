/**
 * The Now screen, which is the start page. It shows what is broken, which participant is the cause, what will recover automatically, and
 * what needs an operator.
 */
import { Link } from 'wouter';
import { PARTICIPANTS_POLL_MS, useLive } from '../../data/live.js';
import type { AuditEntry, Overview, Page, Participants } from '../../data/types.js';
import { AuditLine, jobOf, refusalOf } from '../../parts/audit-line.js';
import { Answer, Empty, Panel } from '../../parts/panels.js';
import { Aborts } from './aborts.js';
import { Causes } from './causes.js';
import { Figures } from './figures.js';
import { FlowLines } from './flow-lines.js';
import { Nodes, ParticipantLines } from './services.js';
import { Verdict } from './verdict.js';

export function NowScreen() {
  const overview = useLive<Overview>('v1/now');
  return (
    <>
      <h1 className="unseen">Now</h1>
      <Answer query={overview}>
        {(now) => (
          <>
            <Verdict now={now} />
            <Figures now={now} />
            <div className="halves">
              <div className="stack">
                <Aborts aborts={now.aborts} asOf={now.asOf} />
                <Causes now={now} />
                <RecentActions asOf={now.asOf} />
              </div>
              <div className="stack">
                <FlowLines flows={now.flows} />
                <ParticipantsPanel now={now} />
                <Nodes nodes={now.nodes} asOf={now.asOf} />
              </div>
            </div>
          </>
        )}
      </Answer>
    </>
  );
}

function ParticipantsPanel({ now }: { readonly now: Overview }) {
  const participants = useLive<Participants>('v1/participants', PARTICIPANTS_POLL_MS);
  return (
    <Panel title="Participants" more="calls in the last hour">
      <Answer query={participants}>
        {({ items }) =>
          items.length === 0 ? (
            <Empty title="No participant is known yet.">Services appear here once they are configured or have registered.</Empty>
          ) : (
            <ParticipantLines participants={items} now={now} />
          )
        }
      </Answer>
    </Panel>
  );
}

const SHOWN_ACTIONS = 5;

/** Shows the latest audit log entries, with one entry per bulk job. Rejected requests are omitted, because they changed nothing. */
function RecentActions({ asOf }: { readonly asOf: string }) {
  const audit = useLive<Page<AuditEntry>>('v1/audit?limit=30', 10_000);
  return (
    <Panel title="Recent operator actions" more={<Link href="/activity">Audit log</Link>}>
      <Answer query={audit}>
        {({ items, next }) => {
          const isFirstOfJob = (entry: AuditEntry, place: number) =>
            jobOf(entry) === null || !items.slice(place + 1).some((earlier) => jobOf(earlier) === jobOf(entry));
          const shown = items.filter((entry, place) => refusalOf(entry) === null && isFirstOfJob(entry, place)).slice(0, SHOWN_ACTIONS);
          return shown.length === 0 ? (
            <Empty
              title={next === null ? 'No operator has changed anything yet.' : 'The newest entries of the audit log are rejected requests.'}
            />
          ) : (
            <ul>
              {shown.map((entry) => (
                <AuditLine key={entry.id} entry={entry} asOf={asOf} />
              ))}
            </ul>
          );
        }}
      </Answer>
    </Panel>
  );
}
