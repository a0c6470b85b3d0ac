/** Completes the orders whose request ended before their outcome was stored. */
import { PeriodicTask } from '@assent/runtime/tasks';
import { type BeforeApplicationShutdown, Injectable, Logger, type OnApplicationBootstrap } from '@nestjs/common';
import { OrderOptions } from '../configuration.js';
import { OrderService } from './order.service.js';
import { Orders } from './orders.js';

/** The maximum number of concurrent requests to the coordinator, which limits the load after an outage. */
const concurrency = 8;

/**
 * Periodically fetches the outcomes that were not stored because of a crash, an outage or a timeout. The first round checks all undecided
 * orders, and later rounds check those that were not checked recently.
 */
@Injectable()
export class OutcomeReader implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private readonly logger = new Logger(OutcomeReader.name);
  private readonly task: PeriodicTask;
  private hasReadAll = false;

  constructor(
    private readonly orders: Orders,
    private readonly orderService: OrderService,
    private readonly options: OrderOptions,
  ) {
    const onFailure = (error: unknown) => this.warn(error);
    this.task = new PeriodicTask({ round: () => this.readAll(), everyMs: options.readOutcomesMs, firstAfterMs: 0, onFailure });
  }

  onApplicationBootstrap(): void {
    this.task.start();
  }

  beforeApplicationShutdown(): Promise<void> {
    return this.task.stop();
  }

  private warn(error: unknown): void {
    this.logger.warn(`Outcomes of orders cannot be read: ${error instanceof Error ? error.message : String(error)}`);
  }

  /**
   * Checks undecided orders in batches. `readOutcome` marks each as checked, so the next batch contains different ones. An error for one
   * order does not stop the rest.
   */
  private async readAll(): Promise<void> {
    const { outcomesPerQuery: batchSize = 200, readOutcomesMs } = this.options;
    const sinceMs = Date.now() - (this.hasReadAll ? readOutcomesMs : 0);
    for (;;) {
      const undecided = await this.orders.withoutOutcome(sinceMs, batchSize);
      const mayBeMore = undecided.length === batchSize;
      const failures: unknown[] = [];
      let read = 0;
      const worker = async () => {
        for (let order = undecided.shift(); order !== undefined && !this.task.isStopping; order = undecided.shift()) {
          await this.orderService.readOutcome(order).then(
            () => (read += 1),
            (error: unknown) => failures.push(error),
          );
        }
      };
      await Promise.all(Array.from({ length: concurrency }, worker));
      if (failures.length > 0) this.warn(failures[0]);
      if (!mayBeMore || read === 0 || this.task.isStopping) break;
    }
    this.hasReadAll = true;
  }
}
