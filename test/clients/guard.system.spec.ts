/** The guard in the setups of real applications: shutdowns, second clients, shared queues, tenants and connections that stay in use. */
import { BusinessRejection, createParticipant, type Database, outsideHandler } from 'assent/participant/standalone';
import { sql } from 'drizzle-orm';
import { int, mysqlTable } from 'drizzle-orm/mysql-core';
import type { MySql2Database } from 'drizzle-orm/mysql2';
import type pg from 'pg';
import { Latch } from '../../libs/participant/test/support/latch.js';
import { mariadb, postgres } from '../support/databases.js';
import { adapters, drivers, openDrizzle, openPrisma, openPrismaOnMariadb } from './support/adapters.js';
import { recipes } from './support/recipes.js';
import { article, callStep, describeShop, KEY, quiet, runHandler } from './support/shop.js';
import { POOL_SIZE, type Stack } from './support/stack.js';

const invalid = (words: string) => ({ status: 409, code: 'handler_invalid', message: expect.stringContaining(words) as string });
const INSERT = "INSERT INTO stock VALUES ('tea', 0, 0, 0)";

function stackOf(name: string, server: Stack['server']): Stack {
  return [...adapters, ...drivers, ...recipes].find((one) => one.name === name && one.server === server)!;
}

const clients: { close(): unknown }[] = [];
afterEach(async () => {
  for (const client of clients.splice(0)) await client.close();
});

function closedLater<Opened extends { close(): unknown }>(opened: Opened): Opened {
  clients.push(opened);
  return opened;
}

for (const [server, open] of [
  [postgres, openPrisma],
  [mariadb, openPrismaOnMariadb as unknown as typeof openPrisma],
] as const) {
  describeShop('the guard with Prisma', server, (shop) => {
    const data = article('tea');

    it('fails a call whose client is disconnected, even if the handler turns every error into a rejection', async () => {
      const { database, client: prisma } = closedLater(open(shop.url()));
      const running = new Latch();
      const disconnected = running.opened.then(() => prisma.$disconnect());
      const response = await runHandler(database, async (tx) => {
        await tx.stock.create({ data });
        running.open();
        await disconnected;
        await tx.stock.findMany().catch(() => Promise.reject(new BusinessRejection('UNKNOWN', 'no such article')));
      });
      expect([response.status, await shop.skus()]).toEqual([500, []]);
    });

    it("fails a call that exceeds Prisma's own transaction timeout", async () => {
      const { database, client: prisma } = closedLater(open(shop.url()));
      let timeout = 60_000;
      const hasty: typeof database = {
        ...database,
        transaction: (work) => prisma.$transaction(work, { timeout }).finally(() => (timeout = 50)),
      };
      const response = await runHandler(hasty, async (tx) => {
        for (;;) await tx.stock.findMany();
      });
      expect(response.status).toBe(500);
    });

    it('rejects a write through a second client for the same database, but lets it read', async () => {
      const [{ database }, { client: second }] = [closedLater(open(shop.url())), closedLater(open(shop.url()))];
      expect(await runHandler(database, () => second.stock.create({ data }))).toMatchObject(invalid('`tx`'));
      expect([await runHandler(database, () => second.stock.findMany()), await shop.skus()]).toEqual([{ status: 204 }, []]);
    });

    it.each(['handler', 'request'])('tells a handler from a request in the same tick, if the %s comes first', async (first) => {
      const { database, client: prisma } = closedLater(open(shop.url()));
      const cached = new Latch();
      const write = async (sku: string) => {
        await (sku === first ? cached.opened : cached.opened.then(() => undefined));
        await prisma.$transaction([prisma.stock.create({ data: article(sku) })]);
      };
      const handler = () => Promise.all([write('handler'), Promise.resolve(cached.open())]);
      const [response] = await Promise.all([runHandler(database, handler), write('request')]);
      expect([response, await shop.skus()]).toMatchObject([invalid('`tx`'), ['request']]);
    });

    it('lets code write in outsideHandler', async () => {
      const { database, client: prisma } = closedLater(open(shop.url()));
      const response = await runHandler(database, () => outsideHandler(() => prisma.stock.create({ data })));
      expect([response.status, await shop.skus()]).toEqual([204, ['tea']]);
    });
  });
}

