/** Lists the transactions of a job, and why its action failed on some of them. */
import { useState } from 'react';
import { Link } from 'wouter';
import { useLive } from '../../data/live.js';
import type { JobItem, JobItemState } from '../../data/types.js';
import { Answer } from '../../parts/panels.js';
import { Id, IsolatedText } from '../../parts/text.js';
import type { Sign } from '../../parts/tones.js';

/**
 * The status indicator for each state of a transaction in a job. `repeated` means that nothing was left to do, `recorded` that another node
 * will run the action, and `pending` that the job has not reached the transaction yet.
 */
export const ITEM_STATES: Readonly<Record<JobItemState, Sign>> = {
  done: { tone: 'good', shape: 'good', word: 'done' },
  repeated: { tone: 'good', shape: 'good', word: 'had gone on already' },
  recorded: { tone: 'run', shape: 'run', word: 'asked for' },
  failed: { tone: 'bad', shape: 'refused', word: 'failed' },
  pending: { tone: 'none', shape: 'none', word: 'left' },
};

/** A rerun that is done has only started its saga, which may still abort. */
const RERUN_WORDS: Readonly<Partial<Record<JobItemState, string>>> = { done: 'started', repeated: 'needed no rerun' };

export function stateWord(action: string, state: JobItemState): string {
  return (action === 'rerun' ? RERUN_WORDS[state] : undefined) ?? ITEM_STATES[state].word;
}

const SHOWN_AT_FIRST = 20;
/** The largest page size that the REST API allows. */
const MAX_SHOWN = 200;

interface Props {
  readonly id: string;
  readonly action: string;
  /** The state filter from the page URL, or `null` to list all transactions. */
  readonly state: string | null;
}

export function JobItems({ id, action, state }: Props) {
  const [limit, setLimit] = useState(SHOWN_AT_FIRST);
  const filter = state !== null && state in ITEM_STATES ? `&state=${state}` : '';
  const items = useLive<{ readonly items: readonly JobItem[]; readonly next: number | null }>(
    `v1/jobs/${encodeURIComponent(id)}/items?limit=${limit}${filter}`,
  );
  return (
    <Answer query={items}>
      {({ items: found, next }) => (
        <>
          <ul className="found">
            {found.map(({ place, gid, state: own, code, detail }) => (
              <li key={place}>
                <Link href={`/transactions/${gid}`}>
                  <Id>{gid}</Id>
                </Link>{' '}
                {stateWord(action, own)}
                {code !== undefined && (
                  <>
                    {' '}
                    <code>{code}</code>{' '}
                    <span className="soft">
                      <IsolatedText>{detail ?? ''}</IsolatedText>
                    </span>
                  </>
                )}
              </li>
            ))}
            {found.length === 0 && <li className="soft">None in this state.</li>}
          </ul>
          {next !== null && limit < MAX_SHOWN && (
            <button type="button" className="plain" onClick={() => setLimit(MAX_SHOWN)}>
              Show more
            </button>
          )}
        </>
      )}
    </Answer>
  );
}
