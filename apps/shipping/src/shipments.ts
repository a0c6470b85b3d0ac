/**
 * The warehouse's parcels: their tables, the branches that add and withdraw goods, and the warehouse's HTTP API. Goods cannot be both
 * withdrawn and shipped, because both operations update the same row with a condition on `status`.
 */
import { executeSql, isSqlite, LockedRows, readInput, ServiceProblem } from '@assent/service';
import { Controller, Get, HttpCode, Injectable, Param, Post, Query, UseGuards } from '@nestjs/common';
import { AssentClient } from 'assent/client';
import {
  Action,
  BarrierBusy,
  type BranchContext,
  BusinessRejection,
  type Difference,
  Invariant,
  type InvariantContext,
  LocalTransactions,
  OperatorGuard,
  Outbox,
  SagaStep,
} from 'assent/participant';
import { Column, DataSource, Entity, type EntityManager, In, MoreThan, PrimaryColumn } from 'typeorm';
import { z } from 'zod';
import { type OrderContracts, orderId } from '../../order/src/contracts/index.js';
import { PrepareShipment, WithdrawGoods } from './contracts/index.js';

/**
 * The statuses of a parcel. `expected` means that goods were returned before `shipping.prepare` was called, and `withdrawn` that all goods
 * were returned. `handed_over` is final.
 */
const shipmentStatuses = ['expected', 'ready', 'withdrawn', 'handed_over'] as const;

type ShipmentStatus = (typeof shipmentStatuses)[number];

/** The parcel of an order. */
@Entity('shipment')
export class Shipment {
  @PrimaryColumn({ name: 'order_id', type: 'varchar', length: 64 })
  order: string;

  @Column({ type: 'varchar', length: 16 })
  status: ShipmentStatus;

  /** Milliseconds since the epoch. */
  @Column({ name: 'handed_over_at', type: 'integer', nullable: true })
  handedOverAtMs: number | null;
}

/** One SKU of a parcel. `shipping.prepare` and `shipping.withdraw` add to different columns, so either call may arrive first. */
@Entity('shipment_line')
export class ShipmentLine {
  @PrimaryColumn({ name: 'order_id', type: 'varchar', length: 64 })
  order: string;

  @PrimaryColumn({ type: 'varchar', length: 64 })
  sku: string;

  /** The units ordered, which `shipping.prepare` adds. */
  @Column({ type: 'integer' })
  ordered: number;

  /** The units returned before shipping, which `shipping.withdraw` adds. */
  @Column({ type: 'integer' })
  withdrawn: number;
}

type Lines = PrepareShipment['lines'];

/** A shipment with the goods that are left in the parcel. */
interface Parcel extends Shipment {
  readonly lines: Lines;
}

/** Reads and updates parcels. `prepare` and `withdraw` run in the local transaction of the calling branch. */
@Injectable()
export class Shipments {
  constructor(
    private readonly dataSource: DataSource,
    private readonly outbox: Outbox,
    private readonly assent: AssentClient<OrderContracts>,
    private readonly locked: LockedRows,
  ) {}

  /** Adds the goods of a confirmed order to its parcel. */
  async prepare(manager: EntityManager, order: string, lines: Lines): Promise<void> {
    const rows = lines.map(({ sku, quantity }) => [order, sku, quantity, 0]);
    await this.add(manager, order, rows);
  }

  /** Takes returned goods out of the parcel. Throws `BusinessRejection` `HANDED_OVER` if it has left the warehouse. */
  async withdraw(manager: EntityManager, order: string, lines: Lines): Promise<void> {
    const rows = lines.map(({ sku, quantity }) => [order, sku, 0, quantity]);
    if (!(await this.add(manager, order, rows)))
      throw new BusinessRejection('HANDED_OVER', `the parcel of order ${order} has left the warehouse`);
  }

