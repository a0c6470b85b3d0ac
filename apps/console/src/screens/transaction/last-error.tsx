/** The panel at the top of a transaction's page that shows the last error of the application's code, with its first stack frames. */
import type { Timeline, Transaction } from '../../data/types.js';
import { CallFailure } from '../../parts/call-failure.js';
import { withVisibleDirections } from '../../parts/json.js';
import { IsolatedText, Moment } from '../../parts/text.js';

export function LastErrorPanel({ tx, timeline: { lastError, summary, asOf } }: { readonly tx: Transaction; readonly timeline: Timeline }) {
  if (lastError === undefined) return null;
  const { at, where, branch, message, error } = lastError;
  const frames = error?.thrown?.stack;
  // The summary shows why a call is failing now, which after an abort by the initiator is another error.
  const isInSummary = lastError.op !== 'abort' && summary.waits.some(({ kind }) => kind === 'parked' || kind === 'retrying');
  if (isInSummary && frames === undefined) return null;
  const contract = tx.branches.find(({ id }) => id === branch)?.contract ?? tx.code?.contract;
  return (
    <section className="panel last-error" data-tone="bad" aria-label="Last error">
      <h2>
        Last error, in <IsolatedText>{where}</IsolatedText> at <Moment at={at} asOf={asOf} />
      </h2>
      <CallFailure wait={{ error, message, participant: contract?.split('.')[0] ?? 'the service' }} />
      {frames !== undefined && <pre>{withVisibleDirections(frames.join('\n'))}</pre>}
    </section>
  );
}
