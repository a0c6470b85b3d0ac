import { storeOn } from '../../../../../test/contract/support/opened.js';
import { aBegin, anAttention, BEGUN_AT_MS, Node } from '../../../../../test/contract/support/rows.js';
import { describeOn, sqlite, storeServers } from '../../../../../test/support/databases.js';
import { AlertCandidates } from './alert-tables.js';

describeOn([sqlite, storeServers], 'what is unfinished for too long', (dbms) => {
  const opened = storeOn(dbms);

  it('excludes sagas that sleep', async () => {
    const node = await Node.enter(opened().store, 'a');
    const wakesAtMs = BEGUN_AT_MS + 86_400_000;
    const asleep = { pattern: 'saga', dueAtMs: wakesAtMs, progress: JSON.stringify({ ageFromMs: wakesAtMs }) };
    await node.commit({ begins: [aBegin('asleep', null, asleep)] });
    const candidates = new AlertCandidates(opened().dataSource);
    expect(await candidates.unfinishedSince(wakesAtMs - 1, 9)).toEqual([]);
    expect(await candidates.unfinishedSince(wakesAtMs, 9)).toMatchObject([{ gid: 'asleep' }]);
  });

  // The plans on PostgreSQL are checked in `test/contract/postgres-plans.system.spec.ts`.
  (dbms.type === 'postgres' ? it.skip : it)('are found without reading ended transactions', async () => {
    const { dataSource, store } = opened();
    const node = await Node.enter(store, 'a');
    const ended = Array.from({ length: 400 }, (_, at) => aBegin(`ended-${at}`, null, { status: 'committed' }));
    const begins = [aBegin('driven', node.incarnation), aBegin('due', null, { dueAtMs: 1 }), aBegin('parked', null)];
    await node.commit({ begins: [...ended, ...begins], attention: [{ gid: 'parked', rows: [anAttention()] }] });
    if (dbms.type !== 'sqlite') await dataSource.query('ANALYZE TABLE global_transaction');
    const asked: (readonly [string, unknown[]])[] = [];
    const { logger } = dataSource;
    const noting = { ...logger, logQuery: (sql: string, values: unknown[] = []) => void asked.push([sql, values]) };
    Object.assign(dataSource, { logger: noting });
    const found = await new AlertCandidates(dataSource).unfinishedSince(BEGUN_AT_MS + 60_000, 9);
    Object.assign(dataSource, { logger });
    expect(found.map(({ gid }) => gid).sort()).toEqual(['driven', 'due', 'parked']);

    const indexes: string[] = [];
    for (const [sql, values] of asked) {
      const explain = dbms.type === 'sqlite' ? `EXPLAIN QUERY PLAN ${sql}` : `EXPLAIN FORMAT=TRADITIONAL ${sql}`;
      const steps = await dataSource.query<Record<string, unknown>[]>(explain, values);
      const texts = steps.map((step) => (dbms.type === 'sqlite' ? String(step.detail) : `${String(step.table)} ${String(step.key)}`));
      indexes.push(texts.find((text) => /\bt\b/.test(text)) ?? '');
    }
    expect(indexes).toEqual(
      [/by_owner/, /by_due_at/, /PRIMARY|autoindex_global_transaction_1/].map((index) => expect.stringMatching(index)),
    );
  });
});
