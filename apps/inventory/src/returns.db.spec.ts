import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../test/support/databases.js';
import { inventoryOf, openOn } from '../test/running-inventory.js';

describeOn([sqlite, inMatrix(mariadb, mysqlServer)], 'returned units', (dbms) => {
  const inventory = inventoryOf(openOn(dbms));

  const sell = async (sku: string, quantity: number) => {
    await inventory().stockUp(sku, 10);
    await inventory()
      .branch('inventory.deduct', { lines: [{ sku, quantity }] })
      .call('action');
  };

  const sendBack = (order: string, returnId: string, sku: string, quantity: number) =>
    inventory()
      .branch('inventory.inspect', { order, returnId, lines: [{ sku, quantity }] })
      .call('deliver');

  const decide = (path: string, key: string, body: object) =>
    inventory().send('POST', `/inspections/${path}`, { reason: 'looked at it', ...body }, { 'idempotency-key': key });

  it('are available at once if they have not left the warehouse', async () => {
    await sell('tea', 4);
    const returned = { order: 'o1', returnId: 'r1', lines: [{ sku: 'tea', quantity: 3 }] };
    expect((await inventory().branch('inventory.takeBack', returned).call('deliver')).status).toBe(204);
    expect(await inventory().placesOf('tea')).toEqual({ available: 9, sold: 1 });
  });

  it('wait for the merchant, who restocks or writes off each of them', async () => {
    await sell('cup', 5);
    expect((await sendBack('o2', 'r2', 'cup', 4)).status).toBe(204);
    expect(await inventory().placesOf('cup')).toEqual({ available: 5, sold: 1, inspection: 4 });
    const waiting = { order: 'o2', returnId: 'r2', sku: 'cup', quantity: 4, restocked: 0, writtenOff: 0 };
    expect(await inventory().send('GET', '/inspections')).toEqual({ status: 200, body: [waiting] });

    const first = { restock: [{ sku: 'cup', quantity: 2 }], writeOff: [{ sku: 'cup', quantity: 1 }] };
    expect(await decide('o2/r2', 'd1', first)).toEqual({ status: 200, body: [{ ...waiting, restocked: 2, writtenOff: 1 }] });
    expect(await inventory().placesOf('cup')).toEqual({ available: 7, sold: 1, inspection: 1, writtenOff: 1 });

    expect(await decide('o2/r2', 'd2', first)).toMatchObject({
      status: 409,
      body: { code: 'not_in_inspection', inInspection: 1, sku: 'cup' },
    });
    expect((await decide('o2/r2', 'd2', { restock: [{ sku: 'cup', quantity: 1 }] })).status).toBe(200);
    expect(await inventory().placesOf('cup')).toEqual({ available: 8, sold: 1, writtenOff: 1 });
    expect(await inventory().send('GET', '/inspections')).toEqual({ status: 200, body: [] });
  });

  it('are decided about once, however often the request is repeated', async () => {
    await sell('pot', 5);
    await sendBack('o3', 'r3', 'pot', 5);
    const body = { writeOff: [{ sku: 'pot', quantity: 1 }] };
    const answers = await Promise.all(Array.from({ length: 5 }, () => decide('o3/r3', 'd3', body)));
    expect(new Set(answers.map((answer) => JSON.stringify(answer)))).toHaveProperty('size', 1);
    expect(answers[0]).toMatchObject({ status: 200, body: [{ writtenOff: 1 }] });
    expect(await decide('o3/r3', 'd3', { restock: body.writeOff })).toMatchObject({
      status: 422,
      body: { code: 'idempotency_key_reused' },
    });
    expect(await inventory().placesOf('pot')).toEqual({ available: 5, inspection: 4, writtenOff: 1 });
  });

  it.each([
    ['an unknown return', 'o9/r9', { restock: [{ sku: 'tea', quantity: 1 }] }, 409],
    ['no units', 'o2/r2', {}, 422],
    ['no reason', 'o2/r2', { restock: [{ sku: 'tea', quantity: 1 }], reason: '' }, 422],
    ['a return id that is none', 'o2/r%202', { restock: [{ sku: 'tea', quantity: 1 }] }, 422],
  ])('cannot be decided about with %s', async (_, path, body, status) => {
    expect((await decide(path, 'd4', body)).status).toBe(status);
  });
});
