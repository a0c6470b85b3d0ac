/**
 * Tracks `checkout` transactions (pay-now orders) through the coordinator's events, so that the shop can show their progress. It also
 * stores an order's outcome if the customer's request is no longer waiting for it.
 */
import type { ParkedBranch, TransactionEvent } from '@assent/protocol';
import { executeSql, ServiceProblem } from '@assent/service';
import { Controller, Get, Injectable, Param } from '@nestjs/common';
import { OnOutcome, type OutcomeContext } from 'assent/participant';
import { DataSource } from 'typeorm';
import { outcomeOf } from './orders/order.js';
import { Orders } from './orders/orders.js';

/** The state of an order's transaction according to the newest event. */
interface Progress {
  readonly gid: string;
  /** The version of the transaction's state. Later events have higher versions. */
  readonly version: number;
  readonly status: TransactionEvent['status'];
  /** Branches that wait for an operator. */
  readonly parked: readonly ParkedBranch[];
  /** The time of the event, in milliseconds since the epoch. */
  readonly eventAtMs: number;
}

type Row = Omit<Progress, 'parked' | 'eventAtMs'> & { readonly parked: string; readonly eventAtMs: number | string };

@Injectable()
export class OrderProgress {
  constructor(
    private readonly dataSource: DataSource,
    private readonly orders: Orders,
  ) {}

  /** `takes: 'newest'`: an event that arrives after a later one of the same transaction is skipped. */
  @OnOutcome('checkout', { consumer: 'order-progress', takes: 'newest' })
  async follow(event: TransactionEvent, { manager }: OutcomeContext): Promise<void> {
    const { gid, version, status, parked, atMs } = event;
    const values = [version, status, JSON.stringify(parked), Math.round(atMs)];
    if ((await executeSql(manager, update, [...values, gid])) === 0) await manager.query(insert, [...values, gid]);
    const outcome = outcomeOf(event);
    if (outcome !== null) await this.orders.setOutcomeByGid(manager, gid, outcome);
  }

  /** Returns the progress of a transaction, or `null` before its first event. */
  async of(gid: string): Promise<Progress | null> {
    const [row] = await this.dataSource.query<Row[]>(find, [gid]);
    if (row === undefined) return null;
    return { ...row, parked: JSON.parse(row.parked) as ParkedBranch[], eventAtMs: Number(row.eventAtMs) };
  }
}

const update = 'UPDATE order_progress SET version = ?, status = ?, parked = ?, told_at = ? WHERE gid = ?';
const insert = 'INSERT INTO order_progress (version, status, parked, told_at, gid) VALUES (?, ?, ?, ?, ?)';
const find = 'SELECT gid, version, status, parked, told_at AS eventAtMs FROM order_progress WHERE gid = ?';

interface ProgressView extends Omit<Progress, 'eventAtMs'> {
  /** Time of the newest event. */
  readonly toldAt: string;
}

/** Shows the state of an order's transaction. Pay-later orders always get a 404. */
@Controller('orders')
export class ProgressController {
  constructor(
    private readonly orders: Orders,
    private readonly progress: OrderProgress,
  ) {}

  @Get(':id/progress')
  async show(@Param('id') id: string): Promise<ProgressView> {
    const order = await this.orders.require(id);
    const progress = await this.progress.of(order.gid);
    if (progress === null) throw new ServiceProblem(404, 'nothing_told', `No event of order "${id}" has been received yet.`);
    const { eventAtMs, ...progressView } = progress;
    return { ...progressView, toldAt: new Date(eventAtMs).toISOString() };
  }
}
