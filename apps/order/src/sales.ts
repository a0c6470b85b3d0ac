/**
 * Counts the units sold per SKU from the inventory's events, and serves the counts over HTTP. Reconciliation compares them with the
 * inventory's own counts, which reveals lost events.
 */
import { ServiceProblem } from '@assent/service';
import { Controller, Get, Injectable } from '@nestjs/common';
import { OnMessage, type OutcomeContext, type ServiceEvent, SharedTotal, type TotalContext, type TotalOfName } from 'assent/participant';
import { Column, DataSource, Entity, PrimaryColumn } from 'typeorm';
import { StockMoved } from '../../inventory/src/contracts/index.js';
import { OrderOptions } from './configuration.js';

/** The number of units of one SKU that one stock movement sold, according to the inventory's event. It is negative for returned units. */
@Entity('sale')
export class Sale {
  /** `gid`, `branch` and `op` identify the change at the inventory service. */
  @PrimaryColumn({ type: 'varchar', length: 64 })
  gid: string;

  @PrimaryColumn({ type: 'varchar', length: 64 })
  branch: string;

  @PrimaryColumn({ type: 'varchar', length: 16 })
  op: string;

  @PrimaryColumn({ type: 'varchar', length: 64 })
  sku: string;

  @Column({ type: 'integer' })
  sold: number;

  /** When the global transaction started, in milliseconds since the epoch. Reconciliation uses it to select the sales to compare. */
  @Column({ name: 'begun_at', type: 'integer' })
  begunAtMs: number;
}

/** The units sold of one SKU. Returns and compensated sales count as negative. */
export type SoldUnits = Pick<Sale, 'sku' | 'sold'>;

@Injectable()
export class Sales {
  constructor(private readonly dataSource: DataSource) {}

  /** Records a sale. The primary key prevents double counting, even if all events are redelivered to a consumer with a new name. */
  @OnMessage('stock.moved', { consumer: 'order-sales' })
  async record({ payload }: ServiceEvent, { manager }: OutcomeContext): Promise<void> {
    const { gid, branch, op, begunAtMs, lines } = StockMoved.parse(payload);
    const sales: Sale[] = lines.filter(({ sold }) => sold !== 0).map(({ sku, sold }) => ({ gid, branch, op, sku, sold, begunAtMs }));
    if (sales.length > 0) await manager.createQueryBuilder().insert().into(Sale).values(sales).orIgnore().execute();
  }

  /** The sum of all recorded sales of each SKU. */
  async total(): Promise<SoldUnits[]> {
    const rows = await this.dataSource.query<{ sku: string; sold: number | string }[]>(sumSales);
    return rows.map(({ sku, sold }) => ({ sku, sold: Number(sold) }));
  }
}

/** Reads only the index `sale_sku`. */
const sumSales = 'SELECT sku, SUM(sold) AS sold FROM sale GROUP BY sku ORDER BY sku';

/** Reports the units sold for reconciliation, which compares them with the inventory's count. They differ if an event was lost. */
@Injectable()
export class UnitsSold {
  /** Sums the units sold. `counted` is an SQL condition that selects the rows of the transactions being reconciled. */
  @SharedTotal('units-sold')
  total({ manager, counted }: TotalContext): Promise<TotalOfName[]> {
    return manager.query(`SELECT sku AS name, SUM(sold) AS total FROM sale WHERE ${counted} GROUP BY sku HAVING SUM(sold) <> 0`);
  }
}

/** The HTTP API that shows how many units of each SKU were sold. */
@Controller('sales')
export class SalesController {
  constructor(
    private readonly sales: Sales,
    private readonly options: OrderOptions,
  ) {}

  /** Lists the units sold per SKU, net of returns. */
  @Get()
  list(): Promise<SoldUnits[]> {
    if (this.options.nats === undefined)
      throw new ServiceProblem(503, 'events_not_configured', 'Sales are counted from events. Set ASSENT_NATS_URL for all services.');
    return this.sales.total();
  }
}