  /**
   * Marks a ready parcel as handed over, and starts the message that notifies the order service. It is idempotent, and returns `null` for
   * an unknown order.
   */
  handOver(order: string): Promise<Parcel | null> {
    return LocalTransactions.of(this.dataSource).run(
      async (manager) => {
        const isHandedOver = (await executeSql(manager, setHandedOver, [Date.now(), order])) === 1;
        if (isHandedOver) {
          const message = this.assent.message('handed-over', { key: order, policy: 'standard' }).deliver('order.shipped', { order });
          await this.outbox.begin(manager, message);
        }
        const shipment = await manager.findOneBy(Shipment, { order });
        return shipment === null ? null : ((await parcelsOf(manager, [shipment]))[0] ?? null);
      },
      { retry: true },
    );
  }

  /** Lists parcels by order id. `after` is the last order of the previous page. */
  async list(status: ShipmentStatus, after: string | undefined, limit: number): Promise<Parcel[]> {
    const { manager } = this.dataSource;
    const where = { status, ...(after !== undefined && { order: MoreThan(after) }) };
    return parcelsOf(manager, await manager.find(Shipment, { where, order: { order: 'ASC' }, take: limit }));
  }

  /**
   * Adds quantities to a parcel's lines and updates its status. Each of `rows` holds the order, SKU, ordered units and withdrawn units.
   * Returns false if the parcel has left the warehouse. If another session is known to have locked the parcel, throws `BarrierBusy`
   * immediately, so that the coordinator retries later and the call does not hold a connection while it waits.
   */
  private async add(manager: EntityManager, order: string, rows: (string | number)[][]): Promise<boolean> {
    if (this.locked.firstLocked([order]) !== undefined) throw new BarrierBusy(`another session holds the parcel of order ${order}`);
    const upsert = manager.queryRunner !== undefined && isSqlite(manager.queryRunner) ? sqlite : mysql;
    const insert = `INSERT INTO shipment (order_id, status) VALUES (?, 'expected') ${upsert.shipment}`;
    await this.locked.watch(order, executeSql(manager, insert, [order]));
    const values = rows.map(() => '(?, ?, ?, ?)').join(', ');
    await executeSql(manager, `INSERT INTO shipment_line (order_id, sku, ordered, withdrawn) VALUES ${values} ${upsert.line}`, rows.flat());
    return (await executeSql(manager, setStatus, [order])) === 1;
  }
}

/** The upsert clauses. On MySQL they take an exclusive lock immediately, so that two calls cannot deadlock. */
const mysql = {
  shipment: 'ON DUPLICATE KEY UPDATE status = status',
  line: 'ON DUPLICATE KEY UPDATE ordered = ordered + VALUES(ordered), withdrawn = withdrawn + VALUES(withdrawn)',
};
const sqlite = {
  shipment: 'ON CONFLICT (order_id) DO NOTHING',
  line: 'ON CONFLICT (order_id, sku) DO UPDATE SET ordered = ordered + excluded.ordered, withdrawn = withdrawn + excluded.withdrawn',
};

/** Derives a parcel's status from its lines. It is `expected` if `withdraw` was called before `prepare`. */
const setStatus = `UPDATE shipment SET status = CASE
    WHEN EXISTS (SELECT 1 FROM shipment_line l WHERE l.order_id = shipment.order_id AND l.ordered > l.withdrawn) THEN 'ready'
    WHEN EXISTS (SELECT 1 FROM shipment_line l WHERE l.order_id = shipment.order_id AND l.ordered > 0) THEN 'withdrawn'
    ELSE 'expected' END
  WHERE order_id = ? AND status <> 'handed_over'`;

const setHandedOver = `UPDATE shipment SET status = 'handed_over', handed_over_at = ? WHERE order_id = ? AND status = 'ready'`;

async function parcelsOf(manager: EntityManager, shipments: readonly Shipment[]): Promise<Parcel[]> {
  const lines = await manager.find(ShipmentLine, { where: { order: In(shipments.map(({ order }) => order)) }, order: { sku: 'ASC' } });
  const left = (of: string) =>
    lines
      .filter(({ order, ordered, withdrawn }) => order === of && ordered > withdrawn)
      .map(({ sku, ordered, withdrawn }) => ({ sku, quantity: ordered - withdrawn }));
  return shipments.map((shipment) => ({ ...shipment, lines: left(shipment.order) }));
}

