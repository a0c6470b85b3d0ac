/** Each client for MySQL and each kind of local transaction, when the server rolls back without saying so. */
import { BusinessRejection, createParticipant, guardPool, move, placesOf, poolDatabase } from 'assent/participant/standalone';
import * as mariadb from 'mariadb';
import mysql from 'mysql2/promise';
import { Meddler } from '../../libs/participant/test/support/meddler.js';
import { callAt } from '../../libs/participant/test/support/plain-pools.js';
import { KEY, newGid } from '../../libs/participant/test/support/running-service.js';
import { createClusterDatabase, galera } from '../support/clusters.js';
import { describeOn, inMatrix, mariadb as mariadbServer, mysqlServer } from '../support/databases.js';
import { administer } from '../support/mysql-client.js';
import { adapters, drivers } from './support/adapters.js';
import { quiet } from './support/shop.js';
import type { Stack } from './support/stack.js';

const options = { name: 'shop', keys: KEY, logger: quiet, createTables: true };
const stock = placesOf('stock', { columns: ['available', 'sold'], refuse: 'OUT_OF_STOCK' });
const SELL = 'UPDATE stock SET sold = sold + 1 WHERE sku = ?';

let meddler: Meddler;
let url: string;
/** On Galera, it is connected to another member than the service. */
let observer: mysql.Connection;

function useDatabase(create: () => Promise<{ readonly urls: readonly string[]; drop(): Promise<void> }>): void {
  let database: Awaited<ReturnType<typeof create>>;
  beforeAll(async () => {
    database = await create();
    meddler = new Meddler(database.urls[0]!);
    url = await meddler.listen();
    observer = await mysql.createConnection(database.urls.at(-1)!);
    if (database.urls.length > 1) await observer.query('SET SESSION wsrep_sync_wait = 7');
    await observer.query('CREATE TABLE stock (sku VARCHAR(20) PRIMARY KEY, available INT NOT NULL, sold INT NOT NULL)');
  });
  beforeEach(() => observer.query("REPLACE INTO stock VALUES ('milk', 9, 0), ('tea', 9, 0)"));
  afterAll(async () => {
    await observer.end();
    await meddler.close();
    await database.drop();
  });
}

async function sold(): Promise<unknown[]> {
  const [rows] = await observer.query<mysql.RowDataPacket[]>('SELECT sold FROM stock ORDER BY sku');
  return rows.map((row) => row.sold as unknown);
}

async function openShop({ open, execute }: Stack) {
  const client = await open(url);
  const shop = createParticipant({ ...options, database: client.database, places: [stock], outcomes: { nats: null } });
  const sell = async (tx: unknown) => {
    for (const sku of ['milk', 'tea']) await execute(tx, mysql.format(SELL, [sku]));
  };
  let runs = 0;
  const rejectOnce = async (tx: unknown) => {
    await sell(tx);
    if (runs++ === 0) throw new BusinessRejection('OUT_OF_STOCK', 'no row has changed');
  };
  shop.step('sell', { action: (_payload, { tx }) => sell(tx), compensate: 'none' });
  shop.step('doubt', { action: (_payload, { tx }) => rejectOnce(tx), compensate: 'none' });
  shop.step('move', { moves: { action: () => ['milk', 'tea'].map((sku) => move(1, stock.available(sku), stock.sold(sku))) } });
  shop.onMessage('order.placed', { consumer: 'stock' }, (_event, { tx }) => sell(tx));
  await shop.start();
  const callTwice = async (step: string) => {
    const words = { gid: newGid(), contract: `shop.${step}`, op: 'action' };
    for (const attempt of [1, 2])
      expect(await callAt('http://localhost', { ...words, attempt }, shop.fetch)).toMatchObject({ status: 204 });
  };
  const event = JSON.stringify({ service: 'orders', topic: 'order.placed', id: newGid(), key: null, seq: 1, payload: {} });
  return {
    branch: () => callTwice('sell'),
    'rejected branch': () => callTwice('doubt'),
    movement: () => callTwice('move'),
    'transaction()': () => shop.transaction(sell, { retry: true }),
    'event handler': () => shop.inbox.receive(event).then(() => shop.inbox.receive(event)),
    close: () => shop.stop().then(() => client.close()),
  };
}

