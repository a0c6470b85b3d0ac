/** The service of `redis-stock.system.spec.ts`: a saga step takes units from a stock in Redis. */
import { sqliteOptions } from '@assent/database/sqlite';
import { Action, type BranchContext, BusinessRejection, Compensate, participantMigrations, SagaStep } from '@assent/participant';
import { type INestApplication, Inject } from '@nestjs/common';
import { z } from 'zod';
import { buildService, KEY } from '../../../libs/participant/test/support/running-service.js';
import type { Gap } from '../../lab/src/scheme.js';
import { RedisLog } from '../../lab/src/schemes/redis-log.js';

export interface WarehouseSettings {
  readonly file: string;
  readonly port: number;
}

const GAP = Symbol('gap');

const Lines = z.object({ lines: z.array(z.object({ sku: z.string(), quantity: z.number().int().positive() })) });
type Lines = z.infer<typeof Lines>;

@SagaStep('warehouse.deduct', { payload: Lines })
class Deduct {
  constructor(
    private readonly stock: RedisLog,
    @Inject(GAP) private readonly gap: Gap,
  ) {}

  @Action()
  async take({ lines }: Lines, { gid, branch }: BranchContext): Promise<void> {
    const answer = await this.stock.take({ id: `${gid}/${branch}`, lines }, this.gap);
    if (answer === 'refused') throw new BusinessRejection('OUT_OF_STOCK', 'too few units are left');
  }

  @Compensate()
  putBack({ lines }: Lines, { gid, branch }: BranchContext): Promise<void> {
    return this.stock.putBack(`${gid}/${branch}/back`, lines);
  }
}

/** `gap` runs between the deduction and the row in the log. */
export async function startWarehouse({ file, port }: WarehouseSettings, stock: RedisLog, gap: Gap): Promise<INestApplication> {
  const database = {
    options: { ...sqliteOptions(file), migrations: participantMigrations, migrationsRun: true },
    drop: async () => undefined,
  };
  const providers = [{ provide: RedisLog, useValue: stock }, { provide: GAP, useValue: gap }, Deduct];
  const app = await buildService(database, { name: 'warehouse', keys: KEY }, providers);
  await app.listen(port, '127.0.0.1');
  return app;
}
