import { createSqliteDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../test/support/databases.js';
import { inventoryOf, openOn, RunningInventory } from '../test/running-inventory.js';

const lines = [{ sku: 'tea', quantity: 2 }];

describeOn([sqlite, inMatrix(mariadb, mysqlServer)], 'the invariants of the inventory', (dbms) => {
  const inventory = inventoryOf(openOn(dbms));
  const violations = async () => {
    const { body } = await inventory().branch('inventory.reconcile', {}).call('invariants');
    return (body as { violations: unknown }).violations;
  };
  const byHand = (sql: string) => inventory().app.get(DataSource).query(sql);

  it('hold after all kinds of movements, and name a SKU whose stock was changed by hand', async () => {
    await inventory().stockUp('tea', 10);
    await inventory().stockUp('cup', 10);
    const hold = { order: 'o1', payUntilMs: Date.now(), lines };
    await inventory().branch('inventory.hold', hold).call('action');
    await inventory().branch('inventory.sellHeld', hold).call('action');
    await inventory().branch('inventory.inspect', { order: 'o1', returnId: 'r1', lines }).call('deliver');
    const decision = { writeOff: lines, reason: 'broken' };
    await inventory().send('POST', '/inspections/o1/r1', decision, { 'idempotency-key': 'd1' });
    expect(await violations()).toEqual([]);
    await byHand("UPDATE stock SET available = available + 3, sold = sold + 1 WHERE sku = 'cup'");
    const invariant = 'stock equals its movements';
    expect(await violations()).toEqual([
      { invariant, name: 'cup available', difference: 3 },
      { invariant, name: 'cup sold', difference: 1 },
    ]);
    await byHand("UPDATE stock SET available = available - 3, sold = sold - 1 WHERE sku = 'cup'");
  });

  it('name an order that holds units long after its time to pay', async () => {
    const hold = (order: string, payUntilMs: number) => inventory().branch('inventory.hold', { order, payUntilMs, lines }).call('action');
    await hold('late', Date.now() - 500_000);
    await hold('forgotten', Date.now() - 700_000);
    const invariant = 'no order holds units ten minutes after its time to pay';
    expect(await violations()).toEqual([{ invariant, name: 'forgotten', difference: 2 }]);
  });
});

describe('the units sold', () => {
  const totalsOf = async (options: { readonly nats?: { readonly servers: readonly string[] } }) => {
    const database = await createSqliteDatabase();
    const inventory = await RunningInventory.start(database.url, options);
    await inventory.stockUp('tea', 10);
    const [sale, refused] = [lines, [{ sku: 'tea', quantity: 20 }]].map((of) => inventory.branch('inventory.deduct', { lines: of }));
    await sale?.call('action');
    await refused?.call('action');
    const range = { fromMs: Date.now() - 600_000, toMs: Date.now() + 600_000 };
    const answer = await inventory.branch('inventory.reconcile', { total: 'units-sold', ...range, unfinished: [] }).call('totals');
    await inventory.stop();
    await database.drop();
    return answer;
  };

  it('are declared as a shared total if there are events that the order service can count', async () => {
    expect(await totalsOf({ nats: { servers: ['127.0.0.1:1'] } })).toMatchObject({
      status: 200,
      body: { totals: [{ name: 'tea', total: 2 }] },
    });
    expect((await totalsOf({})).status).toBe(400);
  });
});
