import type { DataSource } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { available, RoomNight, reserved, runTeaShop, StockItem, TeaAccount, type TeaShop } from '../../../test/support/tea-shop.js';
import { move } from '../../index.js';

describeOn([sqlites, mainServers], 'declared movements', (dbms) => {
  const open = openOn(dbms);
  let shop: TeaShop;
  let data: DataSource;
  let gid: string;

  beforeAll(async () => {
    shop = await runTeaShop(open);
    data = shop.dataSource;
  });
  afterAll(() => shop.close());
  beforeEach(async () => {
    gid = newGid();
    shop.log.seen.length = 0;
    for (const entity of [StockItem, TeaAccount, RoomNight]) await data.manager.clear(entity);
    await data.manager.insert(StockItem, [
      { sku: 'tea', available: 10 },
      { sku: 'cup', available: 5 },
    ]);
  });

  it('reserve with the try, and sell with the confirm', async () => {
    expect((await shop.order('try', gid, ['tea', 2], ['cup', 1])).status).toBe(204);
    expect([await shop.stock('tea'), await shop.stock('cup')]).toEqual([
      [8, 2, 0],
      [4, 1, 0],
    ]);
    for (const attempt of ['first', 'repeated'])
      expect([attempt, (await shop.order('confirm', gid, ['tea', 2], ['cup', 1])).status]).toEqual([attempt, 204]);
    expect(await shop.stock('tea')).toEqual([8, 0, 2]);
    expect((await shop.order('cancel', gid, ['tea', 2], ['cup', 1])).body).toMatchObject({ code: 'already_committed' });
    expect(await shop.rows(gid)).toEqual(['1 try succeeded', '2 confirm succeeded']);
  });

  it.each([
    ['try', 'cancel'],
    ['action', 'compensate'],
  ])('undo a %s with its %s, also one that never came', async (forward, back) => {
    for (const op of [forward, back, back]) expect((await shop.order(op, gid, ['tea', 2])).status).toBe(204);
    expect(await shop.stock('tea')).toEqual([10, 0, 0]);
    const late = newGid();
    expect((await shop.order(back, late, ['tea', 2])).status).toBe(204);
    expect((await shop.order(forward, late, ['tea', 2])).body).toMatchObject({ code: 'rolled_back' });
    expect(await shop.stock('tea')).toEqual([10, 0, 0]);
  });

  it('happen in a step after a pivot and in a message, which ask again if there is too little', async () => {
    for (const attempt of ['first', 'repeated'])
      expect([attempt, (await shop.order('deliver', gid, ['tea', 2])).status]).toEqual([attempt, 204]);
    expect(await shop.stock('tea')).toEqual([8, 0, 2]);
    const late = newGid();
    expect(await shop.order('deliver', late, ['tea', 9])).toMatchObject({ status: 500, body: { code: 'quantity_missing' } });
    await data.manager.update(StockItem, { sku: 'tea' }, { available: 9 });
    expect((await shop.order('deliver', late, ['tea', 9])).status).toBe(204);
  });

  it('are not undone if the step is a pivot, or needs no compensation', async () => {
    const call = (contract: string, op: string) =>
      shop.call({ gid, branch: contract, contract, op, payload: { lines: [{ sku: 'tea', quantity: 1 }] } });
    await data.manager.update(StockItem, { sku: 'tea' }, { reserved: 1 });
    for (const contract of ['shop.ship', 'shop.sample']) expect((await call(contract, 'action')).status).toBe(204);
    expect((await call('shop.ship', 'compensate')).body).toMatchObject({ code: 'pivot_not_undone' });
    expect((await call('shop.sample', 'compensate')).status).toBe(204);
    expect(await shop.stock('tea')).toEqual([9, 0, 2]);
  });

  it('without a compensation tell a coordinator that expects one if they stay in effect', async () => {
    const common = { gid, headers: { 'assent-undone-by': 'compensate' }, payload: { lines: [{ sku: 'tea', quantity: 1 }] } };
    const call = (branch: string, op: string) => shop.call({ ...common, contract: 'shop.sample', branch, op });
    await call('sent', 'action');
    const first = await call('sent', 'compensate');
    const repeated = await call('sent', 'compensate');
    expect([first.body, repeated.body]).toEqual(['assent.not_compensated', 'assent.not_compensated']);
    const unsent = await call('unsent', 'compensate');
    expect(unsent.status).toBe(204);
  });

  it('refuse all lines if one is short, and say which', async () => {
    const refused = await shop.order('try', gid, ['cup', 1], ['tea', 11]);
    expect(refused).toMatchObject({ status: 409, body: { code: 'OUT_OF_STOCK', detail: 'tea has 10 available, requested 11' } });
    expect((await shop.order('try', newGid(), ['cup', 6], ['tea', 1])).body.detail).toBe('cup has 5 available, requested 6');
    expect((await shop.order('try', newGid(), ['milk', 1], ['tea', 1])).body.detail).toBe('there is no StockItem milk');
    expect((await shop.order('cancel', gid, ['cup', 1], ['tea', 11])).status).toBe(204);
    expect([await shop.stock('tea'), await shop.stock('cup')]).toEqual([
      [10, 0, 0],
      [5, 0, 0],
    ]);
    expect(shop.log.seen).toEqual([]);
  });

  it('add up lines with the same key', async () => {
    expect((await shop.order('try', gid, ['tea', 6], ['cup', 1], ['tea', 5])).body.detail).toBe('tea has 10 available, requested 11');
    expect((await shop.order('try', newGid(), ['tea', 6], ['cup', 1], ['tea', 4])).status).toBe(204);
    expect(await shop.stock('tea')).toEqual([0, 10, 0]);
  });

  it.each(['TEA', 'tea ', 'té', 'te%', 'tea'.padEnd(21, 'x'), "tea' OR '1' = '1", 'tea\\'])('distinguish tea from %j', async (sku) => {
    expect((await shop.order('try', gid, [sku, 1])).body).toMatchObject({ code: 'OUT_OF_STOCK', detail: `there is no StockItem ${sku}` });
    expect((await shop.order('try', newGid(), [sku, 1], ['tea', 1])).body.detail).toBe(`there is no StockItem ${sku}`);
    expect(await shop.stock('tea')).toEqual([10, 0, 0]);
  });

  it.each([0.5, -1, 'five', '', '1e1', ' 1', 1e18, 9_007_199_254_740_992])(
    'refuse the quantity %p instead of rounding it',
    async (quantity) => {
      expect((await shop.order('try', gid, ['tea', quantity])).body).toMatchObject({ status: 409, code: 'payload_invalid' });
    },
  );

  it('refuse a key that no column can contain', async () => {
    for (const sku of ['tea\0', 'tea\ud800'])
      expect((await shop.order('try', newGid(), [sku, 1])).body).toMatchObject({ status: 409, code: 'payload_invalid' });
  });

  it('tell recorders what has changed, in the types of the entity', async () => {
    const begunAtMs = Date.now() - 5_000;
    const payload = { lines: [{ sku: 'tea', quantity: 2 }] };
    const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
    const headers = { traceparent };
    for (const op of ['try', 'confirm']) await shop.call({ gid, contract: 'shop.reserve', op, payload, begunAtMs, headers });
    const common = { gid, branch: 'b', contract: 'shop.reserve', begunAt: new Date(begunAtMs), traceparent, payload };
    expect(shop.log.seen).toEqual([
      [{ ...common, op: 'try', changes: [{ sku: 'tea', available: -2, reserved: 2 }] }],
      [{ ...common, op: 'confirm', changes: [{ sku: 'tea', reserved: -2, sold: 2 }] }],
    ]);
  });

  it('undo a call whose recorder fails', async () => {
    shop.log.before = async (_movements, manager) => void (await manager.query('SELECT * FROM nowhere'));
    expect((await shop.order('try', gid, ['tea', 2])).status).toBe(500);
    shop.log.before = async () => undefined;
    expect([await shop.stock('tea'), await shop.rows(gid)]).toEqual([[10, 0, 0], []]);
    expect((await shop.order('try', gid, ['tea', 2])).status).toBe(204);
  });

  it('count the changes of a row, and set the time', async () => {
    const read = () => data.manager.findOneByOrFail(StockItem, { sku: 'tea' });
    await data.query(`UPDATE tea_stock SET ${data.driver.escape('changedAt')} = '2001-01-01 00:00:00'`);
    const { version } = await read();
    await shop.order('try', gid, ['tea', 1], ['tea', 1]);
    const changed = await read();
    expect(changed.version).toBe(version + 1);
    expect(changed.changedAt.getFullYear()).toBeGreaterThan(2020);
  });

  it('take nothing new from a row that was deleted softly, but end what was begun', async () => {
    await shop.order('try', gid, ['tea', 2]);
    await data.manager.softDelete(StockItem, { sku: 'tea' });
    expect((await shop.order('try', newGid(), ['tea', 1])).body.detail).toBe('there is no StockItem tea');
    expect((await shop.order('confirm', gid, ['tea', 2])).status).toBe(204);
    expect(await shop.stock('tea')).toEqual([8, 0, 2]);
  });

  it('ask again if the rows lack what an earlier op has moved', async () => {
    await shop.order('try', gid, ['tea', 2]);
    await data.manager.delete(StockItem, { sku: 'tea' });
    const confirm = () => shop.order('confirm', gid, ['tea', 2]);
    expect(await confirm()).toMatchObject({ status: 500, body: { code: 'quantity_missing', detail: 'there is no StockItem tea' } });
    await data.manager.insert(StockItem, { sku: 'tea', available: 8, reserved: 2 });
    expect((await confirm()).status).toBe(204);
    expect(await shop.stock('tea')).toEqual([8, 0, 2]);
  });

  const pay = (op: string, payload: object, id = gid) => shop.call({ gid: id, contract: 'shop.pay', op, payload });
  const accounts = async () => {
    const rows = await data.manager.find(TeaAccount, { order: { name: 'ASC' } });
    return rows.map((row) => [row.name, Number(row.balance), Number(row.frozen), row.points]);
  };

  it('calculate exactly with DECIMAL, and let points become negative', async () => {
    await data.manager.insert(TeaAccount, [
      { name: 'bob', balance: '12.30' },
      { name: 'merchant', balance: '0.10' },
    ]);
    for (const op of ['try', 'confirm']) expect((await pay(op, { account: 'bob', amount: '0.20', points: 5 })).status).toBe(204);
    expect(await accounts()).toEqual([
      ['bob', 12.1, 0, 5],
      ['merchant', 0.3, 0, -5],
    ]);
    expect((await pay('try', { account: 'bob', amount: 12.11 }, newGid())).body).toMatchObject({
      code: 'INSUFFICIENT_FUNDS',
      detail: 'balance 12.1, requested 12.11',
    });
    expect((await pay('try', { account: 'bob', amount: 0.001 }, newGid())).body).toMatchObject({ code: 'payload_invalid' });
    expect((await pay('try', { account: 'bob', amount: 12.1 }, newGid())).status).toBe(204);
  });

  it('require a row also for a quantity of 0', async () => {
    await data.manager.insert(TeaAccount, { name: 'bob', balance: '1' });
    expect((await pay('try', { account: 'bob', to: 'eve', amount: 1 })).body).toMatchObject({ detail: 'account eve does not exist' });
    await data.manager.insert(TeaAccount, { name: 'eve', balance: '0' });
    expect((await pay('try', { account: 'bob', to: 'eve', amount: 1 }, newGid())).status).toBe(204);
  });

  it('find rows by a key of several columns, and keep a reservation without a confirm', async () => {
    await data.manager.insert(RoomNight, [
      { room: 7, night: '2027-01-01', free: 1 },
      { room: 7, night: '2027-01-02', free: 1 },
    ]);
    const stay = (op: string, id: string, ...nights: string[]) =>
      shop.call({ gid: id, contract: 'shop.stay', op, payload: { room: 7, nights } });
    for (const op of ['try', 'confirm']) expect((await stay(op, gid, '2027-01-02', '2027-01-01')).status).toBe(204);
    expect((await stay('try', newGid(), '2027-01-02')).body).toMatchObject({
      code: 'FULL',
      detail: '7/2027-01-02 has 0 free, requested 1',
    });
    expect((await stay('try', newGid(), '2027-01-03')).body.detail).toBe('there is no RoomNight 7/2027-01-03');
    expect((await stay('try', newGid(), '2027-02-30')).body.code).toBe('payload_invalid');
    expect(await data.manager.sum(RoomNight, 'booked')).toBe(2);
  });

  it('happen in ordinary handlers and other local transactions, too', async () => {
    const hold = (op: string) => shop.call({ gid, contract: 'shop.hold', op, payload: { lines: [{ sku: 'tea', quantity: 3 }] } });
    expect((await hold('action')).status).toBe(204);
    expect([await shop.stock('tea'), await shop.effects(gid)]).toEqual([[7, 3, 0], ['action']]);
    expect((await hold('compensate')).status).toBe(204);
    const correct = (quantity: number, from = false) =>
      shop.transactions.run((manager) => {
        const moves = from ? move(quantity, available('tea'), null) : move(quantity, null, available('tea'));
        return shop.movements.make({ manager, gid, branch: 'merchant', op: 'correct', contract: 'merchant' }, moves);
      });
    await correct(3);
    await expect(correct(14, true)).rejects.toThrow('tea has 13 available, requested 14');
    expect(await shop.stock('tea')).toEqual([13, 0, 0]);
    expect(shop.log.seen.at(-1)).toMatchObject([{ op: 'correct', payload: {}, changes: [{ sku: 'tea', available: 3 }] }]);
    await expect(
      shop.movements.make({ manager: data.manager, gid, branch: 'b', op: 'o', contract: 'c' }, move(1, available('tea'), reserved('tea'))),
    ).rejects.toThrow('moves need the entity manager of a local transaction');
  });
});
