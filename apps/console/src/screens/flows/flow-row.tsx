/** One row of the Flows screen. Each of its figures links to the transactions behind it. */
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import type { FailingStep, Flow, FlowFigure } from '../../data/types.js';
import { FlowName, flowSigns } from '../../parts/flow-state.js';
import { Bars } from '../../parts/last-hour.js';
import { Pill } from '../../parts/panels.js';
import { count, duration, IsolatedText, Moment } from '../../parts/text.js';
import type { Tone } from '../../parts/tones.js';
import { StepFailure } from './step-failure.js';

export const COLUMNS = {
  Flow: '',
  'State now': '',
  Outcomes: 'wide',
  Started: 'right',
  Committed: 'right',
  'Aborted by error': 'right',
  'by deadline': 'right',
  'by rejection': 'right',
  'by operator': 'right',
  'Median duration': 'right',
  'Failing steps': 'steps',
} as const;

const sumOf = (numbers: readonly number[]) => numbers.reduce((sum, number) => sum + number, 0);

export function FlowRow({ flow, asOf }: { readonly flow: Flow; readonly asOf: string }) {
  const { name, state, started, perMinute, committed, aborted, failingSteps, outcomes, faults } = flow;
  const total = sumOf(outcomes);
  const bars = outcomes.map((all, place) => ({ good: all - faults[place]!, failed: faults[place]! }));
  return (
    <tr>
      <td className="flow-name">
        <ListLink query={started.query}>
          <FlowName name={name} />
        </ListLink>
      </td>
      <td>
        <Pill sign={flowSigns[state]} />
      </td>
      <td className="wide">
        <Bars label={`Errors or deadlines aborted ${count(sumOf(faults))} of ${count(total)}`} bars={bars} />
      </td>
      <td className="right">
        <ListLink query={started.query}>
          {perMinute < 10 ? Number(perMinute.toPrecision(2)) : count(Math.round(perMinute))} a minute <small>{count(started.count)}</small>
        </ListLink>
      </td>
      <Share figure={committed} total={total} />
      <Share figure={aborted.error} total={total} tone="bad" />
      <Share figure={aborted.deadline} total={total} tone="bad" />
      <Share figure={aborted.rejection} total={total} />
      <Share figure={aborted.operator} total={total} />
      <Duration {...flow.duration} />
      <td className="steps">
        {failingSteps.length === 0 && <span className="soft">none</span>}
        {failingSteps.map((step) => (
          <Step key={step.step ?? ''} step={step} asOf={asOf} />
        ))}
      </td>
    </tr>
  );
}

/** No query can find the flows beyond the limit of names. */
function ListLink({ query, children }: { readonly query: string | null; readonly children: ReactNode }) {
  return query === null ? children : <Link href={`/transactions?${query}`}>{children}</Link>;
}

function Share({ figure, total, tone }: { readonly figure: FlowFigure; readonly total: number; readonly tone?: Tone }) {
  if (figure.count === 0) return <td className="right soft">0</td>;
  return (
    <td className="right" data-tone={tone}>
      <ListLink query={figure.query}>
        {percent(figure.count / total)} <small>{count(figure.count)}</small>
      </ListLink>
    </td>
  );
}

/** Never rounds a few transactions to none, or nearly all to all. */
function percent(share: number): string {
  if (share < 0.001) return '< 0.1 %';
  return share > 0.999 && share < 1 ? '> 99.9 %' : `${Number((100 * share).toFixed(1))} %`;
}

function Duration({ p50Ms, p99Ms, query }: Flow['duration']) {
  if (p50Ms === null || p99Ms === null) return <td className="right soft">none finished</td>;
  const shown = (ms: number) => (ms >= 1_000 && ms < 10_000 ? `${(ms / 1_000).toFixed(1)} s` : duration(ms));
  return (
    <td className="right">
      <ListLink query={query}>
        {shown(p50Ms)} <small>p99 {shown(p99Ms)}</small>
      </ListLink>
    </td>
  );
}

/** Links to the transaction in which the step failed last, whose page shows the error. */
function Step({ step: { step, failedCalls, aborts, latest }, asOf }: { readonly step: FailingStep; readonly asOf: string }) {
  const some = (number: number, noun: string) => (number === 0 ? '' : `${count(number)} ${noun}${number === 1 ? '' : 's'}, `);
  return (
    <Link href={`/transactions/${latest.gid}`}>
      <IsolatedText>{step ?? "The initiator's code"}</IsolatedText>: <StepFailure latest={latest} />{' '}
      <small>
        {some(failedCalls, 'failed call')}
        {some(aborts, 'abort')}
        the latest at <Moment at={latest.at} asOf={asOf} />
      </small>
    </Link>
  );
}
