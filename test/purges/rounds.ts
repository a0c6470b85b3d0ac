/** Takes the rounds of cleanup away from their timers, so that a history decides when they run, and can leave out their deletions. */
import { CleanupTask } from '@assent/runtime/tasks';
import { Retention } from '../../apps/coordinator/src/admin/retention/retention.js';
import { SqlRecords } from '../../libs/participant/src/core/sql/sql-records.js';
import { InboxRows } from '../../libs/participant/src/features/consumers/inbox.js';
import { EventLinks } from '../../libs/participant/src/features/outbox/event-links.js';
import { MessageRows } from '../../libs/participant/src/features/outbox/message-rows.js';
import { SqlLockStore } from '../../libs/store/src/lock-store.js';

export type Deletions = 'real' | 'omitted';

/** `jest.restoreAllMocks` gives the rounds back. */
export class Rounds {
  private readonly tasks: CleanupTask[] = [];

  constructor(deletions: Deletions) {
    const { tasks } = this;
    jest.spyOn(CleanupTask.prototype, 'start').mockImplementation(function (this: CleanupTask) {
      tasks.push(this);
    });
    if (deletions === 'omitted') omitDeletions();
  }

  /** Forgets the tasks of the processes that have stopped. */
  clear(): void {
    this.tasks.length = 0;
  }

  /** Leaves out the tasks that `start` starts. The coordinator's round has a route, which can also confirm the jumps of the clock. */
  async except<Started>(start: () => Promise<Started>): Promise<Started> {
    const { length } = this.tasks;
    const started = await start();
    this.tasks.length = length;
    return started;
  }

  /** Runs the round of each task of the services, which are those for the barrier, the outbox and the consumers. */
  async runInServices(): Promise<void> {
    for (const task of this.tasks) await (Reflect.get(task, 'parts') as ConstructorParameters<typeof CleanupTask>[0]).round('whole');
  }
}

/** The rest of each round stays, such as flagging an undecided transaction. The judge checks that no row disappears. */
function omitDeletions(): void {
  jest.spyOn(Retention.prototype as unknown as { purgeRows(): Promise<void> }, 'purgeRows').mockResolvedValue();
  jest.spyOn(SqlLockStore.prototype, 'forgetFinished').mockResolvedValue(false);
  jest.spyOn(SqlRecords.prototype, 'purgeBatch').mockResolvedValue({ branches: 0, more: false });
  jest.spyOn(MessageRows.prototype, 'purge').mockResolvedValue(0);
  jest.spyOn(EventLinks.prototype, 'purge').mockResolvedValue();
  jest.spyOn(InboxRows.prototype, 'purge').mockResolvedValue(0);
}
