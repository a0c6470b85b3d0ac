/** The reservations that a saga holds: the successful tries, its own or its children's, whose confirm or cancel has not ended. */
import type { Branch, Transaction } from '../../data/types.js';
import { Panel } from '../../parts/panels.js';
import { isReservation } from './code.js';
import { hasUnfinishedEnd } from './undo-order.js';

function isHeld(branch: Branch): boolean {
  const { forward, end } = branch;
  const hasReserved = forward?.outcome === 'succeeded' || forward?.outcome === 'by_hand';
  return isReservation(branch) && hasReserved && (end === null || hasUnfinishedEnd(branch));
}

export function Reservations({ tx }: { readonly tx: Transaction }) {
  const held = tx.branches.filter(isHeld);
  if (held.length === 0) return null;
  return (
    <Panel title="Reservations">
      <div className="note">
        {held.map(({ id, kind, contract = id, end }) => (
          <div key={id}>
            {kind === 'child' && 'In the child saga '}
            <b>{id}</b>
            {contract !== id && ` (${contract})`}: held until{' '}
            {end === null ? 'the saga commits or aborts' : `its ${end.op === 'confirm' ? 'confirm' : 'cancel'} succeeds`}
          </div>
        ))}
      </div>
    </Panel>
  );
}
