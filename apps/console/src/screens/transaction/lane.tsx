/** One row of the call chart: a branch's calls as bars, followed by its current state, such as "parked". */
import type { Branch, Note, Outcome, Transaction } from '../../data/types.js';
import { branchName, localTransactionOf } from '../../parts/branch-name.js';
import { IsolatedText } from '../../parts/text.js';
import { outcomeSigns, type Tone } from '../../parts/tones.js';
import type { Scale } from './call-scale.js';
import type { DrawnCall } from './calls.js';
import { noteLabel, noteName, noteSign, stepSign } from './code.js';
import { useChildSign } from './family.js';
import { spanStyle } from './flags.js';
import { functionSign } from './plan.js';
import { blockerOf, hasUnfinishedEnd } from './undo-order.js';
import { endpointName } from './urls.js';

interface RowProps {
  readonly tx: Transaction;
  readonly calls: readonly DrawnCall[];
  readonly scale: Scale;
  /** The time at the right end of the chart. */
  readonly endMs: number;
}

export function Lane({ branch, ...row }: RowProps & { readonly branch: Branch }) {
  const { decision } = row.tx;
  const unsent = decision?.kind === 'abort' && !hasUnfinishedEnd(branch) ? 'not called, nothing to undo' : 'not called yet';
  const childSign = useChildSign(branch.id);
  const never = (childSign ?? stepSign(branch, row.tx))?.word ?? unsent;
  return (
    <Row
      {...row}
      name={branchName(row.tx, branch.id)}
      contract={
        localTransactionOf(row.tx, branch.id) ??
        (branch.kind === 'inline' ? 'inline step' : branch.contract) ??
        endpointName(branch, branch.forward?.op) ??
        endpointName(branch, branch.end?.op)
      }
      never={(branch.forward ?? (row.tx.code && branch.end))?.outcome === 'none' ? never : null}
      presentState={childSign === null ? stateSinceLastCall(branch, row.tx) : { tone: childSign.tone, words: childSign.word }}
    />
  );
}

/** The row for a saga function, which shows when it requested steps and what it is waiting for. */
export function FunctionLane({ code, ...row }: RowProps & { readonly code: NonNullable<Transaction['code']> }) {
  const { call } = code;
  const state = call === null || call.outcome === 'succeeded' ? null : functionSign(call, row.tx);
  const presentState = state && { tone: state.tone, words: state.word };
  return <Row {...row} name="function" contract={code.contract} never="no call is recorded" presentState={presentState} />;
}

/** The row for a sleep or a wait, with a bar from its start to its end or to the current time. */
export function NoteLane({ note, scale, endMs, tx }: Omit<RowProps, 'calls'> & { readonly note: Note & { readonly namedAt: string } }) {
  const { tone, word } = noteSign(note);
  const endedAt = note.state === 'dropped' ? (tx.decision?.kind === 'abort' ? tx.decision.at : tx.finishedAt) : note.endedAt;
  const span = { fromMs: Date.parse(note.namedAt), toMs: endedAt ? Date.parse(endedAt) : endMs };
  return (
    <div className="lane">
      <div className="name">
        <b>{noteName(note)}</b>
        <code>{noteLabel(note)}</code>
      </div>
      <div className="track">
        <span className="rest" data-tone={tone} style={spanStyle(scale, span)}>
          <span>{word}</span>
        </span>
      </div>
    </div>
  );
}

interface Described {
  readonly name: string;
  readonly contract: string | undefined;
  /** The text to show if the row has no calls. */
  readonly never: string | null;
  readonly presentState: { readonly tone: Tone; readonly words: string } | null;
}

function Row({ name, contract, never, presentState, tx, calls, scale, endMs }: RowProps & Described) {
  const fromMs = Math.max(Date.parse(tx.decision?.at ?? tx.createdAt), ...calls.map(({ toMs }) => toMs));
  return (
    <div className="lane">
      <div className="name">
        <b>
          <IsolatedText>{name}</IsolatedText>
        </b>
        {contract !== name && <code>{contract}</code>}
      </div>
      <div className="track">
        {calls.length === 0 && never !== null && <span className="never">{never}</span>}
        {calls.length > 0 && !tx.finishedAt && presentState !== null && (
          <span className="rest" data-tone={presentState.tone} style={spanStyle(scale, { fromMs, toMs: endMs })}>
            <span>{presentState.words}</span>
          </span>
        )}
        {calls.map((call) => (
          <CallBar key={`${call.entry.op} ${call.entry.attempt} ${call.fromMs}`} call={call} scale={scale} />
        ))}
      </div>
    </div>
  );
}

function CallBar({ call, scale }: { readonly call: DrawnCall; readonly scale: Scale }) {
  const { words, at, outcome = 'unknown', durationMs, handled } = call.entry;
  const time = call.isTimeKnown ? `${at}, ${durationMs} ms` : 'its time is estimated';
  return (
    <i
      className={`call ${outcome}${call.isTimeKnown ? '' : ' placed'}`}
      data-tone={handled ? 'none' : outcome === 'named' ? 'good' : (outcomeSigns[outcome as Outcome]?.tone ?? 'none')}
      title={`${words}\n${time}`}
      style={spanStyle(scale, call)}
    />
  );
}

/** Describes what a branch has been waiting for since its last call, or returns `null` if it needs no further call. */
function stateSinceLastCall(branch: Branch, tx: Transaction): { readonly tone: Tone; readonly words: string } | null {
  if (tx.workflow !== undefined) return null;
  const call = tx.decision === null && !branch.undone ? branch.forward : branch.end;
  if (branch.attention === 'parked') return { tone: 'bad', words: 'parked' };
  if (call === null || call.outcome === 'succeeded' || call.outcome === 'by_hand' || call.outcome === 'skipped') return null;
  // The rejection was passed to the saga function, so the saga is not waiting for this step.
  if (tx.code !== undefined && call.outcome === 'rejected') return null;
  const blocker = blockerOf(branch, tx);
  if (blocker !== null) return { tone: 'none', words: `${branch.kind === 'tcc' ? 'cancelled' : 'undone'} after ${blocker}` };
  const { tone, word } = (call === branch.forward ? stepSign(branch, tx) : null) ?? outcomeSigns[call.outcome];
  return { tone, words: word };
}
