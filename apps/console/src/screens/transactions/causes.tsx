/** The panels beside the list of transactions: why transactions are held up, or why they aborted. Choosing a row filters the list by it. */
import type { UseQueryResult } from '@tanstack/react-query';
import { Link } from 'wouter';
import { useParameters } from '../../data/address.js';
import { linkToTransactions } from '../../data/cause-filter.js';
import type { Cause, ListedTransaction, TransactionPage } from '../../data/types.js';
import { abortWords } from '../../parts/abort-words.js';
import { Icon } from '../../parts/icon.js';
import { Answer, Empty, Panel } from '../../parts/panels.js';
import { count, IsolatedText, inWords, Since } from '../../parts/text.js';
import { waitReason, waitSign } from '../../parts/tones.js';
import type { ViewName } from './views.js';

const NO_CAUSES: Partial<Record<ViewName, string>> = { manual: 'Nothing needs an operator.', automatic: 'Nothing is being retried.' };

interface CausesProps {
  /** The query that returns the causes, with the number of transactions for each. */
  readonly counted: UseQueryResult<TransactionPage>;
  readonly view: ViewName | null;
  readonly chosen: Cause | undefined;
}

/**
 * Lists the causes. `view` limits them to those that need an operator or those that recover automatically, and `chosen` is the cause that
 * currently filters the list.
 */
export function Causes({ counted, view, chosen }: CausesProps) {
  const isShown = (cause: Cause) => cause === chosen || (view !== 'manual' && view !== 'automatic') || cause.recovery === view;
  return (
    <Panel title="Causes">
      <Answer query={counted}>
        {({ asOf, counts }) => {
          const shown = (counts?.attention ?? []).filter(isShown);
          if (shown.length === 0) return <Empty title={NO_CAUSES[view ?? 'all'] ?? 'Nothing is held up.'} />;
          return shown.map((cause) => <CauseLink key={linkToTransactions(cause)} cause={cause} isChosen={cause === chosen} asOf={asOf} />);
        }}
      </Answer>
    </Panel>
  );
}

function CauseLink({ cause, isChosen, asOf }: { readonly cause: Cause; readonly isChosen: boolean; readonly asOf: string }) {
  const { op, count: number, title, oldest } = cause;
  const { tone, shape } = waitSign(cause);
  return (
    <Link
      className="choice"
      data-tone={tone}
      aria-current={isChosen ? 'true' : undefined}
      // Clicking the selected cause again clears the filter.
      href={isChosen ? '/transactions?view=waiting' : linkToTransactions(cause)}
    >
      <Icon shape={shape} />
      <span>
        <b>
          <IsolatedText>{title}</IsolatedText>
        </b>
        <small>
          {op !== null && cause.function === undefined && `${op}: `}
          <IsolatedText>{inWords(waitReason(cause))}</IsolatedText>, for <Since at={oldest} asOf={asOf} />
        </small>
      </span>
      <span className="number">{count(number)}</span>
    </Link>
  );
}

/** Summarizes why the loaded transactions aborted, in the "Finished today" view. */
export function AbortReasons({ items }: { readonly items: readonly ListedTransaction[] }) {
  const address = useParameters();
  const counts = new Map<string, number>();
  for (const { decision } of items) if (decision?.code) counts.set(decision.code, (counts.get(decision.code) ?? 0) + 1);
  const reasons = [...counts].sort(([, a], [, b]) => b - a).slice(0, 50);
  return (
    <Panel title="Abort reasons" more="of the loaded ones">
      {reasons.length === 0 && <Empty title="None aborted for a reason." />}
      {reasons.map(([code, number]) => {
        const isChosen = address.get('code') === code;
        return (
          <Link
            key={code}
            className="choice"
            data-tone="none"
            aria-current={isChosen ? 'true' : undefined}
            href={`/transactions?view=ended${isChosen ? '' : `&code=${encodeURIComponent(code)}`}`}
          >
            <Icon shape="undo" />
            <b>
              <IsolatedText>{abortWords(code)}</IsolatedText>
            </b>
            <span className="number">{count(number)}</span>
          </Link>
        );
      })}
    </Panel>
  );
}
