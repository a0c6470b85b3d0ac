import { createSqliteDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../test/support/databases.js';
import { inventoryOf, openOn, RunningInventory } from '../test/running-inventory.js';

describeOn([sqlite, inMatrix(mariadb, mysqlServer)], 'corrections of the stock', (dbms) => {
  const inventory = inventoryOf(openOn(dbms));

  const correct = (sku: string, key: string, change: number, reason = 'counted') =>
    inventory().send('POST', `/stock/${sku}/corrections`, { change, reason }, { 'idempotency-key': key });

  it('change the available units once, and record the reason', async () => {
    await inventory().stockUp('tea', 10);
    const answer = await correct('tea', 'c1', -4, 'water damage');
    expect(answer).toMatchObject({ status: 201, body: { sku: 'tea', available: 6 } });
    await correct('tea', 'c2', 1);
    expect(await correct('tea', 'c1', -4, 'water damage')).toEqual(answer);
    expect(await correct('tea', 'c1', -5, 'water damage')).toMatchObject({ status: 422, body: { code: 'idempotency_key_reused' } });
    expect(await inventory().placesOf('tea')).toEqual({ available: 7 });
    const sql = "SELECT branch, op, available, reason, changed_by AS changedBy FROM stock_movement WHERE gid = 'c1'";
    expect(await inventory().app.get(DataSource).query(sql)).toEqual([
      { branch: 'merchant', op: 'correct', available: -4, reason: 'water damage', changedBy: 'merchant' },
    ]);
  });

  it('cannot remove more units than are available, and a refusal keeps nothing', async () => {
    await inventory().stockUp('cup', 3);
    expect(await correct('cup', 'c3', -4)).toMatchObject({ status: 409, body: { code: 'below_zero', available: 3 } });
    expect((await correct('cup', 'c3', -3)).status).toBe(201);
    expect(await correct('unheard-of', 'c4', 1)).toMatchObject({ status: 404, body: { code: 'unknown_sku' } });
  });

  it('need an idempotency key of at most 64 characters', async () => {
    const path = '/stock/tea/corrections';
    expect(await inventory().send('POST', path, { change: 1, reason: 'x' })).toMatchObject({ body: { code: 'idempotency_key_missing' } });
    expect(await correct('tea', 'k'.repeat(65), 1)).toMatchObject({ status: 400, body: { code: 'idempotency_key_invalid' } });
  });

  it('leave the stock equal to the sum of its movements', async () => {
    const sql = `SELECT sku, SUM(available) AS available, SUM(reserved) AS reserved, SUM(sold) AS sold FROM stock_movement GROUP BY sku ORDER BY sku`;
    const movements = await inventory().app.get(DataSource).query<Record<string, unknown>[]>(sql);
    const sums = movements.map(({ sku, ...places }) => ({
      sku,
      ...Object.fromEntries(Object.entries(places).map(([p, n]) => [p, Number(n)])),
    }));
    const { body } = await inventory().send('GET', '/stock');
    expect(sums).toMatchObject((body as { sku: string }[]).map(({ sku }) => ({ sku })));
    expect(body).toMatchObject(sums);
  });
});

describe('requests of the merchant', () => {
  it('need the key of operators if there is one', async () => {
    const database = await createSqliteDatabase();
    const inventory = await RunningInventory.start(database.url, { operatorKey: 'a key for the merchant' });
    const requests = [
      () => inventory.stockUp('tea', 1),
      () => inventory.send('POST', '/stock/tea/corrections', { change: 1, reason: 'counted' }, { 'idempotency-key': 'c' }),
      () => inventory.send('GET', '/inspections'),
      () => inventory.send('POST', '/stock/rebuild'),
    ];
    for (const request of requests) expect(await request()).toMatchObject({ status: 401, body: { code: 'operator_key_needed' } });
    const key = { authorization: 'Bearer a key for the merchant' };
    expect((await inventory.send('PUT', '/stock/tea', { available: 1 }, key)).status).toBe(201);
    expect((await inventory.send('GET', '/stock')).status).toBe(200);
    await inventory.stop();
    await database.drop();
  });
});
