/** In production, a try cannot get around its transaction by reading through the global client, or by writing to another database. */
import { randomUUID } from 'node:crypto';
import { BusinessRejection, createParticipant, type Database, outsideHandler } from 'assent/participant/standalone';
import { Latch } from '../../libs/participant/test/support/latch.js';
import { keptLog } from '../../libs/participant/test/support/plain-pools.js';
import { useProductionMode } from '../../libs/participant/test/support/production-mode.js';
import { postgres, type TestDatabase } from '../support/databases.js';
import { adapters, drivers, openPrisma } from './support/adapters.js';
import { recipes } from './support/recipes.js';
import { article, callStep, describeShop, KEY, runHandler } from './support/shop.js';
import { type Stack, usuallyOn } from './support/stack.js';

useProductionMode();

type Opened = Awaited<ReturnType<Stack['open']>>;
type Handler = (tx: unknown) => PromiseLike<unknown>;

const insert = (sku: string) => `INSERT INTO stock VALUES ('${sku}', 0, 0, 0)`;
const soldOut = () => Promise.reject(new BusinessRejection('SOLD_OUT', 'Sold out'));

/** A participant with one TCC branch, whose handlers each call supplies. */
function openShop(database: Database<unknown>) {
  const log = keptLog();
  const handlers = new Map<string, Handler>();
  const participant = createParticipant({ name: 'shop', keys: KEY, database, lockWaitMs: 60_000, logger: log });
  const run = async (_: unknown, { gid, tx }: { gid: string; tx: unknown }) => void (await handlers.get(gid)?.(tx));
  participant.tcc('seat', { try: run, confirm: run, cancel: run });
  return {
    log,
    stop: () => participant.stop(),
    async call(handler: Handler, op = 'try', gid: string = randomUUID()): Promise<unknown> {
      handlers.set(gid, handler);
      const { code, status } = await callStep(participant, 'shop.seat', {}, { gid, op });
      return code ?? status;
    },
  };
}

