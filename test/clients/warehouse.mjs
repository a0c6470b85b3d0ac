/**
 * The warehouse of the fault campaign (test/faults/src/warehouse) with another database client: Prisma behind `node:http` on PostgreSQL, and
 * Drizzle behind Hono on MariaDB. It is in this folder because of its packages, and uses the build of the libraries.
 */
import { createServer } from 'node:http';
import {
  BusinessRejection,
  createParticipant,
  drizzleDatabase,
  guardPool,
  prismaDatabase,
} from '../../dist/libs/participant/src/bindings/standalone/index.js';
import { schemaStatements } from '../../dist/libs/participant/src/databases/schema/index.js';

const { WAREHOUSE_NAME: name, WAREHOUSE_PORT: port, WAREHOUSE_DATABASE_URL: url, WAREHOUSE_KEY: keys, WAREHOUSE_STOCK } = process.env;

async function withPrisma() {
  const [{ default: pg }, { PrismaPg }, { PrismaClient }] = await Promise.all(
    ['pg', '@prisma/adapter-pg', '@generated/postgresql'].map((name) => import(name)),
  );
  const pool = guardPool(new pg.Pool({ connectionString: url }));
  const prisma = new PrismaClient({ adapter: new PrismaPg(pool) });
  return {
    server: 'postgres',
    database: prismaDatabase(prisma, pool),
    async transfer(tx, { sku, quantity }, from, to) {
      const data = { [from]: { decrement: quantity }, [to]: { increment: quantity } };
      return (await tx.stock.updateMany({ where: { sku, [from]: { gte: quantity } }, data })).count;
    },
    serve(participant) {
      const showStock = (response) =>
        prisma.stock.findMany().then(
          (rows) => response.end(JSON.stringify(rows)),
          () => response.writeHead(500).end(),
        );
      createServer((request, response) => participant.listener(request, response, () => showStock(response))).listen(port, '127.0.0.1');
    },
  };
}

async function withDrizzle() {
  const packages = ['mysql2/promise', 'drizzle-orm', 'drizzle-orm/mysql2', 'drizzle-orm/mysql-core', 'hono', '@hono/node-server'];
  const [mysql, { and, eq, gte, sql }, { drizzle }, { int, mysqlTable, text }, { Hono }, { serve }] = await Promise.all(
    packages.map((name) => import(name)),
  );
  const stock = mysqlTable('stock', { sku: text(), available: int(), reserved: int(), sold: int() });
  const pool = guardPool(mysql.createPool({ uri: url }));
  const db = drizzle(pool);
  return {
    server: 'mysql',
    database: drizzleDatabase(db, pool),
    async transfer(tx, { sku, quantity }, from, to) {
      const changes = { [from]: sql`${stock[from]} - ${quantity}`, [to]: sql`${stock[to]} + ${quantity}` };
      const [{ affectedRows }] = await tx
        .update(stock)
        .set(changes)
        .where(and(eq(stock.sku, sku), gte(stock[from], quantity)));
      return affectedRows;
    },
    serve(participant) {
      const app = new Hono()
        .post('/assent/*', (c) => participant.fetch(c.req.raw))
        .get('/stock', async (c) => c.json(await db.select().from(stock)));
      serve({ fetch: app.fetch, port: Number(port), hostname: '127.0.0.1' });
    },
  };
}

/** The campaign kills no process during its first start. */
async function createTables({ server, database: { pool } }) {
  if (await pool.query('SELECT 1 FROM stock').catch(() => false)) return;
  for (const statement of await schemaStatements({ database: server })) await pool.query(statement);
  await pool.query(
    'CREATE TABLE stock (sku VARCHAR(50) NOT NULL PRIMARY KEY, available INT NOT NULL, reserved INT NOT NULL, sold INT NOT NULL)',
  );
  for (const [sku, units] of Object.entries(JSON.parse(WAREHOUSE_STOCK)))
    await pool.query(`INSERT INTO stock VALUES ('${sku}', ${units}, 0, 0)`);
}

const client = await (url.startsWith('postgresql:') ? withPrisma() : withDrizzle());
await createTables(client);

function moving(from, to) {
  return async (line, { tx }) => {
    if ((await client.transfer(tx, line, from, to)) === 0) throw new BusinessRejection('OUT_OF_STOCK', `too few ${line.sku} are ${from}`);
  };
}

const warehouse = createParticipant({ name, keys, database: { ...client.database, isolationLevel: 'READ COMMITTED' } });
warehouse.tcc('reserve', {
  try: moving('available', 'reserved'),
  confirm: moving('reserved', 'sold'),
  cancel: moving('reserved', 'available'),
});
warehouse.step('sell', { action: moving('available', 'sold'), compensate: moving('sold', 'available') });
await warehouse.start();
client.serve(warehouse);
