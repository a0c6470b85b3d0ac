import { storeOn } from '../../../test/contract/support/opened.js';
import { aBegin, anAttention, BEGUN_AT_MS, Node } from '../../../test/contract/support/rows.js';
import { describeOn, sqlite, storeServers } from '../../../test/support/databases.js';
import { dialectOf } from './dialect.js';
import { readEndedBefore, readStoreStats, statsStatements } from './stats.js';

describeOn([sqlite, storeServers], 'how everything stands', (dbms) => {
  const opened = storeOn(dbms);

  it('are zero in an empty database', async () => {
    const storeStats = await readStoreStats(opened().dataSource);
    expect(storeStats).toMatchObject({ atRest: 0, oldestSinceMs: null, oldestGid: null, attention: [], nodes: [] });
    expect(Math.abs(storeStats.nowMs - Date.now())).toBeLessThan(60_000);
  });

  it('count resting transactions, those that need attention, and nodes', async () => {
    const node = await Node.enter(opened().store, 'a');
    const ended = { status: 'committed', createdAtMs: BEGUN_AT_MS - 9_000_000 } as const;
    await node.commit({
      begins: [
        aBegin('final', null, ended),
        aBegin('driven', node.incarnation, { createdAtMs: BEGUN_AT_MS - 2_000 }),
        aBegin('due', null, { dueAtMs: BEGUN_AT_MS + 60_000, createdAtMs: BEGUN_AT_MS - 1_000 }),
        aBegin('parked', null, { createdAtMs: BEGUN_AT_MS - 3_000 }),
        aBegin('mixed', null, ended),
      ],
      attention: [
        { gid: 'parked', rows: [anAttention(), anAttention({ branch: 'pay', participant: 'payment' })] },
        { gid: 'mixed', rows: [anAttention({ kind: 'mixed' })] },
      ],
    });
    const storeStats = await readStoreStats(opened().dataSource);
    expect(storeStats).toMatchObject({ atRest: 2, oldestSinceMs: BEGUN_AT_MS - 3_000, oldestGid: 'parked' });
    expect(storeStats.nodes).toEqual([{ state: 'alive', count: 1 }]);
    expect([...storeStats.attention].sort((a, b) => `${a.kind}${a.participant}`.localeCompare(`${b.kind}${b.participant}`))).toEqual([
      { kind: 'mixed', participant: 'inventory', count: 1 },
      { kind: 'parked', participant: 'inventory', count: 1 },
      { kind: 'parked', participant: 'payment', count: 1 },
    ]);
  });

  it('count a delayed message from the end of its delay', async () => {
    const node = await Node.enter(opened().store, 'a');
    const delayed = (delayMs: number) => ({
      ...({ pattern: 'message', status: 'committing', createdAtMs: BEGUN_AT_MS, dueAtMs: BEGUN_AT_MS + delayMs } as const),
      progress: JSON.stringify({ decision: { atMs: BEGUN_AT_MS, notBeforeMs: BEGUN_AT_MS + delayMs } }),
    });
    await node.commit({ begins: [aBegin('in-an-hour', null, delayed(3_600_000))] });
    expect(await readStoreStats(opened().dataSource)).toMatchObject({ oldestSinceMs: BEGUN_AT_MS + 3_600_000 });
    await node.commit({ begins: [aBegin('in-a-minute', node.incarnation, delayed(60_000))] });
    expect(await readStoreStats(opened().dataSource)).toMatchObject({ oldestSinceMs: BEGUN_AT_MS + 60_000 });
    const retried = { pattern: 'message', progress: '{"branches":{}}', createdAtMs: BEGUN_AT_MS + 30_000 };
    await node.commit({ begins: [aBegin('without-delay', node.incarnation, retried)] });
    expect(await readStoreStats(opened().dataSource)).toMatchObject({ oldestSinceMs: BEGUN_AT_MS + 30_000 });
  });

  it('count a saga from the end of its last sleep, so that a sleeper hides no older transaction', async () => {
    const node = await Node.enter(opened().store, 'a');
    const wakesAtMs = BEGUN_AT_MS + 86_400_000;
    const asleep = { pattern: 'saga', createdAtMs: BEGUN_AT_MS, dueAtMs: wakesAtMs, progress: JSON.stringify({ ageFromMs: wakesAtMs }) };
    await node.commit({ begins: [aBegin('asleep', null, asleep)] });
    expect(await readStoreStats(opened().dataSource)).toMatchObject({ oldestSinceMs: wakesAtMs });
    await node.commit({ begins: [aBegin('stuck', node.incarnation, { pattern: 'saga', createdAtMs: BEGUN_AT_MS + 1 })] });
    expect(await readStoreStats(opened().dataSource)).toMatchObject({ oldestGid: 'stuck' });
  });

  it('leave pauses and waits for locks out of the age of the oldest working transaction', async () => {
    const node = await Node.enter(opened().store, 'a');
    const old = { createdAtMs: BEGUN_AT_MS - 9_000, dueAtMs: BEGUN_AT_MS + 60_000 };
    const locked = (lock: object) => ({ ...old, definition: JSON.stringify({ branches: [], lock: { name: 'k', ...lock } }) });
    const stats = () => readStoreStats(opened().dataSource);
    await node.commit({
      begins: [aBegin('paused', null, { ...old, paused: true }), aBegin('held', null, old), aBegin('waiter', null, locked({}))],
      attention: [
        { gid: 'paused', rows: [anAttention({ kind: 'paused', code: 'paused' })] },
        { gid: 'held', rows: [anAttention({ kind: 'waiting', code: 'dispatch_paused' })] },
      ],
    });
    await opened().store.locks.enqueue('k', ['waiter', 'holder'], 0);
    expect(await stats()).toMatchObject({ oldestSinceMs: old.createdAtMs, workingSinceMs: null });
    await node.commit({ begins: [aBegin('holder', null, locked({ acquiredAtMs: BEGUN_AT_MS + 5 }))] });
    expect(await stats()).toMatchObject({ workingSinceMs: BEGUN_AT_MS + 5 });
    await node.commit({ begins: [aBegin('driven', node.incarnation, { createdAtMs: BEGUN_AT_MS + 1 })] });
    expect(await stats()).toMatchObject({ workingSinceMs: BEGUN_AT_MS + 1 });
    await node.commit({ begins: [aBegin('parked', null)], attention: [{ gid: 'parked', rows: [anAttention()] }] });
    expect(await stats()).toMatchObject({ workingSinceMs: BEGUN_AT_MS });
  });

  it('include the time before which all transactions have ended, whichever node drives the others', async () => {
    const node = await Node.enter(opened().store, 'a');
    const days = (count: number) => BEGUN_AT_MS - count * 86_400_000;
    const unfinished = [
      aBegin('parked-for-90-days', null, { createdAtMs: days(90) }),
      aBegin('resting-for-60-days', null, { createdAtMs: days(60), dueAtMs: BEGUN_AT_MS + 60_000 }),
      aBegin('driven-for-40-days', node.incarnation, { createdAtMs: days(40) }),
    ];
    await node.commit({ begins: [aBegin('final', null, { status: 'committed', createdAtMs: days(100) })] });
    const margin = Date.now() - (await readEndedBefore(opened().dataSource));
    expect(margin).toBeGreaterThan(300_000);
    for (const begin of [...unfinished].reverse()) {
      const attention = begin.dueAtMs === null && begin.owner === null ? [{ gid: begin.gid, rows: [anAttention()] }] : [];
      await node.commit({ begins: [begin], attention });
      expect(await readEndedBefore(opened().dataSource)).toBe(begin.createdAtMs);
    }
  });

  // The plans on PostgreSQL are checked in `test/contract/postgres-plans.system.spec.ts`.
  (dbms.type === 'postgres' ? it.skip : it)('never require reading finished transactions', async () => {
    const node = await Node.enter(opened().store, 'a');
    const final = Array.from({ length: 400 }, (_, at) => aBegin(`final-${at}`, null, { status: 'committed' }));
    const open = Array.from({ length: 8 }, (_, at) =>
      aBegin(`open-${at}`, at % 2 === 0 ? node.incarnation : null, at % 2 === 0 ? {} : { dueAtMs: 1 }),
    );
    await node.commit({ begins: [...final, ...open] });
    if (dbms.type === 'mariadb') await opened().dataSource.query('ANALYZE TABLE global_transaction');
    for (const statement of statsStatements(dialectOf(opened().dataSource))) {
      const explain = dbms.type === 'sqlite' ? `EXPLAIN QUERY PLAN ${statement}` : `EXPLAIN ${statement}`;
      const steps = await opened().dataSource.query<Record<string, unknown>[]>(explain);
      const tables = /^(global_transaction|t|g)$/;
      const scans = steps.filter((step) =>
        dbms.type === 'sqlite'
          ? /^SCAN (global_transaction|t|g)\b|\(due_at=\?\)/.test(String(step.detail))
          : tables.test(String(step.table)) && step.key === null,
      );
      expect(scans).toEqual([]);
    }
  });

  it('include the pool if there is one', () => {
    const load = opened().poolLoad();
    if (dbms.type === 'sqlite') expect(load).toBeNull();
    else expect(load).toMatchObject({ open: expect.any(Number), waiting: 0 });
  });
});
