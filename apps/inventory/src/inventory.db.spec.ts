import { databaseOptions } from '@assent/service';
import { Movements } from 'assent/participant';
import { createSqliteDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../test/support/databases.js';
import { inventoryOf, openOn } from '../test/running-inventory.js';
import type { UnitsByPlace } from './stock/stock.js';

describeOn([sqlite, mariadb, inMatrix(mysqlServer)], 'the inventory', (dbms) => {
  const openDatabase = openOn(dbms);
  const inventory = inventoryOf(openDatabase);
  const contentType = { 'content-type': 'application/json' };

  const stockUp = (sku: string, available: number) => inventory().stockUp(sku, available);

  const onTheShelf = async (sku: string) => {
    const { available = 0, reserved = 0, sold = 0 } = await inventory().placesOf(sku);
    return { available, reserved, sold };
  };

  const aBranch = (contract: string, lines: object[]) => inventory().branch(contract, { lines });

  it('reserves by try, sells by confirm', async () => {
    await stockUp('tea', 10);
    const branch = aBranch('inventory.reserve', [{ sku: 'tea', quantity: 3 }]);
    expect((await branch.call('try')).status).toBe(204);
    expect(await onTheShelf('tea')).toEqual({ available: 7, reserved: 3, sold: 0 });
    expect((await branch.call('confirm')).status).toBe(204);
    expect((await branch.call('confirm', 2)).status).toBe(204);
    expect(await onTheShelf('tea')).toEqual({ available: 7, reserved: 0, sold: 3 });
  });

  it('shows the reservations of unfinished transactions, and reports new ones as not overdue', async () => {
    await stockUp('kettle', 10);
    const branch = aBranch('inventory.reserve', [{ sku: 'kettle', quantity: 3 }]);
    await branch.call('try');
    const shown = await (await fetch(`${inventory().baseUrl}/metrics`)).text();
    expect(shown).toMatch(/^shop_reservations_open\{service="inventory"\} [1-9]/m);
    expect(shown).toMatch(/^shop_reservations_overdue\{service="inventory"\} 0$/m);
    await branch.call('cancel');
  });

  it('releases by cancel, also if the try is delivered again', async () => {
    await stockUp('coffee', 5);
    const branch = aBranch('inventory.reserve', [{ sku: 'coffee', quantity: 2 }]);
    await branch.call('try');
    expect((await branch.call('cancel')).status).toBe(204);
    await branch.call('try', 2);
    expect(await onTheShelf('coffee')).toEqual({ available: 5, reserved: 0, sold: 0 });
  });

  it('sells as a saga step, and restocks by compensation', async () => {
    await stockUp('cup', 5);
    const branch = aBranch('inventory.deduct', [{ sku: 'cup', quantity: 4 }]);
    expect((await branch.call('action')).status).toBe(204);
    expect(await onTheShelf('cup')).toEqual({ available: 1, reserved: 0, sold: 4 });
    expect((await branch.call('compensate')).status).toBe(204);
    expect(await onTheShelf('cup')).toEqual({ available: 5, reserved: 0, sold: 0 });
  });

  it('accepts or refuses an order of several SKUs as a whole', async () => {
    await stockUp('pot', 10);
    await stockUp('lid', 1);
    const branch = aBranch('inventory.reserve', [
      { sku: 'pot', quantity: 2 },
      { sku: 'lid', quantity: 2 },
    ]);
    expect(await branch.call('try')).toMatchObject({
      status: 409,
      body: { code: 'OUT_OF_STOCK', detail: 'lid has 1 left, requested 2' },
    });
    expect(await onTheShelf('pot')).toEqual({ available: 10, reserved: 0, sold: 0 });
    expect(await onTheShelf('lid')).toEqual({ available: 1, reserved: 0, sold: 0 });
    expect((await branch.call('cancel')).status).toBe(204);
    expect(await onTheShelf('pot')).toEqual({ available: 10, reserved: 0, sold: 0 });
  });

  it('adds up the lines of one SKU', async () => {
    await stockUp('spoon', 5);
    const lines = [
      { sku: 'spoon', quantity: 3 },
      { sku: 'spoon', quantity: 3 },
    ];
    expect((await aBranch('inventory.deduct', lines).call('action')).status).toBe(409);
    expect((await aBranch('inventory.deduct', lines.slice(1)).call('action')).status).toBe(204);
    expect(await onTheShelf('spoon')).toEqual({ available: 2, reserved: 0, sold: 3 });
  });

  it('distinguishes sold-out SKUs from unknown ones, also in upper case', async () => {
    await stockUp('gone', 0);
    expect(await aBranch('inventory.reserve', [{ sku: 'gone', quantity: 1 }]).call('try')).toMatchObject({
      body: { code: 'OUT_OF_STOCK', detail: 'gone is sold out, requested 1' },
    });
    expect(await aBranch('inventory.reserve', [{ sku: 'GONE', quantity: 1 }]).call('try')).toMatchObject({
      status: 409,
      body: { code: 'UNKNOWN_SKU' },
    });
  });

  it.each([
    ['no lines', []],
    ['a quantity of nothing', [{ sku: 'tea', quantity: 0 }]],
    ['a broken quantity', [{ sku: 'tea', quantity: 1.5 }]],
    ['a quantity beyond reason', [{ sku: 'tea', quantity: 1_001 }]],
    ['a field of its own', [{ sku: 'tea', quantity: 1, price: 5 }]],
  ])('refuses an order with %s as payload_invalid', async (_, lines) => {
    expect(await aBranch('inventory.reserve', lines).call('try')).toMatchObject({ status: 409, body: { code: 'payload_invalid' } });
  });

  it('sells 100 units to 200 concurrent buyers: 100 succeed, 100 are refused', async () => {
    await stockUp('limited', 100);
    const buy = async () => {
      const branch = aBranch('inventory.reserve', [{ sku: 'limited', quantity: 1 }]);
      let answer = await branch.call('try');
      // A slow machine answers the end of the queue with `busy`, and the coordinator would then call again.
      for (let attempt = 2; answer.status === 425 && attempt <= 20; attempt += 1) answer = await branch.call('try', attempt);
      return answer;
    };
    const answers = await Promise.all(Array.from({ length: 200 }, buy));
    expect(answers.filter(({ status }) => status === 204)).toHaveLength(100);
    expect(answers.filter(({ body }) => (body as { code?: string } | null)?.code === 'OUT_OF_STOCK')).toHaveLength(100);
    expect(await onTheShelf('limited')).toEqual({ available: 0, reserved: 100, sold: 0 });
  });

  it('processes two orders of the same SKUs in opposite order without a deadlock', async () => {
    await stockUp('left', 1_000);
    await stockUp('right', 1_000);
    const there = [
      { sku: 'left', quantity: 1 },
      { sku: 'right', quantity: 1 },
    ];
    const orders = Array.from({ length: 60 }, (_, i) => aBranch('inventory.deduct', i % 2 === 0 ? there : [...there].reverse()));
    const answers = await Promise.all(orders.map((branch) => branch.call('action')));
    expect(answers.map(({ status }) => status)).toEqual(orders.map(() => 204));
    expect(await onTheShelf('left')).toEqual({ available: 940, reserved: 0, sold: 60 });
  });

  it('keeps the total of every SKU, and shows the totals', async () => {
    const items = (await inventory().send('GET', '/stock?limit=1000')).body as UnitsByPlace[];
    const sum = (place: keyof UnitsByPlace) => items.reduce((all, item) => all + item[place], 0);
    expect((await inventory().send('GET', '/totals')).body).toEqual({
      available: sum('available'),
      reserved: sum('reserved'),
      sold: sum('sold'),
      inspection: 0,
      writtenOff: 0,
    });
  });

  it('rejects a negative stock, even by direct SQL', async () => {
    await stockUp('checked', 1);
    const byHand = inventory().app.get(DataSource).query(`UPDATE stock SET available = -1 WHERE sku = 'checked'`);
    await expect(byHand).rejects.toThrow();
  });

  it('records every movement once per branch and op', async () => {
    const dataSource = inventory().app.get(DataSource);
    const note = `INSERT INTO stock_movement (gid, branch, op, sku, available) VALUES ('m', 'b', 'try', 'tea', 0)`;
    await dataSource.query(note);
    await expect(dataSource.query(note)).rejects.toThrow();
  });

  it('creates a SKU once: seeding again changes nothing', async () => {
    const answers = await Promise.all([stockUp('seeded', 10), stockUp('seeded', 10), stockUp('seeded', 10)]);
    expect(answers.map(({ status }) => status).sort()).toEqual([200, 200, 201]);
    expect((await stockUp('seeded', 99)).status).toBe(200);
    expect(await onTheShelf('seeded')).toEqual({ available: 10, reserved: 0, sold: 0 });
  });

  it.each([
    ['PUT', '/stock/tea', '{"available":-1}', 422],
    ['PUT', '/stock/tea', '{"available":1,"sold":5}', 422],
    ['PUT', '/stock/tea', '{"available":', 400],
    ['PUT', '/stock/tea', '{"__proto__":{"available":1}}', 400],
    ['PUT', '/stock/t%20a', '{"available":1}', 422],
    ['PUT', '/stock/tea', 'available=1', 400],
    ['GET', '/stock?limit=0', null, 422],
    ['GET', '/stock/nobody', null, 404],
    ['GET', '/stock/th%C3%A9', null, 422],
    ['GET', '/nowhere', null, 404],
  ])('rejects invalid input with a problem: %s %s %s', async (method, path, body, status) => {
    const answer = await fetch(`${inventory().baseUrl}${path}`, { method, headers: body === null ? {} : contentType, body });
    expect(answer.headers.get('content-type')).toContain('application/problem+json');
    expect(await answer.json()).toMatchObject({ status, code: expect.stringMatching(/^[a-z_]+$/), detail: expect.any(String) });
    expect(answer.status).toBe(status);
  });

  // SQLite locks no rows.
  const itWithRowLocks = openDatabase === createSqliteDatabase ? it.skip : it;

  itWithRowLocks('tells the buyers of a SKU that another session holds to ask again, and serves all others', async () => {
    await stockUp('held', 100);
    await stockUp('free', 100);
    const session = await new DataSource(databaseOptions(inventory().databaseUrl, { entities: [], migrations: [] })).initialize();
    const runner = session.createQueryRunner();
    await runner.startTransaction();
    await runner.query("SELECT sku FROM stock WHERE sku = 'held' FOR UPDATE");
    // More calls than the pool has connections, so that they would block all others.
    const held = await Promise.all(
      Array.from({ length: 25 }, () => aBranch('inventory.reserve', [{ sku: 'held', quantity: 1 }]).call('try')),
    );
    expect(new Set(held.map(({ status }) => status))).toEqual(new Set([425]));
    expect(inventory().app.get(Movements).locked.size).toBe(1);
    expect((await aBranch('inventory.reserve', [{ sku: 'free', quantity: 1 }]).call('try')).status).toBe(204);
    await runner.rollbackTransaction();
    await runner.release();
    await session.destroy();
    const branch = aBranch('inventory.reserve', [{ sku: 'held', quantity: 1 }]);
    const later = Date.now() + 60_000;
    let answer = await branch.call('try');
    for (let attempt = 2; answer.status === 425 && Date.now() < later; attempt += 1) {
      await new Promise((resolve) => setTimeout(resolve, 100));
      answer = await branch.call('try', attempt);
    }
    expect(answer.status).toBe(204);
  });

  it('reports that it is healthy', async () => {
    expect(await inventory().send('GET', '/health')).toEqual({ status: 200, body: { status: 'ok' } });
  });
});
