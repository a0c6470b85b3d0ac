import { openTransactionStore } from '@assent/store';
import { aBegin, anImage, anUpdate, BEGUN_AT_MS, Node } from '../../contract/support/rows.js';
import { allServers, describeOn, inMatrix, type TestDatabase, type TestServer } from '../../support/databases.js';
import { connectTo, type SqlConnection } from '../../support/sql-connection.js';
import { copyRow, untilWritten } from './copied-rows.js';

const UUID_V7 = /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-8[0-9a-f]{3}-[0-9a-f]{12}$/;
const LONG_AGO_MS = BEGUN_AT_MS - 1_000_000;

function copies(server: TestServer): void {
  let database: TestDatabase;
  let store: Awaited<ReturnType<typeof openTransactionStore>>['store'];
  let connection: SqlConnection;

  beforeAll(async () => {
    database = await server.createDatabase('assent_bench');
    ({ store } = await openTransactionStore({ url: database.url, leaseMs: 5_000, poolSize: 1 }));
    connection = await connectTo(database.url);
    const node = await Node.enter(store);
    const rests = aBegin('rests', null, { dueAtMs: BEGUN_AT_MS + 30_000, definition: '{"branches":[1]}' });
    await node.commit({ begins: [rests, aBegin('ended', node.incarnation)] });
    await node.commit({ updates: [anUpdate('ended', node.incarnation, { image: anImage() })] });
  });
  afterAll(async () => {
    connection.close();
    await store.close();
    await database.drop();
  });

  const gids = async (status: string) => {
    const [rows] = await connection.query('SELECT gid FROM global_transaction WHERE status=? ORDER BY gid', [status]);
    return rows.map(({ gid }) => String(gid)).filter((gid) => UUID_V7.test(gid));
  };

  it('equal the original, under gids of their begin times', async () => {
    await copyRow(connection, { gid: 'rests', count: 100, fromMs: LONG_AGO_MS, spanMs: 100_000 });
    const [original] = await store.readMany(['rests']);
    const copied = await store.readMany(await gids('active'));
    const sorted = [...copied].sort((a, b) => (a.gid < b.gid ? -1 : 1));
    expect(sorted).toHaveLength(100);
    sorted.forEach((row, index) => {
      const createdAtMs = LONG_AGO_MS + (index + 1) * 1_000;
      expect(row).toEqual({ ...original, gid: row.gid, createdAtMs, dueAtMs: createdAtMs + 30_000 });
      expect(Number.parseInt(row.gid.replace('-', '').slice(0, 12), 16)).toBe(createdAtMs);
    });
  });

  it('are due at the same time as the original, and found by due time', async () => {
    const due = await store.readDue(LONG_AGO_MS + 50_000 + 30_000, 1_000);
    expect(due).toHaveLength(50);
  });

  it('of a finished transaction are finished after the same duration', async () => {
    await copyRow(connection, { gid: 'ended', count: 3, fromMs: LONG_AGO_MS, spanMs: 3_000 });
    const [original] = await store.readMany(['ended']);
    const took = (row: typeof original) => (row?.finishedAtMs ?? Number.NaN) - (row?.createdAtMs ?? Number.NaN);
    const copied = await store.readMany(await gids('committed'));
    expect(copied.map(took)).toEqual([took(original), took(original), took(original)]);
    expect(copied.map(({ dueAtMs, owner }) => [dueAtMs, owner])).toEqual([
      [null, null],
      [null, null],
      [null, null],
    ]);
  });

  it('can be awaited until the server has written them, without changing its settings', async () => {
    const settings = server.type === 'postgres' ? 'SHOW ALL' : 'SELECT @@GLOBAL.innodb_io_capacity,@@GLOBAL.innodb_max_dirty_pages_pct';
    const read = async () => (await connection.query(settings))[0];
    const before = await read();
    await untilWritten(connection);
    expect(await read()).toEqual(before);
  });
}

describeOn(inMatrix(allServers), 'copies of a row', copies);
