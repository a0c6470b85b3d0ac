/** The plan of a saga as code: everything that its function has requested, from top to bottom. Items that started together share a row. */
import { useState } from 'react';
import { Link } from 'wouter';
import type { Branch, Note, Transaction } from '../../data/types.js';
import { Panel } from '../../parts/panels.js';
import { Scroll } from '../../parts/table.js';
import { IsolatedText, Moment } from '../../parts/text.js';
import { isNote, noteLabel, noteName, noteSign, type Stage, stagesOf, stepSign, stillRunning } from './code.js';
import { useChildSign } from './family.js';
import { End, functionSign, Step, signOf } from './plan.js';
import { RejectionDetails } from './rejection-details.js';
import { undoOrder } from './undo-order.js';

/** The number of stages that are shown before the user expands the list. */
const FIRST = 24;

interface PlanProps {
  readonly tx: Transaction;
  readonly asOf: string;
}

export function CodePlan({ tx, asOf }: PlanProps) {
  const [isWhole, showWhole] = useState(false);
  const stages = stagesOf(tx);
  const shown = isWhole ? stages : stages.slice(0, FIRST);
  return (
    <>
      <ol className="stages">
        {shown.map((stage, index) => (
          <StageRow key={stage[0]?.id} stage={stage} place={index + 1} tx={tx} asOf={asOf} />
        ))}
        {tx.code?.call && (
          <li>
            <span />
            <ul className="plan">
              <li>
                <Step
                  name={tx.code.contract ?? 'function'}
                  label="saga function"
                  sign={functionSign(tx.code.call, tx)}
                  outcome={tx.code.call.outcome}
                />
              </li>
            </ul>
          </li>
        )}
      </ol>
      {shown.length < stages.length && (
        <footer className="more">
          <button type="button" className="button" onClick={() => showWhole(true)}>
            Show all {stages.length} stages
          </button>
        </footer>
      )}
    </>
  );
}

function StageRow({ stage, place, tx, asOf }: PlanProps & { readonly stage: Stage; readonly place: number }) {
  const running = stillRunning(tx, stage);
  const others = running.length > 3 ? `${running.length} earlier steps` : running.join(', ');
  const undone = undoOrder(tx);
  return (
    <li>
      <span>
        <b>{place}</b>
        {stage.length > 1 && <small>in parallel</small>}
        {others !== '' && <small>during {others}</small>}
      </span>
      <ul className="plan">
        {stage.map((named) => (
          <li key={named.id}>
            {isNote(named) ? <NoteCard note={named} asOf={asOf} /> : <StepCards step={named} tx={tx} place={undone.get(named.id)} />}
          </li>
        ))}
      </ul>
    </li>
  );
}

const KINDS = { inline: 'inline step', tcc: 'try', child: 'child saga', successor: 'start of the successor' } as const;

function StepCards({ step, tx, place }: { readonly step: Branch; readonly tx: Transaction; readonly place: number | undefined }) {
  const { id, kind, contract, childGid, pivot, forward, end, attention } = step;
  const childSign = useChildSign(id);
  // A step after the pivot has only one call.
  const call = forward ?? end;
  if (call === null) return null;
  const what = kind !== undefined ? `${step.detached ? 'detached ' : ''}${KINDS[kind]}` : contract === id ? 'step' : (contract ?? 'step');
  const isEnding = forward !== null && ['pending', 'in_flight'].includes(end?.outcome ?? '');
  const sign =
    (isEnding ? null : childSign) ?? stepSign(step, tx) ?? signOf(call, attention === 'parked' && (forward === null || end === null));
  return (
    <>
      <Step name={id} label={`${what}${pivot ? ', pivot' : ''}`} sign={sign} outcome={call.outcome}>
        <RejectionDetails call={call} />
        {childGid !== undefined && <Link href={`/transactions/${childGid}`}>Open {id}</Link>}
      </Step>
      {forward !== null && end !== null && <End branch={step} end={end} tx={tx} place={step.undone ? undefined : place} />}
    </>
  );
}

function NoteCard({ note, asOf }: { readonly note: Note; readonly asOf: string }) {
  return (
    <Step name={noteName(note)} label={noteLabel(note)} sign={noteSign(note)} outcome={note.state === 'dropped' ? 'skipped' : undefined}>
      {note.state === 'open' && note.until !== undefined && (
        <small>
          until <Moment at={note.until} asOf={asOf} />
        </small>
      )}
    </Step>
  );
}

/** Lists the signals that the saga has received. One that the function never read has had no effect, and may need an operator. */
export function Signals({ tx: { code, continuedAs, unreadSignals = [] }, asOf }: PlanProps) {
  if (code?.signals === undefined) return null;
  return (
    <Panel title="Signals">
      <Scroll label="Signals">
        <table>
          <thead>
            <tr>
              {['Name', 'From', 'Received', 'Read by the function'].map((title) => (
                <th key={title}>{title}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {code.signals.map(({ id, name, by, at }) => (
              <tr key={id}>
                <td>
                  <b>{name}</b> {id !== name && <code>{id}</code>}
                </td>
                <td>
                  <IsolatedText>{by}</IsolatedText>
                </td>
                <td>
                  <Moment at={at} asOf={asOf} />
                </td>
                <td>
                  {unreadSignals.some((unread) => unread.id === id) ? <b>No</b> : continuedAs === undefined ? 'Yes' : 'Yes, or passed on'}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </Panel>
  );
}
