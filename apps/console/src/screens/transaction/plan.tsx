/** The plan of a transaction: the branches from left to right, each with its commit or rollback operation below. */
import { type ReactNode, useState } from 'react';
import type { Branch, Call, Transaction } from '../../data/types.js';
import { branchName, localTransactionOf } from '../../parts/branch-name.js';
import { Icon } from '../../parts/icon.js';
import { IsolatedText } from '../../parts/text.js';
import { outcomeSigns, type Sign } from '../../parts/tones.js';
import { useChildSign } from './family.js';
import { RejectionDetails } from './rejection-details.js';
import { blockerOf, isChain, undoOrder } from './undo-order.js';
import { endpointName } from './urls.js';

/** The number of steps that are shown before the user expands the list. */
const FIRST = 24;

export function Plan({ tx }: { readonly tx: Transaction }) {
  const [isWhole, showWhole] = useState(false);
  const { branches } = tx;
  const isOneByOne = isChain(tx);
  const undone = undoOrder(tx);
  const shown = isWhole ? branches : branches.slice(0, FIRST);
  return (
    <>
      <ol className="plan" data-chain={isOneByOne || undefined}>
        {shown.map((branch, index) => (
          <li key={branch.id}>
            {branch.forward !== null && (
              <Forward branch={branch} forward={branch.forward} tx={tx} place={index + 1} isOneByOne={isOneByOne} />
            )}
            {branch.end !== null && <End branch={branch} end={branch.end} tx={tx} place={undone.get(branch.id)} />}
          </li>
        ))}
      </ol>
      {shown.length < branches.length && (
        <footer className="more">
          <button type="button" className="button" onClick={() => showWhole(true)}>
            Show all {branches.length} steps
          </button>
        </footer>
      )}
    </>
  );
}

interface ForwardProps {
  readonly branch: Branch;
  readonly forward: Call;
  readonly tx: Transaction;
  readonly place: number;
  readonly isOneByOne: boolean;
}

function Forward({ branch, forward, tx, place, isOneByOne }: ForwardProps) {
  const isParked = tx.decision === null && branch.attention === 'parked';
  const order = isOneByOne || branch.after.length === 0 ? '' : `, after ${branch.after.join(', ')}`;
  const local = localTransactionOf(tx, branch.id);
  const op = local === undefined ? forward.op : 'commit';
  const label = `${tx.pattern === 'saga' ? `do ${place}` : op}${order}${branch.pivot ? ', pivot' : ''}`;
  return (
    <Step name={nameOf(tx, branch, forward)} label={label} sign={signOf(forward, isParked)} outcome={forward.outcome}>
      <RejectionDetails call={forward} />
    </Step>
  );
}

export function End(props: { readonly branch: Branch; readonly end: Call; readonly tx: Transaction; readonly place: number | undefined }) {
  const { branch, end, tx, place } = props;
  const childSign = useChildSign(branch.id);
  const sign = (end.outcome === 'pending' || end.outcome === 'in_flight' ? childSign : null) ?? endSign(branch, end, tx);
  // A saga's rollbacks are labelled with their position in the rollback order. Other operations show only their name, such as `confirm`.
  const isCancel = branch.kind === 'tcc' && end.op === 'cancel';
  const isUndo = isCancel || end.op === 'compensate' || end.op === 'undo';
  const label = isUndo ? `${isCancel ? 'cancel' : 'undo'} ${place ?? ''}` : end.op;
  return (
    <Step name={nameOf(tx, branch, end)} label={label} sign={sign} outcome={end.outcome} isBack={isUndo}>
      <RejectionDetails call={end} />
    </Step>
  );
}

/** The same for a call and its rollback. A saga as code names its steps by their ids, as its function does. */
function nameOf(tx: Transaction, branch: Branch, { op }: Call): string {
  const { id, contract } = branch;
  const name = branchName(tx, id);
  if (contract === undefined || tx.code !== undefined) return `${name} ${endpointName(branch, op) ?? ''}`.trimEnd();
  if (name !== id || id.startsWith(contract)) return name;
  return tx.branches.some((other) => other.id !== id && other.contract === contract) ? `${contract} (${id})` : contract;
}

interface StepProps {
  readonly name: string;
  readonly label: string;
  readonly sign: Sign;
  readonly outcome: Call['outcome'] | undefined;
  readonly children?: ReactNode;
  /** True to draw the step pointing backwards, as for a rollback. */
  readonly isBack?: boolean;
}

export function Step({ name, label, sign: { tone, shape, word }, outcome, children, isBack = false }: StepProps) {
  return (
    <div className={isBack ? 'step back' : 'step'} data-tone={tone} data-outcome={outcome}>
      <small>{label}</small>
      <b>
        <IsolatedText>{name}</IsolatedText>
      </b>
      <span>
        <Icon shape={shape} />
        {word}
      </span>
      {children}
    </div>
  );
}

/** Returns the status indicator for the saga function itself. */
export function functionSign(call: Call, { decision, waitsFor = [] }: Transaction): Sign {
  const isAborted = decision?.kind === 'abort';
  if (call.outcome === 'succeeded') return { ...outcomeSigns.succeeded, word: 'has returned' };
  if (call.outcome !== 'none') return signOf(call, call.outcome === 'unknown' && !isAborted);
  if (isAborted) return outcomeSigns.skipped;
  const isSignal = waitsFor.some(({ kind }) => kind === 'signal');
  return {
    tone: 'run',
    shape: 'wait',
    word: isSignal ? 'waits for a signal' : call.nextAt === undefined ? 'waits for its steps' : 'asleep',
  };
}

const PARKED: Sign = { tone: 'bad', shape: 'bad', word: 'parked' };

export function signOf(call: Call, isParked: boolean): Sign {
  return isParked ? PARKED : outcomeSigns[call.outcome];
}

function endSign(branch: Branch, end: Call, tx: Transaction): Sign {
  const blocker = blockerOf(branch, tx);
  if (blocker !== null) return { tone: 'none', shape: 'wait', word: `after ${blocker}` };
  if (tx.decision?.kind === 'abort' && !branch.undone && branch.forward?.outcome === 'rejected' && end.outcome === 'succeeded')
    return { ...outcomeSigns.succeeded, word: 'nothing to undo' };
  return signOf(end, branch.attention === 'parked');
}
