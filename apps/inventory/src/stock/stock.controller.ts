/** The HTTP API of the stock: lists it and adds new SKUs. */
import { executeSql, readInput } from '@assent/service';
import { Body, Controller, Get, Param, Put, Query, Res, UseGuards } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { LocalTransactions, OperatorGuard } from 'assent/participant';
import type { FastifyReply } from 'fastify';
import { MoreThan, Repository } from 'typeorm';
import { z } from 'zod';
import { skuText } from '../contracts/index.js';
import { hasMovements, lostSku, missingSku } from './rebuild.js';
import { noUnits, StockItem, type UnitsByPlace } from './stock.js';
import { StockLog } from './stock-log.js';

const NewItem = z.strictObject({ available: z.number().int().min(0).max(1_000_000_000) });

const Page = z.object({
  /** The last SKU of the previous page. */
  after: skuText.optional(),
  limit: z.coerce.number().int().min(1).max(1_000).default(100),
});

@Controller()
export class StockController {
  constructor(
    @InjectRepository(StockItem) private readonly items: Repository<StockItem>,
    private readonly transactions: LocalTransactions,
    private readonly log: StockLog,
  ) {}

  @Get('stock')
  list(@Query() query: unknown): Promise<StockItem[]> {
    const { after, limit } = readInput(Page, query);
    return this.items.find({ where: after === undefined ? {} : { sku: MoreThan(after) }, order: { sku: 'ASC' }, take: limit });
  }

  @Get('stock/:sku')
  async show(@Param('sku') param: string): Promise<StockItem> {
    const sku = readInput(skuText, param);
    const item = await this.items.findOneBy({ sku });
    if (item === null) throw await missingSku(this.items.manager, sku);
    return item;
  }

  /** Creates a SKU (201), or leaves an existing one unchanged (200), so it is idempotent. 409 means that the SKU's stock row was lost. */
  @Put('stock/:sku')
  @UseGuards(OperatorGuard)
  async stockUp(@Param('sku') param: string, @Body() body: unknown, @Res({ passthrough: true }) reply: FastifyReply): Promise<StockItem> {
    const sku = readInput(skuText, param);
    const { available } = readInput(NewItem, body);
    const isNew = !(await this.items.existsBy({ sku })) && (await this.create(sku, available));
    if (isNew) reply.status(201);
    return this.items.findOneByOrFail({ sku });
  }

  /** Returns the total of each stock column across all SKUs, for checking that no unit was lost. One statement reads all totals. */
  @Get('totals')
  async totals(): Promise<UnitsByPlace> {
    const places = Object.keys(noUnits) as (keyof UnitsByPlace)[];
    const columns = places.map((place) => `SUM(item.${place}) AS "${place}"`);
    const sums = await this.items.createQueryBuilder('item').select(columns).getRawOne<Record<string, unknown>>();
    return Object.fromEntries(places.map((place) => [place, Number(sums?.[place])])) as unknown as UnitsByPlace;
  }

  /** Returns false if a concurrent request has created the SKU. */
  private async create(sku: string, available: number): Promise<boolean> {
    try {
      await this.transactions.run(
        async (manager) => {
          await executeSql(manager, 'INSERT INTO stock (sku, available, reserved, sold) VALUES (?, ?, 0, 0)', [sku, available]);
          await this.log.open(manager, sku, available);
        },
        { retry: true },
      );
      return true;
    } catch (error) {
      if (await this.items.existsBy({ sku })) return false;
      throw (await hasMovements(this.items.manager, sku)) ? lostSku(409, sku) : error;
    }
  }
}
