import { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer, sqlite } from '../../../../test/support/databases.js';
import { inventoryOf, openOn } from '../../test/running-inventory.js';

describeOn([sqlite, inMatrix(mariadb, mysqlServer)], 'the availability of products', (dbms) => {
  const inventory = inventoryOf(openOn(dbms));
  const ask = (skus: string) => fetch(`${inventory().baseUrl}/availability?sku=${skus}`);

  it('is known for several SKUs, and may be a second old', async () => {
    await inventory().stockUp('tea', 12);
    await inventory().stockUp('cup', 0);
    const answer = await ask('tea,cup,TEA');
    expect([answer.status, answer.headers.get('cache-control'), await answer.json()]).toEqual([
      200,
      'max-age=1',
      { tea: 12, cup: 0, TEA: 0 },
    ]);
    await inventory()
      .branch('inventory.deduct', { lines: [{ sku: 'tea', quantity: 2 }] })
      .call('action');
    const later = Date.now() + 60_000;
    let body: unknown;
    do body = await (await ask('tea')).json();
    while (JSON.stringify(body) !== '{"tea":10}' && Date.now() < later);
    expect(body).toEqual({ tea: 10 });
  });

  it('costs the database at most one read a second for each SKU', async () => {
    await inventory().stockUp('pot', 3);
    const read = jest.spyOn(inventory().app.get(DataSource).manager, 'find');
    const startedAtMs = performance.now();
    const answers = await Promise.all(Array.from({ length: 50 }, async () => (await ask('pot,tea')).json()));
    const seconds = (performance.now() - startedAtMs) / 1_000;
    expect(new Set(answers.map((answer) => JSON.stringify(answer)))).toEqual(new Set(['{"pot":3,"tea":10}']));
    expect(read.mock.calls.length).toBeLessThanOrEqual(1 + Math.ceil(seconds));
    read.mockRestore();
  });

  it.each(['', 'a%20b', 'a,,b', Array(101).fill('tea').join()])('refuses the SKUs "%s"', async (skus) => {
    expect((await ask(skus)).status).toBe(422);
  });

  it('needs at least one SKU', async () => {
    expect((await fetch(`${inventory().baseUrl}/availability`)).status).toBe(422);
  });
});
