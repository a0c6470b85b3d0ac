/** The panel at the top of a transaction's page that shows where the records of a participant differ from those of the coordinator. */
import { Link } from 'wouter';
import type { Timeline, Transaction } from '../../data/types.js';
import { branchName } from '../../parts/branch-name.js';
import { FINDING_CLASSES } from '../../parts/finding-classes.js';
import { IsolatedText, Since } from '../../parts/text.js';

export function FindingsPanel({ tx, timeline: { findings = [], asOf } }: { readonly tx: Transaction; readonly timeline: Timeline }) {
  if (findings.length === 0) return null;
  return (
    <section className="panel last-error" data-tone="bad" aria-label="Open findings">
      <h2>{findings.length === 1 ? 'Open finding' : 'Open findings'}</h2>
      {findings.map(({ id, class: kind, participant, branch, detail, since }) => (
        <p key={id}>
          <b>
            <IsolatedText>{branchName(tx, branch)}</IsolatedText>: {FINDING_CLASSES[kind]?.title ?? kind}
          </b>
          , for <Since at={since} asOf={asOf} />. {detail !== undefined && <IsolatedText>{detail}</IsolatedText>}{' '}
          <Link href={`/participants/${encodeURIComponent(participant)}`}>Repair or accept it at {participant}</Link>
        </p>
      ))}
    </section>
  );
}
