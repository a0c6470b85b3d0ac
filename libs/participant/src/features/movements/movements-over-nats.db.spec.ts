import { describeOnNats, startNats } from '../../../../../test/support/nats.js';
import { openSqlite } from '../../../test/support/data-sources.js';
import { runServiceOnNats } from '../../../test/support/nats-service.js';
import { newGid } from '../../../test/support/running-service.js';
import { asTeaShop, inOneGroup, StockItem, teaEntities, teaShop, withPatientGroups } from '../../../test/support/tea-shop.js';

describeOnNats('declared movements over NATS', () => {
  withPatientGroups();

  it('share local transactions as over HTTP', async () => {
    const server = await startNats();
    const database = await openSqlite()({ entities: teaEntities, synchronize: true });
    const shop = asTeaShop(await runServiceOnNats(database, server.url, { name: 'shop' }, teaShop));
    await shop.dataSource.manager.insert(StockItem, [
      { sku: 'first', available: 1 },
      { sku: 'tea', available: 5 },
    ]);
    const gids = Array.from({ length: 7 }, newGid);
    const send = (op: string) =>
      inOneGroup(
        shop,
        gids.map((gid) => [gid, op, () => shop.order(op, gid, ['tea', 1])] as const),
      );
    const reserved = await send('try');
    expect(reserved.map(({ status }) => status)).toEqual([204, 204, 204, 204, 204, 409, 409]);
    expect(reserved[6]?.body).toMatchObject({ code: 'OUT_OF_STOCK', message: 'tea has 0 available, requested 1' });
    await shop.dataSource.manager.update(StockItem, { sku: 'first' }, { available: 1 });
    await shop.dataSource.manager.update(StockItem, { sku: 'tea' }, { reserved: 4 });
    const confirmed = await send('confirm');
    expect(confirmed.map(({ status }) => status).sort()).toEqual([204, 204, 204, 204, 409, 409, 500]);
    expect(confirmed.find(({ status }) => status === 500)?.body).toMatchObject({ code: 'quantity_missing' });
    expect(await shop.stock('tea')).toEqual([0, 0, 4]);
    await shop.close();
    await server.stop();
  });
});