/** Runs a transaction with the driver `mariadb`, on a pool that does not reset its only connection, and checks that connection. */
async function withMariadb(settings: string, work: (tx: mariadb.PoolConnection, run: number) => Promise<unknown>): Promise<number> {
  const address = `${url.replace('mysql:', 'mariadb:')}?connectionLimit=1&resetAfterUse=false&connectTimeout=30000${settings}`;
  const pool = guardPool(mariadb.createPool(address), { size: 1 });
  const shop = createParticipant({ ...options, database: { ...poolDatabase(pool), isolationLevel: 'REPEATABLE READ' } });
  const readSession = () => pool.query<unknown[]>('SELECT CONNECTION_ID(), @@autocommit');
  let runs = 0;
  try {
    await shop.start();
    const session = await readSession();
    await shop.transaction((tx) => work(tx, ++runs), { retry: true });
    expect(await readSession()).toEqual(session);
    return runs;
  } finally {
    await shop.stop();
    await pool.end();
  }
}

describeOn(inMatrix(galera), 'a cluster', () => {
  useDatabase(createClusterDatabase);

  describe.each([...adapters, ...drivers].filter(({ server }) => server === mariadbServer))('with $name', (stack) => {
    let shop: Awaited<ReturnType<typeof openShop>>;
    beforeAll(async () => {
      shop = await openShop(stack);
    });
    afterAll(() => shop.close());

    const kinds = ['branch', 'rejected branch', 'movement', 'transaction()', 'event handler'] as const;
    it.each(kinds)('each %s that is rolled back between two statements runs again, and takes effect once', async (kind) => {
      meddler.next = { before: /UPDATE.*tea/s, run: 'ROLLBACK' };
      await shop[kind]();
      expect(meddler.next).toBeUndefined();
      expect(await sold()).toEqual([1, 1]);
    });
  });

  it.each(['', '&prepareCacheLength=0'])('a conflict at PREPARE does not make mariadb%s repeat an earlier statement', async (settings) => {
    const runs = await withMariadb(settings, async (tx, run) => {
      await tx.execute('UPDATE stock SET sold = sold + 1, available = (@executions := COALESCE(@executions, 0) + 1) WHERE sku = ?', [
        'milk',
      ]);
      if (run === 1) await abortHolderOfMilk();
      await tx.execute(SELL, ['tea']);
    });
    expect(runs).toBe(2);
    expect(await sold()).toEqual([1, 1]);
    // A variable survives rollbacks, so it also counts an execution that was undone.
    const [rows] = await observer.query("SELECT available AS executions FROM stock WHERE sku = 'milk'");
    expect(rows).toEqual([{ executions: 2 }]);
  });

  async function abortHolderOfMilk(): Promise<void> {
    await observer.query("UPDATE stock SET available = available + 1 WHERE sku = 'milk'");
    await administer(url, 'SET SESSION wsrep_sync_wait = 1; SELECT * FROM stock');
  }
});

describeOn([mariadbServer, mysqlServer], 'a batch whose rows the driver sends one by one', (server) => {
  useDatabase(() => server.createDatabase().then(({ url, drop }) => ({ urls: [url], drop })));

  it.each([
    ['a deadlock', []],
    ['a deadlock that an earlier error hides', [[null, 'milk']]],
  ])('does not commit the rows that follow %s', async (_title, failing) => {
    await observer.query("REPLACE INTO stock VALUES ('water', 9, 0)");
    const runs = await withMariadb('&bulk=false', async (tx, run) => {
      const rows = [...failing, [1, 'tea'], [1, 'water']];
      const sellOthers = () => tx.batch('UPDATE stock SET sold = sold + ? WHERE sku = ?', rows).catch(() => undefined);
      await tx.query(SELL, ['milk']);
      if (run > 1) return sellOthers();
      await observer.beginTransaction();
      // The server rolls back the smaller transaction.
      await observer.query('INSERT INTO stock VALUES ?', [Array.from({ length: 100 }, (_, index) => [`ballast ${index}`, 0, 0])]);
      await observer.query(SELL, ['tea']);
      return Promise.all([observer.query(SELL, ['milk']).then(() => observer.rollback()), sellOthers()]);
    });
    expect(runs).toBe(2);
    expect(await sold()).toEqual([1, 1, 1]);
  });

  if (server !== mariadbServer) return;

  it('works after a read from a table that rules out savepoints', async () => {
    await observer.query('CREATE TABLE price (sku VARCHAR(20) PRIMARY KEY) ENGINE = Aria');
    await withMariadb('&bulk=false', (tx) => tx.query('SELECT * FROM price').then(() => tx.batch(SELL, [['milk'], ['tea']])));
    expect((await sold()).slice(0, 2)).toEqual([1, 1]);
  });
});
