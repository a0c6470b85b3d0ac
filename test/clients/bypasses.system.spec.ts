/** Writes that bypass a handler's transaction: late ones, those on a second pool, those of a flush, and those that a fallback repeats. */
import { EntitySchema, type EventSubscriber } from '@mikro-orm/postgresql';
import { BusinessRejection } from 'assent/participant/standalone';
import type pg from 'pg';
import { runOnTransactionRollback } from 'typeorm-transactional';
import { Latch } from '../../libs/participant/test/support/latch.js';
import { describeInMatrix, mariadb, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { adapters, drivers, openPrisma, openPrismaOnMariadb, pgPool } from './support/adapters.js';
import { bypassChecks, type Clients, NOTE_TABLE } from './support/bypass-checks.js';
import { openMikro, recipes } from './support/recipes.js';
import { article, describeShop, runHandler } from './support/shop.js';
import type { Stack } from './support/stack.js';
import { transactionalLibraries } from './support/transactional.js';

const opened: { close(): unknown }[] = [];
afterEach(async () => {
  for (const client of opened.splice(0)) await client.close();
});

function closedLater<Opened extends { close(): unknown }>(one: Opened): Opened {
  opened.push(one);
  return one;
}

const soldOut = () => Promise.reject(new BusinessRejection('SOLD_OUT', 'Sold out'));
const insert = (sku: string) => `INSERT INTO stock VALUES ('${sku}', 0, 0, 0)`;

function describeBypasses(stack: Stack): void {
  const { name, server, open, execute } = stack;
  describeShop(`the library with ${name}`, server, (shop) => {
    let clients: Clients;
    const both: { close(): unknown }[] = [];
    beforeAll(async () => {
      await shop.query(NOTE_TABLE);
      // typeorm-transactional has one data source per process.
      const other = name === 'typeorm-transactional' ? drivers.find((driver) => driver.server === server)! : stack;
      const [first, second] = [await open(shop.url()), await other.open(shop.url())];
      both.push(first, second);
      clients = {
        ...first,
        second: second.client,
        execute: (through, sql) => (through === second.client ? other.execute : execute)(through, sql),
        async takeNotes() {
          const rows = await shop.query<{ name: string }>('SELECT name FROM note ORDER BY name');
          await shop.query('DELETE FROM note');
          return rows.map((row) => row.name);
        },
      };
    });
    afterAll(() => Promise.all(both.map(async (one) => one.close())));
    it.each(Object.entries(bypassChecks))('%s', (_, check) => check(clients));
  });
}

const usual = [...drivers, recipes[0]!];
for (const stack of usual) describeBypasses(stack);
describeInMatrix('further clients', () => {
  for (const stack of [...adapters, ...recipes, ...transactionalLibraries]) if (!usual.includes(stack)) describeBypasses(stack);
});

describeShop('a second pool', postgres, (shop) => {
  const pools = async () => {
    const second = pgPool(shop.url());
    closedLater({ close: () => second.end() });
    return { database: closedLater(await drivers[0]!.open(shop.url())).database, second };
  };

  it('refuses a write that the handler has not awaited, and one through a function', async () => {
    const { database, second } = await pools();
    await shop.query(`CREATE FUNCTION add_tea() RETURNS void LANGUAGE sql AS $$ ${insert('tea')} $$`);
    let written: Promise<unknown> | undefined;
    await runHandler(database, () => {
      written = second.query(insert('milk')).catch(({ name }: Error) => name);
      return soldOut();
    });
    expect(await written).toBe('OutsideTransactionError');
    expect(await runHandler(database, () => second.query('SELECT add_tea()'))).toMatchObject({ code: 'handler_invalid' });
    expect(await shop.skus()).toEqual([]);
  });

  it('refuses a transaction', async () => {
    const { database, second } = await pools();
    const response = await runHandler(database, async () => {
      const connection: pg.PoolClient = await second.connect();
      for (const sql of ['BEGIN', insert('tea'), 'COMMIT']) await connection.query(sql);
    });
    expect([response.code, await shop.skus()]).toEqual(['handler_invalid', []]);
  });
});

for (const [server, open] of [
  [postgres, openPrisma],
  [mariadb, openPrismaOnMariadb as unknown as typeof openPrisma],
] as const) {
  describeShop('a handler with Prisma', server, (shop) => {
    const data = article('tea');

    it('can fall back to tx after a refused write or transaction', async () => {
      const { database, client: prisma } = closedLater(open(shop.url()));
      const create = (client: Pick<typeof prisma, 'stock'>, sku: string) => client.stock.create({ data: article(sku) });
      const response = await runHandler(database, async (tx) => {
        await create(prisma, 'milk').catch(() => create(tx, 'milk'));
        await prisma.$transaction((other) => create(other, 'tea')).catch(() => create(tx, 'tea'));
      });
      const dropped = await runHandler(database, (tx) => prisma.$transaction((other) => create(other, 'a')).catch(() => create(tx, 'b')));
      expect([response.status, dropped.code, await shop.skus()]).toEqual([204, 'handler_invalid', ['milk', 'tea']]);
    });

    it('fails instead of being rejected if it disconnects its own client', async () => {
      const { database, client: prisma } = closedLater(open(shop.url()));
      const response = await runHandler(database, async (tx) => {
        await tx.stock.create({ data });
        await prisma.$disconnect();
      });
      const ownRollback = await runHandler(database, (tx) => tx.$executeRaw`ROLLBACK`);
      expect([response.status, ownRollback.code, await shop.skus()]).toEqual([500, 'handler_invalid', []]);
    });
  });
}

/** Makes the COMMIT of a transaction fail that has inserted this article. */
const DOOMED = 'doomed';
const FAIL_AT_COMMIT = [
  "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no commit'; END $$",
  `CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON stock INITIALLY DEFERRED FOR EACH ROW WHEN (NEW.sku = '${DOOMED}') EXECUTE FUNCTION fail()`,
];

describeShop('the hooks of a client', postgres, (shop) => {
  beforeAll(async () => {
    for (const sql of FAIL_AT_COMMIT) await shop.query(sql);
  });
  const number = { type: 'number' } as const;
  const Stock = new EntitySchema<ReturnType<typeof article>>({
    name: 'Stock',
    properties: { sku: { type: 'string', primary: true }, available: number, reserved: number, sold: number },
  });

  it.each([
    ['tea', 204, ['late', 'tea']],
    ['throwing', 500, []],
    [DOOMED, 500, ['rolled back']],
  ])("write from MikroORM's final flush of %s only after a commit", async (sku, status, skus) => {
    const { database, client } = closedLater(await openMikro(shop.url(), [Stock]));
    const [responded, rolledBack] = [new Latch(), new Latch()];
    let late: Promise<unknown> | undefined;
    const subscriber: EventSubscriber = {
      async beforeCreate() {
        late = responded.opened.then(() => client.execute(insert('late'))).catch(() => undefined);
        await client.execute('SELECT 1');
        if (sku === 'throwing') throw new Error('no');
      },
      async afterTransactionRollback() {
        if (sku === DOOMED) await client.execute(insert('rolled back')).finally(() => rolledBack.open());
      },
    };
    client.getEventManager().registerSubscriber(subscriber);
    const response = await runHandler(database, async (em) => void em.create(Stock, article(sku)));
    if (sku === DOOMED) await rolledBack.opened;
    setImmediate(() => responded.open());
    await late;
    expect([response.status, await shop.skus()]).toEqual([status, skus]);
  });

  it.each(['rejected', DOOMED])("write from typeorm-transactional's rollback hook for an article that is %s", async (sku) => {
    const { open, execute } = transactionalLibraries.find(({ name, server }) => name === 'typeorm-transactional' && server === postgres)!;
    const { database, client } = closedLater(await open(shop.url()));
    await runHandler(database, async (tx) => {
      runOnTransactionRollback(() => void execute(client, insert('rolled back')));
      await execute(tx, insert(sku));
      if (sku !== DOOMED) await soldOut();
    });
    await until('the write of the hook', async () => (await shop.skus()).length > 0);
    expect(await shop.skus()).toEqual(['rolled back']);
  });
});