/** The contract `shipping.prepare`, called by a message of the order service: the warehouse can pack the goods of a confirmed order. */
@SagaStep('shipping.prepare', { payload: PrepareShipment, compensate: 'none' })
export class PrepareShipmentStep {
  constructor(private readonly shipments: Shipments) {}

  @Action()
  prepare({ order, lines }: PrepareShipment, { manager }: BranchContext): Promise<void> {
    return this.shipments.prepare(manager, order, lines);
  }
}

/** The contract `shipping.withdraw`, the pivot of a return before shipping: takes the goods out of the parcel if it is still here. */
@SagaStep('shipping.withdraw', { payload: WithdrawGoods, pivot: true })
export class WithdrawGoodsStep {
  constructor(private readonly shipments: Shipments) {}

  @Action()
  withdraw({ order, lines }: WithdrawGoods, { manager }: BranchContext): Promise<void> {
    return this.shipments.withdraw(manager, order, lines);
  }
}

/** The maximum number of differences to report. */
const MAX_ROWS = 100;

/**
 * Finds orders with more units withdrawn than ordered. It skips `expected` parcels, whose `ordered` is still 0 because the return arrived
 * before the order.
 */
const selectExcess = `SELECT l.order_id AS name, SUM(l.withdrawn - l.ordered) AS difference
  FROM shipment_line l JOIN shipment s ON s.order_id = l.order_id
  WHERE l.withdrawn > l.ordered AND s.status <> 'expected' GROUP BY l.order_id ORDER BY l.order_id LIMIT ${MAX_ROWS}`;

/** An invariant that the coordinator checks during reconciliation. */
@Injectable()
export class ShippingInvariants {
  @Invariant('no order has more goods withdrawn than ordered')
  excess({ manager }: InvariantContext): Promise<Difference[]> {
    return manager.query(selectExcess);
  }
}

/** A shipment in a response, with the goods to pack. */
export interface ShipmentView extends Omit<Parcel, 'handedOverAtMs'> {
  readonly handedOverAt: string | null;
}

const Page = z.object({
  status: z.enum(shipmentStatuses).default('ready'),
  /** The last order of the previous page. */
  after: orderId.optional(),
  limit: z.coerce.number().int().min(1).max(500).default(50),
});

/** Lists parcels, and records that one was handed over to the carrier. */
@Controller('shipments')
@UseGuards(OperatorGuard)
export class ShipmentController {
  constructor(private readonly shipments: Shipments) {}

  @Get()
  async list(@Query() query: unknown): Promise<ShipmentView[]> {
    const { status, after, limit } = readInput(Page, query);
    return (await this.shipments.list(status, after, limit)).map(toView);
  }

  /** Records a hand-over, idempotently. 409 `not_ready`: the order has not arrived yet. 409 `withdrawn`: nothing is left to pack. */
  @Post(':order/hand-over')
  @HttpCode(200)
  async handOver(@Param('order') param: string): Promise<ShipmentView> {
    const order = readInput(orderId, param);
    const parcel = await this.shipments.handOver(order);
    if (parcel?.status === 'handed_over') return toView(parcel);
    if (parcel?.status === 'withdrawn')
      throw new ServiceProblem(409, 'withdrawn', `All goods of order "${order}" were returned. Put them back on the shelf.`);
    throw new ServiceProblem(409, 'not_ready', `Order "${order}" has no parcel yet. GET /shipments lists those that are ready.`);
  }
}

function toView({ order, status, lines, handedOverAtMs }: Parcel): ShipmentView {
  return { order, status, lines, handedOverAt: handedOverAtMs === null ? null : new Date(handedOverAtMs).toISOString() };
}
