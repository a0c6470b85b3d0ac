/** What the page of a saga shows of its descendants: the state of the steps that lead to them, and a way to resolve what is parked there. */
import { createContext, useContext } from 'react';
import { useLive } from '../../data/live.js';
import { useReloadOn } from '../../data/reload.js';
import type { ActionChoice, ChildSaga, Timeline, Transaction } from '../../data/types.js';
import { ActionList } from '../../parts/action-list.js';
import { Panel } from '../../parts/panels.js';
import { attentionSigns, type Sign, waitSign } from '../../parts/tones.js';
import { changeOf } from './change.js';
import { offered } from './offered.js';

export const ShownTimeline = createContext<Timeline | null>(null);

/** The status indicator of a step whose child saga, or a descendant of it, needs attention. Otherwise `null`. */
export function useChildSign(step: string): Sign | null {
  const timeline = useContext(ShownTimeline);
  const row = timeline?.attention.find(({ branch, child }) => child !== undefined && branch === step);
  if (row !== undefined) return waitSign(row);
  const isRetrying = timeline?.summary.waits.some(
    ({ branch, child, kind }) => child !== undefined && branch === step && kind === 'retrying',
  );
  return isRetrying ? attentionSigns.retrying : null;
}

/** Offers the repairs for a parked descendant that its ancestors do not pass on. */
export function ParkedChild({ child: { gid, path } }: { readonly child: ChildSaga }) {
  const tx = useLive<Transaction>(`v1/transactions/${gid}`).data;
  useReloadOn(tx?.version, [`v1/transactions/${gid}/actions`]);
  const listed = useLive<{ readonly actions: readonly ActionChoice[] }>(`v1/transactions/${gid}/actions`, 10_000).data;
  const repairs = listed?.actions.filter(({ name }) => name === 'resolve' || name === 'lower-version');
  if (tx === undefined || repairs === undefined) return null;
  const subject = path.join('/');
  return (
    <Panel title={`Child saga ${subject}`}>
      <ActionList choices={repairs.map((choice) => offered(choice, tx))} changeOf={(choice) => ({ ...changeOf(tx, choice), subject })} />
    </Panel>
  );
}
