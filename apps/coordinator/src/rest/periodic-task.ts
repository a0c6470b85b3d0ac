/** Periodic background tasks. Only the first of consecutive failures is logged, and long-running work does not delay the shutdown. */

import { StoreUnavailableError } from '@assent/engine';
import { PeriodicTask as Task, type TaskParts } from '@assent/runtime/tasks';
import { isDatabaseUnavailable } from '@assent/store';
import type { OnApplicationBootstrap, OnModuleDestroy } from '@nestjs/common';
import { ApiError } from './errors.js';
import type { Log } from './handles.js';

interface PeriodicTaskParts extends Pick<TaskParts, 'round' | 'everyMs' | 'firstAfterMs'> {
  readonly log: Pick<Log, 'error'>;
  /** Log message for a failed round. */
  readonly failureMessage: string;
}

export class PeriodicTask extends Task {
  constructor({ log, failureMessage, ...task }: PeriodicTaskParts) {
    super({ ...task, ...loggingFailures(log, failureMessage) });
  }

  /** Waits for `work` within a round, but rejects at once when the task stops: work that may take long must not delay the shutdown. */
  untilStopped<Result>(work: () => Promise<Result>): Promise<Result> {
    const { signal } = this.stopping;
    return new Promise((resolve, reject) => {
      const abandon = () => reject(new ApiError('draining', 'This node is stopping.'));
      if (signal.aborted) return abandon();
      signal.addEventListener('abort', abandon);
      void work()
        .then(resolve, reject)
        .finally(() => signal.removeEventListener('abort', abandon));
    });
  }
}

/** A provider that repeats `round` from the start of the application until its shutdown. */
export abstract class PeriodicService implements OnApplicationBootstrap, OnModuleDestroy {
  protected readonly task: PeriodicTask;

  constructor(parts: Omit<PeriodicTaskParts, 'round'>) {
    this.task = new PeriodicTask({ ...parts, round: () => this.round() });
  }

  onApplicationBootstrap(): void {
    this.task.start();
  }

  onModuleDestroy(): Promise<void> {
    return this.task.stop();
  }

  protected abstract round(): Promise<unknown>;
}

export function loggingFailures(log: Pick<Log, 'error'>, message: string): Pick<TaskParts, 'isExpected' | 'onFailure'> {
  return { isExpected, onFailure: (err, inARow) => void (inARow === 1 && log.error({ err }, message)) };
}

/** True for errors that need no log entry here: an `ApiError` such as `not_ready` during boot, or a database outage, logged elsewhere. */
function isExpected(error: unknown): boolean {
  return error instanceof ApiError || error instanceof StoreUnavailableError || isDatabaseUnavailable(error);
}
