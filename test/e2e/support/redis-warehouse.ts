/**
 * The service of `redis-stock.system.spec.ts`, as a process of its own: a saga step takes units from a stock in Redis. With DIES it kills itself between the
 * deduction and the row in the log.
 */
import { sqliteOptions } from '@assent/database/sqlite';
import { Action, type BranchContext, BusinessRejection, Compensate, participantMigrations, SagaStep } from '@assent/participant';
import { z } from 'zod';
import { buildService, KEY } from '../../../libs/participant/test/support/running-service.js';
import type { Gap } from '../../lab/src/scheme.js';
import { RedisLog } from '../../lab/src/schemes/redis-log.js';

const { SQLITE = '', LOG = '', REDIS = '', PORT, DIES } = process.env;

const Lines = z.object({ lines: z.array(z.object({ sku: z.string(), quantity: z.number().int().positive() })) });
type Lines = z.infer<typeof Lines>;

const die: Gap = async () => {
  if (DIES === 'yes') process.kill(process.pid, 'SIGKILL');
};

@SagaStep('warehouse.deduct', { payload: Lines })
class Deduct {
  constructor(private readonly stock: RedisLog) {}

  @Action()
  async take({ lines }: Lines, { gid, branch }: BranchContext): Promise<void> {
    const answer = await this.stock.take({ id: `${gid}/${branch}`, lines }, die);
    if (answer === 'refused') throw new BusinessRejection('OUT_OF_STOCK', 'too few units are left');
  }

  @Compensate()
  putBack({ lines }: Lines, { gid, branch }: BranchContext): Promise<void> {
    return this.stock.putBack(`${gid}/${branch}/back`, lines);
  }
}

async function main(): Promise<void> {
  const database = {
    options: { ...sqliteOptions(SQLITE), migrations: participantMigrations, migrationsRun: true },
    drop: async () => undefined,
  };
  const stock = { provide: RedisLog, useValue: await RedisLog.open({ database: LOG, redis: REDIS }, 'warehouse') };
  const app = await buildService(database, { name: 'warehouse', keys: KEY }, [stock, Deduct]);
  await app.listen(Number(PORT), '127.0.0.1');
  process.send?.('ready');
}

void main();
