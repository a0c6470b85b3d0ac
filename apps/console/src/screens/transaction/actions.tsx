/** The panel with the operator actions on a transaction. Their texts, and why some are not possible now, come from the coordinator. */
import { Link } from 'wouter';
import { useLive } from '../../data/live.js';
import type { ActionChoice, Alert, Approval, Page, Transaction } from '../../data/types.js';
import { ActionList } from '../../parts/action-list.js';
import { AlertOwner } from '../../parts/alert-owner.js';
import { Icon } from '../../parts/icon.js';
import { Panel } from '../../parts/panels.js';
import { IsolatedText } from '../../parts/text.js';
import { changeOf } from './change.js';
import { offered } from './offered.js';

interface ActionsProps {
  readonly tx: Transaction;
  readonly choices: readonly ActionChoice[];
  /** The coordinator's time when it sent the timeline, or `undefined` until the timeline has loaded. */
  readonly asOf: string | undefined;
}

export function Actions({ tx, choices: listed, asOf = tx.createdAt }: ActionsProps) {
  const choices = listed.filter(({ name }) => name !== 'rerun' || tx.pattern === 'saga').map((choice) => offered(choice, tx));
  return (
    <Panel title="Actions">
      <Alerts tx={tx} asOf={asOf} />
      <Requests gid={tx.gid} />
      {!choices.some(({ legal }) => legal) && <p className="hint">No action is possible now.</p>}
      <ActionList choices={choices} changeOf={(choice) => changeOf(tx, choice)} />
    </Panel>
  );
}

/** The unresolved alerts about this transaction. Users can acknowledge them. */
function Alerts({ tx: { gid, key, name }, asOf }: { readonly tx: Transaction; readonly asOf: string }) {
  const open = useLive<Page<Alert>>(`v1/alerts?state=open&gid=${gid}`, 10_000).data?.items ?? [];
  const acknowledged = useLive<Page<Alert>>(`v1/alerts?state=acknowledged&gid=${gid}`, 10_000).data?.items ?? [];
  return [...open, ...acknowledged].map((alert) => <AlertOwner key={alert.id} alert={alert} title={key ?? name} asOf={asOf} />);
}

/** Pending approval requests for actions on this transaction. */
function Requests({ gid }: { readonly gid: string }) {
  const pending = useLive<Page<Approval>>(`v1/approvals?state=pending&gid=${gid}`, 10_000).data?.items ?? [];
  return pending.map(({ id, requestedBy, action, reason }) => (
    <Link key={id} className="choice" data-tone="run" href={`/activity?approval=${id}`}>
      <Icon shape="person" />
      <span>
        <b>
          <IsolatedText>{requestedBy}</IsolatedText> requests approval: {action}
        </b>
        <small>
          <IsolatedText>{reason}</IsolatedText>
        </small>
      </span>
      <Icon shape="next" />
    </Link>
  ));
}
