import { type ClusterDatabase, createClusterDatabase, galera } from '../../../../../test/support/clusters.js';
import { describeOn } from '../../../../../test/support/databases.js';
import { migrations } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { runSecondTeaShop, runTeaShop, StockItem, type TeaShop } from '../../../test/support/tea-shop.js';

const ORDERS = 60;

describeOn(galera, 'declared movements of two instances at different nodes', () => {
  let database: ClusterDatabase;
  let shops: [TeaShop, TeaShop];

  beforeAll(async () => {
    database = await createClusterDatabase();
    const options = { type: 'mariadb', url: database.urls[0], migrations, migrationsRun: true, poolSize: 20 } as const;
    const first = await runTeaShop(async (more) => ({ options: { ...options, ...more }, drop: () => database.drop() }) as never);
    await first.dataSource.manager.insert(StockItem, [{ sku: 'tea', available: 1_000 }]);
    shops = [first, await runSecondTeaShop(first, {}, { url: database.urls[1] })];
  });
  afterAll(async () => {
    await shops[1].close();
    await shops[0].close();
  });

  /** Sends the call to both instances at once, and again until both have answered it, as a coordinator does. */
  async function send(op: string, gid: string): Promise<void> {
    for (;;) {
      const answers = await Promise.all(shops.map((shop) => shop.order(op, gid, ['tea', 1])));
      if (answers.every(({ status }) => status === 204)) return;
      const refused = answers.find(({ status }) => status === 409);
      if (refused !== undefined) throw new Error(`${op} was refused: ${JSON.stringify(refused.body)}`);
    }
  }

  it('move every unit once, whichever instance gets a call, and also if both get it', async () => {
    await Promise.all(
      Array.from({ length: ORDERS }, async (_, index) => {
        const gid = newGid();
        await send('try', gid);
        await send(index % 3 === 0 ? 'cancel' : 'confirm', gid);
      }),
    );
    const sold = (ORDERS * 2) / 3;
    for (const shop of shops) expect(await shop.stock('tea')).toEqual([1_000 - sold, 0, sold]);
  });
});
