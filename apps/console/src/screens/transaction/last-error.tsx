/** The panel at the top of a transaction's page that shows the last error of the application's code, with its first stack frames. */
import type { Timeline, Transaction } from '../../data/types.js';
import { initiatorOf } from '../../parts/branch-name.js';
import { CallFailure } from '../../parts/call-failure.js';
import { withVisibleDirections } from '../../parts/json.js';
import { IsolatedText, Moment } from '../../parts/text.js';

export function LastErrorPanel({ tx, timeline }: { readonly tx: Transaction; readonly timeline: Timeline }) {
  const { lastError, summary, abortKind, startedBy, asOf } = timeline;
  const initiator = initiatorOf(tx, startedBy);
  if (lastError === undefined) {
    const wasLate = abortKind === 'deadline' && tx.driver === 'initiator' && tx.workflow === undefined && !tx.erased;
    return wasLate ? <LateInitiator gid={tx.gid} initiator={initiator} /> : null;
  }
  const { at, where, branch, message, error } = lastError;
  const frames = error?.thrown?.stack;
  // The summary shows why a call is failing now, which after an abort by the initiator is another error.
  const isInSummary = lastError.op !== 'abort' && summary.waits.some(({ kind }) => kind === 'parked' || kind === 'retrying');
  if (isInSummary && frames === undefined) return null;
  const contract = tx.branches.find(({ id }) => id === branch)?.contract ?? tx.code?.contract;
  const isOfInitiator = lastError.op === 'abort';
  return (
    <section className="panel last-error" data-tone="bad" aria-label="Last error">
      <h2>
        Last error, in <IsolatedText>{where}</IsolatedText> at <Moment at={at} asOf={asOf} />
      </h2>
      <CallFailure wait={{ error, message, participant: contract?.split('.')[0] ?? 'the service' }} />
      {isOfInitiator && error?.thrown === undefined && <LogAdvice gid={tx.gid} initiator={initiator} />}
      {frames !== undefined && <pre>{withVisibleDirections(frames.join('\n'))}</pre>}
    </section>
  );
}

interface InitiatorProps {
  readonly gid: string;
  readonly initiator: string | undefined;
}

/** The deadline has come before the initiator's own abort, so the coordinator knows no error. */
function LateInitiator(props: InitiatorProps) {
  return (
    <section className="panel last-error" data-tone="wait" aria-label="Cause">
      <p>The initiating service has neither committed nor aborted in time. It may have stopped, or waited for another service.</p>
      <LogAdvice {...props} />
    </section>
  );
}

function LogAdvice({ gid, initiator = 'that service' }: InitiatorProps) {
  return (
    <p>
      To find the error, search the log of <IsolatedText>{initiator}</IsolatedText> for <code>{gid}</code>.
    </p>
  );
}
