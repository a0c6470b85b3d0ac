/** The history of a transaction, in sentences that the coordinator provides. Consecutive calls with the same result share one line. */
import { memo, useState } from 'react';
import type { Timeline, TimelineEntry } from '../../data/types.js';
import { IsolatedText, Moment } from '../../parts/text.js';
import type { Tone } from '../../parts/tones.js';
import { withoutRequestCode } from './history-words.js';

interface Line {
  readonly entry: TimelineEntry;
  /** The number of consecutive calls with the same result, of which `entry` is the first. */
  readonly times: number;
  /** The time of the last of these calls. */
  readonly until: string | null;
}

/** A long history initially shows only this many lines from its beginning and its end. */
const [FIRST, LAST] = [20, 80];

/** Memoized, so that responses to the page's other requests do not re-render the list. */
export const History = memo(({ entries, asOf }: Pick<Timeline, 'entries' | 'asOf'>) => {
  const [isWhole, showWhole] = useState(false);
  const lines = linesOf(entries);
  const hidden = isWhole ? 0 : Math.max(0, lines.length - FIRST - LAST);
  return (
    <ol className="moments">
      {lines.slice(0, hidden > 0 ? FIRST : undefined).map((line, place) => (
        <HistoryLine key={place} line={line} asOf={asOf} />
      ))}
      {hidden > 0 && (
        <li>
          <span />
          <i />
          <button type="button" className="plain" onClick={() => showWhole(true)}>
            Show {hidden} more
          </button>
        </li>
      )}
      {hidden > 0 && lines.slice(-LAST).map((line, place) => <HistoryLine key={place} line={line} asOf={asOf} />)}
    </ol>
  );
});

function HistoryLine({ line: { entry, times, until }, asOf }: { readonly line: Line; readonly asOf: string }) {
  return (
    <li data-tone={toneOf(entry)}>
      {entry.at === null ? <span /> : <Moment at={entry.at} asOf={asOf} />}
      <i />
      <p>
        <IsolatedText>{withoutRequestCode(entry.words)}</IsolatedText>
        {times > 1 && (
          <small>
            {times} times, until {until !== null && <Moment at={until} asOf={asOf} />}
          </small>
        )}
      </p>
    </li>
  );
}

function linesOf(entries: readonly TimelineEntry[]): readonly Line[] {
  const lines: Line[] = [];
  for (const entry of entries) {
    const last = lines.at(-1);
    const isSame = last !== undefined && entry.kind === 'call' && identityOf(entry) === identityOf(last.entry);
    if (isSame) lines[lines.length - 1] = { entry: last.entry, times: last.times + 1, until: entry.at };
    else lines.push({ entry, times: 1, until: null });
  }
  return lines;
}

const identityOf = ({ kind, branch, op, outcome, code, message }: TimelineEntry) => [kind, branch, op, outcome, code, message].join('\n');

function toneOf({ kind, outcome, handled }: TimelineEntry): Tone {
  if (handled) return 'none';
  if (kind === 'action') return 'held';
  if (kind !== 'call') return 'run';
  if (outcome === 'succeeded' || outcome === 'named') return 'good';
  return outcome === 'rejected' || outcome === 'failed' ? 'bad' : 'wait';
}
