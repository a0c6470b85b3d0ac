import { storeOn } from '../../../../../test/contract/support/opened.js';
import { aBegin, Node } from '../../../../../test/contract/support/rows.js';
import { describeOn, sqlite, storeServers } from '../../../../../test/support/databases.js';
import { drivingNodes, latestOfOthers, Minutes, readDrivingNodes } from './node-reports.js';

const MINUTE_MS = 60_000;

describeOn([sqlite, storeServers], 'what nodes do by the minute', (dbms) => {
  const opened = storeOn(dbms);

  it('is replaced within a minute, and forgotten', async () => {
    const minutes = new Minutes(opened().dataSource);
    for (const body of ['{"committed":1}', '{"committed":2}']) await minutes.write({ atMs: MINUTE_MS, node: '7', body });
    await minutes.write({ atMs: 2 * MINUTE_MS, node: '7', body: '{}' });
    expect(await minutes.since(0)).toMatchObject([
      { atMs: MINUTE_MS, node: '7', body: '{"committed":2}' },
      { atMs: 2 * MINUTE_MS, node: '7' },
    ]);
    expect(await minutes.forget(2 * MINUTE_MS, 100)).toBe(1);
    expect(await minutes.since(0)).toHaveLength(1);
  });

  it('shows the present state of other living nodes', async () => {
    const [a, b] = [await Node.enter(opened().store, 'a'), await Node.enter(opened().store, 'b')];
    const minutes = new Minutes(opened().dataSource);
    for (const atMs of [MINUTE_MS, 2 * MINUTE_MS])
      for (const node of [a.incarnation, b.incarnation, '5']) await minutes.write({ atMs, node, body: String(atMs) });
    expect(await minutes.latestOfOthers(a.incarnation, 0)).toEqual([{ atMs: 2 * MINUTE_MS, node: b.incarnation, body: '120000' }]);
    expect(await minutes.latestOfOthers(a.incarnation, 3 * MINUTE_MS)).toEqual([]);
  });

  // The plans on PostgreSQL are checked in `test/contract/postgres-plans.system.spec.ts`.
  (dbms.type === 'postgres' ? it.skip : it)('comes with the transactions that each node drives', async () => {
    const node = await Node.enter(opened().store, 'a');
    const final = Array.from({ length: 400 }, (_, at) => aBegin(`final-${at}`, null, { status: 'committed' }));
    await node.commit({ begins: [...final, aBegin('driven', node.incarnation)] });
    expect(await readDrivingNodes(opened().dataSource, 0)).toMatchObject([{ name: 'a', state: 'alive', transactions: 1 }]);
    if (dbms.type === 'mariadb') await opened().dataSource.query('ANALYZE TABLE global_transaction');
    for (const [statement, parameters] of [
      [drivingNodes(opened().dataSource), [0]],
      [latestOfOthers, [0, '1']],
    ] as const) {
      const explain = dbms.type === 'sqlite' ? 'EXPLAIN QUERY PLAN' : 'EXPLAIN';
      const steps = await opened().dataSource.query<Record<string, unknown>[]>(`${explain} ${statement}`, [...parameters]);
      const scans = steps.filter(({ detail, table, key }) =>
        dbms.type === 'sqlite' ? /^SCAN (g|m)\b/.test(String(detail)) : /^(g|m)$/.test(String(table)) && key === null,
      );
      expect(scans).toEqual([]);
    }
  });

  it('comes with dead nodes until they return', async () => {
    const { dataSource, store } = opened();
    const shown = async () => (await readDrivingNodes(dataSource, 0)).map(({ name: of, state }) => `${of} ${state}`);
    const first = await Node.enter(store, 'a');
    await first.commit({ begins: [aBegin('driven', first.incarnation)] });
    await Node.enter(store, 'a');
    expect(await shown()).toEqual(['a dead', 'a alive']);
    await dataSource.query('UPDATE global_transaction SET owner = NULL');
    expect(await shown()).toEqual(['a alive']);
    await dataSource.query("UPDATE coordinator_node SET state = 'dead'");
    expect(await shown()).toEqual(['a dead']);
  });
});
