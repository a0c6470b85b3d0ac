import { storeOn } from '../../../test/contract/support/opened.js';
import { aBegin, Node } from '../../../test/contract/support/rows.js';
import { describeOn, sqlite, storeServers } from '../../../test/support/databases.js';
import { inTransaction } from './data-source.js';
import type { OpenedStore } from './open.js';
import { readStoreStats } from './stats.js';

const STARTS = 5_000;

/** How many rows or pages the server reads for a statement. */
function costOf({ dataSource, dialect }: OpenedStore, sql: string): Promise<number> {
  const counters =
    dialect === 'postgres'
      ? 'SELECT pg_stat_get_xact_tuples_returned(oid) AS "Value" FROM pg_class WHERE relnamespace = current_schema()::regnamespace'
      : "SHOW SESSION STATUS LIKE 'Handler_read%'";
  return inTransaction(dataSource, async (manager) => {
    const read = async () => (await manager.query<{ Value: string }[]>(counters)).reduce((sum, { Value }) => sum + Number(Value), 0);
    const before = await read();
    await manager.query(sql);
    return (await read()) - before;
  });
}

describeOn([sqlite, storeServers], 'several nodes', (dbms) => {
  const opened = storeOn(dbms);

  it('are found without reading the history of starts', async () => {
    const { store, outbox, dataSource } = opened();
    const starts = Array.from({ length: STARTS }, (_, n) => `('${n + 1}', 'pod-${n}', '${n % 2 === 0 ? 'dead' : 'stopped'}', 1, 1, 1)`);
    await dataSource.query(`INSERT INTO coordinator_node (incarnation, name, state, flushes, started_at, seen_at) VALUES ${starts.join()}`);
    const node = await Node.enter(store, 'live');
    const owners = [node.incarnation, '1', '1', '998'];
    await node.commit({ begins: owners.map((owner, n) => aBegin(`g${n}`, owner)) });
    const logged = jest.spyOn(dataSource.logger, 'logQuery');
    expect((await store.readNodes()).map((row) => row.name).sort()).toEqual(['live', 'pod-0', 'pod-997']);
    expect((await readStoreStats(dataSource)).nodes.map(({ count }) => count)).toEqual([1, 1, 1]);
    expect(await outbox.adoptEvents(node.incarnation, 10)).toBe(0);
    const statements = logged.mock.calls.map(([sql]) => sql).filter((sql) => sql.includes('coordinator_node'));
    logged.mockRestore();
    expect(statements).not.toEqual([]);
    for (const sql of statements) {
      if (dbms.type === 'sqlite') expect(JSON.stringify(await dataSource.query(`EXPLAIN QUERY PLAN ${sql}`))).not.toMatch(/SCAN [nlg]\b/);
      else expect(await costOf(opened(), sql)).toBeLessThan(STARTS / 10);
    }
  });

  (dbms.type === 'sqlite' ? it.skip : it)('get disjoint shares that cover all due transactions', async () => {
    const { store } = opened();
    const gids = Array.from({ length: 90 }, (_, n) => `due-${n}`);
    await (await Node.enter(store)).commit({ begins: gids.map((gid) => aBegin(gid, null, { dueAtMs: 5 })) });
    const shares = await Promise.all([0, 1, 2].map((index) => store.readDue(9, 100, 0, { index, count: 3 })));
    expect(shares.flatMap((rows) => rows.map(({ gid }) => gid)).sort()).toEqual(gids.sort());
    expect(Math.min(...shares.map(({ length }) => length))).toBeGreaterThan(10);
  });
});
