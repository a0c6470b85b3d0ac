/** The lock of a transaction, with links to its holder and its waiters. */
import { Link } from 'wouter';
import type { Transaction } from '../../data/types.js';
import { Panel } from '../../parts/panels.js';
import { duration, IsolatedText } from '../../parts/text.js';

const STATES = { waiting: 'Waiting for', held: 'Holding', released: 'Released', missed: 'Did not get' };

export function LockPanel({ tx: { gid, lock } }: { readonly tx: Transaction }) {
  if (lock === undefined) return null;
  const { name, state, waitedMs, holder, waiting = 0, waiters = [] } = lock;
  const linkTo = (other: string) =>
    other === gid ? 'this transaction' : <Link href={`/transactions/${encodeURIComponent(other)}`}>{other}</Link>;
  return (
    <Panel title="Lock" more={waiting > 0 ? `${waiting} waiting` : undefined}>
      <div className="note">
        <p>
          {STATES[state]} <IsolatedText>{name}</IsolatedText>
          {state === 'waiting' && holder && <>, held by {linkTo(holder)}</>}
          {waitedMs !== undefined && ` (waited ${duration(waitedMs)})`}
        </p>
        {waiters.map((waiter, index) => (
          <div key={waiter}>
            {index + 1}. {linkTo(waiter)}
          </div>
        ))}
      </div>
    </Panel>
  );
}
