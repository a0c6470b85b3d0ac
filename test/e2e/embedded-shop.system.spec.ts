/** A small shop on a plain pool of `pg`, whose embedded coordinator shares its PostgreSQL database, written as the guides describe it. */
import { AssentClient } from 'assent/client';
import {
  BusinessRejection,
  createParticipant,
  guardPool,
  move,
  placesOf,
  poolDatabase,
  type StandaloneOptions,
} from 'assent/participant/standalone';
import { TestCoordinator } from 'assent/testing';
import pg from 'pg';
import { z } from 'zod';
import { runCommand } from '../support/coordinator/run-command.js';
import { describeOn, inMatrix, itInMatrix, pgbouncer, postgres, type TestDatabase, type TestServer } from '../support/databases.js';
import { until } from '../support/until.js';
import { captureWarnings } from '../support/warnings.js';
import { type TestFolder, testFolder } from './support/coordinators.js';
import { variablesIn } from './support/embedded.js';

const Order = z.object({ id: z.string(), quantity: z.number() });
type Order = z.output<typeof Order>;

const PRICE = 10;
/** The coordinator has a table named `audit_log`, too. */
const TABLES = `CREATE TABLE stock (sku text PRIMARY KEY, available bigint NOT NULL, sold bigint NOT NULL);
  CREATE TABLE wallet (balance integer NOT NULL);
  CREATE TABLE orders (id text PRIMARY KEY, state text NOT NULL);
  CREATE TABLE audit_log (line text PRIMARY KEY)`;
const RESET = `DELETE FROM stock; DELETE FROM wallet; DELETE FROM orders; DELETE FROM audit_log;
  INSERT INTO stock VALUES ('tea', 5, 0); INSERT INTO wallet VALUES (30)`;
const BOOKS = `SELECT available::integer, sold::integer, balance, (SELECT count(*)::integer FROM orders WHERE state = 'paid') AS paid
  FROM stock, wallet`;
const untouched = { available: 5, sold: 0, balance: 30, paid: 0 };
const twoSold = { available: 3, sold: 2, balance: 10, paid: 1 };

const ignore = () => undefined;
const silent = { info: ignore, warn: ignore, error: ignore };

function openShop(config: pg.PoolConfig, coordinator: StandaloneOptions['coordinator']) {
  const pool = guardPool(new pg.Pool(config));
  const stock = placesOf('stock', { columns: ['available', 'sold'], refuse: 'OUT_OF_STOCK' });
  const database = { ...poolDatabase(pool), isolationLevel: 'READ COMMITTED' } as const;
  const shop = createParticipant({ name: 'shop', database, places: [stock], coordinator, logger: silent });
  const assent = new AssentClient({ coordinator: shop.coordinator });

  shop.step('take', { payload: Order, moves: { action: ({ quantity }) => move(quantity, stock.available('tea'), stock.sold('tea')) } });
  shop.step('charge', {
    payload: Order,
    async action({ id, quantity }, { tx }) {
      const { rowCount } = await tx.query('UPDATE wallet SET balance = balance - $1 WHERE balance >= $1', [quantity * PRICE]);
      if (rowCount === 0) throw new BusinessRejection('NO_FUNDS', 'The balance is too low');
      await tx.query("UPDATE orders SET state = 'paid' WHERE id = $1", [id]);
    },
    async compensate({ id, quantity }, { tx }) {
      await tx.query('UPDATE wallet SET balance = balance + $1', [quantity * PRICE]);
      await tx.query("UPDATE orders SET state = 'refunded' WHERE id = $1", [id]);
    },
  });
  shop.saga('checkout', { payload: Order }, async (order, saga) => {
    await saga.step('shop.take', order);
    if ((await saga.signal('approved', { timeoutMs: 120_000 })) === undefined) throw new BusinessRejection('NOT_APPROVED', order.id);
    await saga.step('shop.charge', order);
    const audit = async () => void (await pool.query('INSERT INTO audit_log VALUES ($1) ON CONFLICT DO NOTHING', [order.id]));
    await saga.run('audit', audit, { undo: 'none' });
  });

  const place = (order: Order, deadlineMs = 180_000) =>
    shop.transaction(async (tx) => {
      const checkout = assent.saga('checkout', { key: order.id, deadlineMs }).code('shop.checkout', order);
      await tx.query("INSERT INTO orders VALUES ($1, 'placed')", [order.id]);
      await shop.outbox.begin(tx, checkout);
      return checkout.gid;
    });
  const approve = (gid: string) => shop.transaction((tx) => shop.outbox.signal(tx, gid, 'approved', { by: 'ada' }));
  const books = async () => (await pool.query<typeof untouched>(BOOKS)).rows[0];
  const close = async () => {
    await shop.stop();
    await assent.close();
    await pool.end();
  };
  return { pool, shop, assent, place, approve, books, close };
}

