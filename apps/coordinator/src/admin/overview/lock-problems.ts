/** The problems of `GET /v1/now` for locks whose holder needs an operator while other transactions are waiting. */
import type { Definition } from '@assent/protocol';
import type { OpenedStore } from '@assent/store';
import type { Problem } from './situation.js';

const MAX_LOCKS = 5;

export async function readLockProblems({ store }: OpenedStore): Promise<readonly Problem[]> {
  const blocked = await store.locks.readBlocked(MAX_LOCKS);
  const holders = await store.readMany(blocked.map(({ holder }) => holder));
  return blocked.map(({ holder, sinceMs, waiting }) => {
    const row = holders.find(({ gid }) => gid === holder);
    const { lock } = JSON.parse(row?.definition ?? '{}') as Definition;
    return {
      kind: 'lock_blocked',
      severity: row?.paused ? 'warning' : 'critical',
      participant: null,
      sinceMs,
      count: waiting,
      title: `${waiting === 1 ? 'A transaction waits' : `${waiting} transactions wait`} for the lock "${lock?.name}"`,
      message: `Its holder ${holder} is ${row?.paused ? 'paused' : 'parked'}, and keeps the lock until it has finished.`,
      withoutAction: 'Each waiter is aborted at its deadline, if it has one.',
      firstDeadlineMs: null,
      query: `find=${holder}`,
    };
  });
}
