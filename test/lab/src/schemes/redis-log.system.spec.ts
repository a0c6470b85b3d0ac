/** A stock in Redis, whose log in SQL survives what Redis loses. */
import { randomUUID } from 'node:crypto';
import { createTestDatabase, describeInMatrix, mariadb, type TestDatabase } from '../../../support/databases.js';
import { type RedisServer, redisIsInstalled, startRedis } from '../../../support/redis.js';
import { RedisLog } from './redis-log.js';

const canRun = mariadb.url !== null && redisIsInstalled();

(canRun ? describeInMatrix : describe.skip)('A stock in Redis with a log in SQL', () => {
  let database: TestDatabase;
  let redis: RedisServer;
  let stock: RedisLog;
  beforeAll(async () => {
    [database, redis] = [await createTestDatabase('stock'), await startRedis()];
    stock = await RedisLog.open({ database: database.url, redis: redis.url }, 'shop');
  });
  afterAll(async () => {
    await stock.close();
    await redis.stop();
    await database.drop();
  });

  const take = (sku: string, quantity: number, id: string = randomUUID()) => stock.take({ id, lines: [{ sku, quantity }] });

  it('sells nothing twice when Redis comes back with an old state, or empty', async () => {
    await stock.fill(new Map([['cup', 10]]));
    await take('cup', 1);
    await redis.save();
    await take('cup', 4, 'known');
    for (const wasSaved of [true, false]) {
      await redis.kill();
      if (!wasSaved) redis.wipe();
      await redis.restart();
      expect(await again(() => take('cup', 6))).toBe('refused');
      expect(await again(() => take('cup', 4, 'known'))).toBe('taken');
      expect(await stock.left('cup')).toBe(5);
    }
  });

  it('gives back the units of an order that has no row in the log, which can never be sold then', async () => {
    await stock.fill(new Map([['tea', 3]]));
    const never = stock.take({ id: 'lost', lines: [{ sku: 'tea', quantity: 2 }] }, () => Promise.reject(new Error('the caller died')));
    await expect(never).rejects.toThrow('the caller died');
    expect(await stock.left('tea')).toBe(1);
    await stock.repair(60);
    expect(await stock.left('tea')).toBe(1);
    await stock.repair();
    expect([await stock.left('tea'), await take('tea', 2, 'lost'), await stock.left('tea')]).toEqual([3, 'refused', 3]);
  });

  it('lets every caller sell what another one has added', async () => {
    const other = await RedisLog.open({ database: database.url, redis: redis.url }, 'shop');
    await stock.fill(new Map([['pen', 2]]));
    expect(await other.take({ id: 'pens', lines: [{ sku: 'pen', quantity: 2 }] })).toBe('taken');
    await other.close();
    expect([await stock.left('pen'), await take('pen', 1)]).toEqual([0, 'refused']);
  });

  it('lets a merchant add and remove units', async () => {
    await stock.fill(new Map([['jam', 3]]));
    await stock.adjust('jam', 4);
    await stock.adjust('jam', -5);
    await expect(stock.adjust('jam', -3)).rejects.toThrow('fewer than 3 units of jam are left');
    expect(await stock.left('jam')).toBe(2);
  });
});

/** Connections end with the server. */
async function again<Result>(work: () => Promise<Result>): Promise<Result> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await work();
    } catch (error) {
      if (tries === 100) throw error;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
}