let database: TestDatabase;
let app: ReturnType<typeof openShop>;

async function execute(sql: string): Promise<void> {
  const client = new pg.Client(database.url);
  await client.connect();
  await client.query(sql).finally(() => client.end());
}

function embedded(server: TestServer): void {
  let folder: TestFolder;
  const endOf = async (gid: string) => {
    await until('the saga has ended', async () => ['committed', 'aborted'].includes((await app.assent.get(gid))?.status ?? ''));
    return app.assent.get(gid);
  };

  beforeAll(() => {
    folder = testFolder();
    app = openShop({ connectionString: database.url }, { database: database.url, variables: variablesIn(folder) });
    return app.shop.start();
  });
  afterAll(async () => {
    await app.close();
    folder.remove();
  });

  it('commits an approved order', async () => {
    const gid = await app.place({ id: 'approved', quantity: 2 });
    await app.approve(gid);
    expect(await endOf(gid)).toMatchObject({ status: 'committed' });
    expect(await app.books()).toEqual(twoSold);
  });

  it('puts the goods back if the payment is rejected', async () => {
    const gid = await app.place({ id: 'expensive', quantity: 4 });
    await app.approve(gid);
    expect(await endOf(gid)).toMatchObject({ status: 'aborted', rejection: { code: 'NO_FUNDS' } });
    expect(await app.books()).toEqual(untouched);
  });

  if (server !== postgres) return;

  it('continues after the server has closed all connections', async () => {
    const gid = await app.place({ id: 'interrupted', quantity: 2 });
    await until('the goods are taken', async () => (await app.books())?.sold === 2);
    const others = 'pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()';
    await execute(`SELECT pg_terminate_backend(pid, 60000) FROM ${others}`);
    await app.approve(gid);
    expect(await endOf(gid)).toMatchObject({ status: 'committed' });
    expect(await app.books()).toEqual(twoSold);
  });
}

function underFaults(): void {
  let coordinator: TestCoordinator;

  beforeAll(() => {
    coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
    // Many applications make the driver return BIGINT as a bigint, which also affects the library's statements.
    const types = new pg.TypeOverrides();
    types.setTypeParser(pg.types.builtins.INT8, BigInt);
    app = openShop({ connectionString: database.url, types }, coordinator);
    return app.shop.start();
  });
  afterAll(() => app.close());
  captureWarnings('These handlers never ran in the scenario: shop.charge compensate');

  async function expectOutcomes(quantity: number, expected: readonly string[]): Promise<void> {
    const outcomes = new Set<string>();
    await coordinator.underEveryFault({
      before: () => app.pool.query(RESET),
      run: async () => app.approve(await app.place({ id: 'order', quantity }, 30_000)),
      async check({ error, transactions: [{ status }] }) {
        outcomes.add(status);
        expect([error, await app.books()]).toEqual([undefined, status === 'committed' ? twoSold : untouched]);
      },
      lateSignals: false,
    });
    expect([...outcomes].sort()).toEqual(expected);
  }

  it('sells an order completely or not at all', () => expectOutcomes(2, ['aborted', 'committed']));
  itInMatrix('undoes an order whose payment is rejected', () => expectOutcomes(4, ['aborted']));
}

function shopOn(server: TestServer): void {
  beforeAll(async () => {
    database = await server.createDatabase();
    await execute((await runCommand({}, 'schema', 'postgres')).lines.join('\n'));
    await execute(TABLES);
  });
  beforeEach(() => execute(RESET));
  afterAll(() => database.drop());

  describe('with an embedded coordinator', () => embedded(server));
  describe('under every fault', underFaults);
}

describeOn([postgres, inMatrix(pgbouncer)], 'A shop with one database', shopOn);
