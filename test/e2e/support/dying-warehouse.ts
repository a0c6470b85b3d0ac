/** The service of `redis-stock.system.spec.ts` as a process, which kills itself between the deduction and the row in the log. */
import { RedisLog } from '../../lab/src/schemes/redis-log.js';
import { startWarehouse } from './redis-warehouse.js';

const { SQLITE = '', LOG = '', REDIS = '', PORT } = process.env;

async function main(): Promise<void> {
  const stock = await RedisLog.open({ database: LOG, redis: REDIS }, 'warehouse');
  await startWarehouse({ file: SQLITE, port: Number(PORT) }, stock, async () => void process.kill(process.pid, 'SIGKILL'));
  process.send?.('ready');
}

void main();
