/** Handlers that use the models, nested transactions and units of work of their clients, as applications do. */
import { setTimeout as pause } from 'node:timers/promises';
import { PrismaClient } from '@generated/postgresql';
import { EntitySchema } from '@mikro-orm/postgresql';
import { PrismaPg } from '@prisma/adapter-pg';
import { createParticipant, move, placesOf, prismaDatabase } from 'assent/participant/standalone';
import { integer, pgTable, varchar } from 'drizzle-orm/pg-core';
import { mariadb, postgres } from '../support/databases.js';
import { adapters, drivers, openDrizzle, openPrisma, openPrismaOnMariadb, pgPool } from './support/adapters.js';
import { openMikro } from './support/recipes.js';
import { article, callStep, describeShop, KEY, quiet, runHandler } from './support/shop.js';
import { usuallyOn } from './support/stack.js';

const namesTx = { status: 409, code: 'handler_invalid', message: expect.stringMatching(/\btx\b/) as string };

for (const [server, open] of [
  [postgres, openPrisma],
  [mariadb, openPrismaOnMariadb as unknown as typeof openPrisma],
] as const) {
  describeShop('a handler with Prisma', server, (shop) => {
    let opened: ReturnType<typeof openPrisma>;
    beforeAll(() => {
      opened = open(shop.url());
    });
    afterAll(() => opened.close());

    it('cannot write through the models of the global client, or open a transaction with it', async () => {
      const { database, client: prisma } = opened;
      const data = article('tea');
      const writes = [
        () => prisma.stock.create({ data }),
        () => prisma.stock.upsert({ where: { sku: 'tea' }, create: data, update: {} }),
        () => prisma.$transaction([prisma.stock.create({ data })]),
        () => prisma.$transaction((second) => second.stock.create({ data })),
      ];
      for (const write of writes) expect(await runHandler(database, write)).toMatchObject(namesTx);
      expect(await shop.skus()).toEqual([]);
    });

    it('reads only committed rows through the global client, even if Prisma batches the reads', async () => {
      const { database, client: prisma } = opened;
      await prisma.stock.create({ data: article('old') });
      let found: unknown;
      await runHandler(database, async (tx) => {
        await tx.stock.create({ data: article('new') });
        found = await Promise.all(['old', 'new'].map((sku) => prisma.stock.findUnique({ where: { sku } })));
      });
      expect([found, await shop.skus()]).toEqual([
        [article('old'), null],
        ['new', 'old'],
      ]);
    });

    it('can roll back a nested transaction', async () => {
      await runHandler(opened.database, async (tx) => {
        const nested = tx.$transaction((inner) => inner.stock.createMany({ data: [article('inner'), article('inner')] }));
        await expect(nested).rejects.toMatchObject({ code: 'P2002' });
        await tx.stock.create({ data: article('outer') });
      });
      expect(await shop.skus()).toEqual(['outer']);
    });
  });
}

describeShop('the options of a Prisma client', postgres, (shop) => {
  const open = (transactionOptions: { timeout?: number; isolationLevel?: 'Serializable' }) => {
    const pool = pgPool(shop.url());
    return { pool, prisma: new PrismaClient({ adapter: new PrismaPg(pool), transactionOptions }) };
  };

  it('keep its extensions in tx, but not its transaction timeout', async () => {
    const { pool, prisma } = open({ timeout: 1 });
    const extended = prisma.$extends({ result: { stock: { label: { needs: { sku: true }, compute: ({ sku }) => `label of ${sku}` } } } });
    let label: string | undefined;
    const response = await runHandler({ ...prismaDatabase(extended, pool), isolationLevel: 'READ COMMITTED' }, async (tx) => {
      await pause(20);
      ({ label } = await tx.stock.create({ data: article('tea') }));
    });
    await pool.end();
    expect([response.status, label]).toEqual([204, 'label of tea']);
  });

  it('fail the start if they set an isolation level, or another pool', async () => {
    const { pool, prisma } = open({ isolationLevel: 'Serializable' });
    const other = open({});
    const start = (client: PrismaClient) =>
      createParticipant({
        name: 'shop',
        keys: KEY,
        database: { ...prismaDatabase(client, pool), isolationLevel: 'READ COMMITTED' },
      }).start();
    await expect(start(prisma)).rejects.toThrow('database.isolationLevel');
    await expect(start(other.prisma)).rejects.toThrow('Give the result of guardPool to the database client');
    await Promise.all([pool.end(), other.pool.end()]);
  });
});