for (const { name, server, open, execute } of [...drivers, stackOf('mariadb', mariadb)]) {
  describeShop(`the guard with ${name}`, server, (shop) => {
    it('serves reads through the global client although the application keeps connections', async () => {
      const { database, client } = closedLater(await open(shop.url()));
      const pool = database.pool as Record<'connect' | 'getConnection', () => Promise<{ release(): void }>>;
      const kept = await Promise.all([1, 2].map(() => pool[server === postgres ? 'connect' : 'getConnection']()));
      const participant = createParticipant({ name: 'shop', keys: KEY, database, logger: quiet });
      participant.step('read', { action: async () => void (await execute(client, 'SELECT 1')), compensate: 'none' });
      const responses = await Promise.all(Array.from({ length: 12 }, () => callStep(participant, 'shop.read')));
      await participant.stop();
      for (const connection of kept) connection.release();
      expect(responses).toEqual(Array(12).fill({ status: 204 }));
    });

    it('is not misled by strings and comments in a read', async () => {
      const { database, client } = closedLater(await open(shop.url()));
      const run = (text: string) => runHandler(database, () => execute(client, text));
      for (const text of ["SELECT 'a; b', 'it''s; for update', 'get_lock('", '/* a; b */ SELECT 1; -- c', 'EXPLAIN SELECT 1'])
        expect([text, await run(text)]).toEqual([text, { status: 204 }]);
      expect(await run(`SELECT ';' /* ' */; COMMIT; ${INSERT}`)).toMatchObject(invalid('`tx`'));
    });

    if (server === mariadb) {
      it('shortens lock waits only for handlers', async () => {
        const { database, client } = closedLater(await open(shop.url()));
        const record = (through: unknown, sku: string) =>
          execute(through, `INSERT INTO stock SELECT '${sku}', @@innodb_lock_wait_timeout, @@lock_wait_timeout, 0`);
        for (const round of [1, 2]) {
          await runHandler(database, (tx) => record(tx, `inside ${round}`));
          await Promise.all(Array.from({ length: POOL_SIZE }, (_, n) => record(client, `outside ${round} ${n}`)));
        }
        const usual = 'available = @@GLOBAL.innodb_lock_wait_timeout AND reserved = @@GLOBAL.lock_wait_timeout';
        expect(await shop.query(`SELECT sku, available FROM stock WHERE NOT (${usual}) ORDER BY sku`)).toEqual(
          [1, 2].map((round) => ({ sku: `inside ${round}`, available: 2 })),
        );
      });
    }
  });
}

describeShop('the guard with Drizzle', mariadb, (shop) => {
  it('loses no connection to a rejected iterator', async () => {
    const { database, client } = closedLater(await stackOf('Drizzle', mariadb).open(shop.url()));
    const iterate = () =>
      (client as MySql2Database)
        .select()
        .from(mysqlTable('stock', { sold: int() }))
        .iterator()
        .next();
    for (let call = 0; call <= POOL_SIZE; call += 1) expect(await runHandler(database, iterate)).toMatchObject(invalid('cursor'));
  });
});

describeShop('the guard', postgres, (shop) => {
  it.each(['Drizzle', 'Knex'])("points from %s's tx.rollback() to BusinessRejection", async (name) => {
    const { database } = closedLater(await stackOf(name, postgres).open(shop.url()));
    expect(await runHandler(database, async (tx) => (tx as { rollback(): unknown }).rollback())).toMatchObject(
      invalid('BusinessRejection'),
    );
  });

  it('rejects a notification through the global client', async () => {
    const { database, client } = closedLater(openDrizzle(shop.url()));
    expect(await runHandler(database, () => client.execute(sql`SELECT pg_notify('a', 'b')`))).toMatchObject(invalid('`tx`'));
  });

  it('lets a handler recover from its own NOWAIT', async () => {
    const { database } = closedLater(openDrizzle(shop.url()));
    await shop.query(INSERT);
    const locker = await (database.pool as pg.Pool).connect();
    await locker.query('BEGIN; SELECT 1 FROM stock FOR UPDATE');
    const lock = sql`SELECT 1 FROM stock FOR UPDATE NOWAIT`;
    const response = await runHandler(database, (tx) => expect(tx.transaction((inner) => inner.execute(lock))).rejects.toThrow());
    locker.release(true);
    expect(response).toEqual({ status: 204 });
  });

  it('selects the tenant in beforeHandler', async () => {
    const { database: plain } = closedLater(openPrisma(shop.url()));
    const database: typeof plain = {
      ...plain,
      beforeHandler: (tx, { payload }) => tx.$executeRaw`SELECT set_config('app.tenant', ${(payload as { tenant: string }).tenant}, true)`,
    };
    const participant = createParticipant({ name: 'shop', keys: KEY, database, logger: quiet });
    participant.step('add', {
      action: (_, { tx }) => tx.$executeRaw`INSERT INTO stock VALUES (current_setting('app.tenant'), 0, 0, 0)`,
      compensate: 'none',
    });
    await Promise.all(['acme', 'globex'].map((tenant) => callStep(participant, 'shop.add', { tenant })));
    await participant.stop();
    expect(await shop.skus()).toEqual(['acme', 'globex']);
  });

  it('lets an adapter change settings for the transaction, but not for the session', async () => {
    const { database, client: db } = closedLater(openDrizzle(shop.url()));
    const wrapped = (isLocal: string): typeof database => ({
      ...database,
      transaction: (work) =>
        db.transaction((tx) => tx.execute(sql.raw(`SELECT set_config('app.tenant', 'acme', ${isLocal})`)).then(() => work(tx))),
    });
    await runHandler(wrapped('TRUE'), (tx) => tx.execute(sql`INSERT INTO stock VALUES (current_setting('app.tenant'), 0, 0, 0)`));
    expect(await shop.skus()).toEqual(['acme']);
    await expect(start(wrapped('FALSE'))).rejects.toThrow('whose last argument is not true');
  });

  it('names the schema that has the tables', async () => {
    const { database } = closedLater(openDrizzle(`${shop.url()}?options=-csearch_path%3Delsewhere`));
    await expect(start(database)).rejects.toThrow("guardPool(pool, { schema: 'public' })");
  });
});

function start<Tx>(database: Database<Tx>): Promise<void> {
  return createParticipant({ name: 'shop', keys: KEY, database, logger: quiet }).start();
}