for (const stack of [...adapters, ...drivers, ...recipes])
  describeShop(stack.name, usuallyOn(stack), (tables, server) => {
    const { execute } = stack;
    let own: Opened;
    let shop: ReturnType<typeof openShop>;
    beforeEach(async () => {
      own = await stack.open(tables.url());
    });
    afterEach(() => shop.stop().then(() => own.close()));

    /** Not every client returns its rows through `execute`, so the statement fails if it finds two. */
    const seesTwoRows = () =>
      execute(own.client, 'SELECT (SELECT sku FROM stock) AS sku').then(
        () => false,
        () => true,
      );

    /** Two tries each insert a row after both have read the table. Returns how often they have run. */
    async function raceAfterReads(): Promise<number> {
      const reads = [new Latch(), new Latch()];
      let runs = 0;
      const book = (read: Latch) =>
        shop.call(async (tx) => {
          runs += 1;
          await execute(own.client, 'SELECT sku FROM stock');
          read.open();
          await Promise.all(reads.map(({ opened }) => opened));
          await execute(tx, insert(randomUUID()));
        });
      expect(await Promise.all(reads.map(book))).toEqual([204, 204]);
      return runs;
    }

    it('lets SERIALIZABLE see a conflict with a read through the global client', async () => {
      shop = openShop({ ...own.database, isolationLevel: 'SERIALIZABLE' });
      expect(await raceAfterReads()).toBeGreaterThan(2);
    });

    it('answers parallel and unawaited reads under SERIALIZABLE, and still refuses a write', async () => {
      shop = openShop({ ...own.database, isolationLevel: 'SERIALIZABLE' });
      const read = async () => void (await execute(own.client, 'SELECT sku FROM stock'));
      const unawaited: Promise<unknown>[] = [];
      const lookUp = () => Promise.all([read(), read()]).then(() => unawaited.push(read(), read().then(read)));
      expect([await shop.call(lookUp), await shop.call(() => lookUp().then(soldOut))]).toEqual([204, 'SOLD_OUT']);
      await Promise.all(unawaited);
      expect(await shop.call(() => execute(own.client, insert('tea')))).toBe('handler_invalid');
    });

    it('shows only committed rows to such a read under READ COMMITTED', async () => {
      shop = openShop({ ...own.database, isolationLevel: 'READ COMMITTED' });
      const seen: boolean[] = [];
      await shop.call(async (tx) => {
        for (const sku of ['tea', 'milk']) await execute(tx, insert(sku));
        seen.push(await seesTwoRows());
      });
      expect([...seen, await seesTwoRows()]).toEqual([false, true]);
    });

    it('logs a deadlock, after which both tries succeed', async () => {
      shop = openShop({ ...own.database, isolationLevel: 'READ COMMITTED' });
      for (const sku of ['tea', 'milk']) await tables.query(insert(sku));
      const locks = [new Latch(), new Latch()];
      const sell = async (tx: unknown, skus: string[], lock?: Latch) => {
        for (const sku of skus) {
          await execute(tx, `UPDATE stock SET sold = sold + 1 WHERE sku = '${sku}'`);
          lock?.open();
          await Promise.all(locks.map(({ opened }) => opened));
        }
      };
      const carts = [shop.call((tx) => sell(tx, ['tea', 'milk'], locks[0])), shop.call((tx) => sell(tx, ['milk', 'tea'], locks[1]))];
      expect(await Promise.all(carts)).toEqual([204, 204]);
      expect(shop.log.lines).toEqual([expect.stringContaining('shop.seat try: it has lost a deadlock')]);
    });

    describe('with a guarded pool for another database', () => {
      let database: TestDatabase;
      let tenant: Opened;
      beforeAll(async () => {
        database = await server.createDatabase();
        tenant = await stack.open(database.url);
        await execute(tenant.client, 'CREATE TABLE audit (name VARCHAR(20) PRIMARY KEY)');
      });
      afterAll(async () => {
        await tenant.close();
        await database.drop();
      });
      const write = async (name: string) => void (await execute(tenant.client, `INSERT INTO audit VALUES ('${name}')`));

      it("refuses a try's write, but takes its read, its write in outsideHandler and that of a confirm", async () => {
        shop = openShop(own.database);
        expect(await shop.call(() => write('order').catch(() => undefined))).toBe('handler_invalid');
        expect(shop.log.lines.join()).toContain('Use schemas or row-level security');
        const gid = randomUUID();
        const lookUp = () => execute(tenant.client, 'SELECT name FROM audit').then(() => outsideHandler(() => write('audit')));
        expect(await shop.call(lookUp, 'try', gid)).toBe(204);
        // This would be a duplicate if the try had written its row.
        expect(await shop.call(() => write('order'), 'confirm', gid)).toBe(204);
        for (const name of ['audit', 'order']) await expect(write(name)).rejects.toBeDefined();
      });
    });
  });

describeShop("Prisma's merged lookups under SERIALIZABLE", postgres, (tables) => {
  it.each(['handler', 'request'])("show a handler's row to it alone, if the %s asks first in their tick", async (first) => {
    const { database, client: prisma, close } = openPrisma(tables.url());
    const [written, due] = [new Latch(), new Latch()];
    const seen: Record<string, boolean> = {};
    const lookUp = async (name: string) => {
      await due.opened;
      if (name !== first) await Promise.resolve();
      seen[name] = (await prisma.stock.findUnique({ where: { sku: 'tea' } })) !== null;
    };
    const request = lookUp('request');
    const handled = runHandler({ ...database, isolationLevel: 'SERIALIZABLE' }, async (tx) => {
      await tx.stock.create({ data: article('tea') });
      written.open();
      await Promise.all([lookUp('handler'), request]);
    });
    await written.opened;
    due.open();
    await handled.finally(close);
    expect(seen).toEqual({ handler: true, request: false });
  });
});