describeShop('a handler with Drizzle', postgres, (shop) => {
  const stock = pgTable('stock', { sku: varchar().primaryKey(), available: integer(), reserved: integer(), sold: integer() });
  let opened: ReturnType<typeof openDrizzle>;
  beforeAll(() => {
    opened = openDrizzle(shop.url());
  });
  afterAll(() => opened.close());

  it('can roll back a nested transaction', async () => {
    await runHandler(opened.database, async (tx) => {
      await expect(tx.transaction((inner) => inner.insert(stock).values([article('inner'), article('inner')]))).rejects.toThrow();
      await tx.insert(stock).values(article('outer'));
    });
    expect(await shop.skus()).toEqual(['outer']);
  });

  it('can read through the global client with a common table expression, but not write', async () => {
    const { database, client: db } = opened;
    const read = db.$with('found').as(db.select().from(stock));
    const write = db.$with('added').as(db.insert(stock).values(article('tea')).returning());
    expect(await runHandler(database, () => db.with(read).select().from(read))).toEqual({ status: 204 });
    expect(await runHandler(database, () => db.with(write).select().from(write))).toMatchObject(namesTx);
    expect(await shop.skus()).toEqual([]);
  });
});

describeShop('a handler with MikroORM', postgres, (shop) => {
  const amount = { type: 'integer' } as const;
  const properties = { sku: { type: 'string', primary: true }, available: amount, reserved: amount, sold: amount } as const;
  const Stock = new EntitySchema<ReturnType<typeof article>>({ name: 'Stock', properties });

  it('includes the writes that the unit of work flushes after the handler, and fails with them', async () => {
    const { database, close } = await openMikro(shop.url(), [Stock]);
    const create = () => runHandler(database, async (em) => em.create(Stock, article('tea')));
    const statuses = [(await create()).status, (await create()).status];
    await close();
    expect([statuses, await shop.skus()]).toEqual([[204, 500], ['tea']]);
  });
});

for (const { name, server, open, execute } of [...adapters, ...drivers]) {
  describeShop(`a participant with ${name}`, usuallyOn({ name, server }), (shop) => {
    it('makes declared movements, records them through tx, and never oversells', async () => {
      await shop.query("INSERT INTO stock VALUES ('tea', 20, 0, 0), ('recorded', 0, 0, 0)");
      const { database, close } = await open(shop.url());
      const stock = placesOf('stock', { columns: ['available', 'sold'], refuse: 'OUT_OF_STOCK' });
      const participant = createParticipant({ name: 'shop', keys: KEY, database, places: [stock], logger: quiet });
      participant.step('take', { moves: { action: () => move(1, stock.available('tea'), stock.sold('tea')) } });
      participant.onMovement(stock, (made, tx) => execute(tx, `UPDATE stock SET sold = sold + ${made.length} WHERE sku = 'recorded'`));
      const responses = await Promise.all(Array.from({ length: 30 }, () => callStep(participant, 'shop.take')));
      await participant.stop();
      await close();
      const count = (outcome: unknown) => responses.filter(({ code, status }) => (code ?? status) === outcome).length;
      expect([count(204), count('OUT_OF_STOCK')]).toEqual([20, 10]);
      expect(await shop.query('SELECT available, sold FROM stock')).toEqual(Array(2).fill({ available: 0, sold: 20 }));
    });

    it('names tx if the work of transaction() writes through the global client', async () => {
      const { database, client, close } = await open(shop.url());
      const participant = createParticipant({ name: 'shop', keys: KEY, database, logger: quiet });
      const written = participant.transaction(() => execute(client, "INSERT INTO stock VALUES ('tea', 0, 0, 0)"));
      await expect(written.finally(() => participant.stop().then(close))).rejects.toThrow('Use the `tx`');
    });
  });
}
