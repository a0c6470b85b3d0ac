import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { everyTransaction } from '@assent/engine';
import { sqliteDialect } from '../dialect.js';
import { readFirstKeyFrom, readPage } from '../search/statements.js';
import { openSqlite } from './open-sqlite.js';
import { sqliteSql } from './statements.js';

/** What reads no table, counts rows up to a bound, or reads every node there is. */
const writes = ['begin', 'tag', 'enter', 'attention', 'attempt', 'audit', 'unchained', 'recordCommand', 'event', 'text'];
const without = ['now', 'nodes', ...writes, 'countEvents', 'countRefused'];

/** What an index finds is put in order, or made distinct, afterwards: events of one moment, those of dead nodes, the waiting of one participant. */
const sorted = ['events', 'adoptEvents', 'waiting'];

describe('the indexes on SQLite', () => {
  let folder: string;
  let opened: Awaited<ReturnType<typeof openSqlite>>;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'assent-explain-'));
    opened = await openSqlite(join(folder, 'a.sqlite'));
  });
  afterAll(async () => {
    await opened.store.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it.each(Object.entries(sqliteSql).filter(([name]) => !without.includes(name)))('serve %s', async (name, sql) => {
    const plan = await opened.dataSource.query<{ detail: string }[]>(`EXPLAIN QUERY PLAN ${sql}`, sql.match(/\?/g) ?? []);
    const steps = plan.map((step) => step.detail).join('\n');
    if (!sorted.includes(name)) expect(steps).not.toMatch(/TEMP B-TREE/);
    expect(steps).toMatch(/SEARCH .* USING (COVERING )?INDEX/);
    // Only the results of subqueries may be scanned, and no table.
    const results = ['CONSTANT ROW', ...(steps.match(/(?<=CO-ROUTINE ).+/g) ?? [])];
    expect((steps.match(/(?<=SCAN ).+/g) ?? []).filter((scanned) => !results.includes(scanned))).toEqual([]);
  });

  it('serve a search by key prefix with ranges of the index, without sorting all matches', async () => {
    const filter = { ...everyTransaction, term: { gids: [], businessKey: 'ord', isKeyPrefix: true as const } };
    const pages = [null, { createdAtMs: 0, gid: 'g', businessKey: 'ord-7' }].map((after) =>
      readPage({ filter, after, order: 'newest', limit: 50, spellings: ['ord', 'ORD'] }, sqliteDialect),
    );
    for (const { sql, parameters } of [readFirstKeyFrom('ORD', sqliteDialect), ...pages]) {
      const plan = await opened.dataSource.query<{ detail: string }[]>(`EXPLAIN QUERY PLAN ${sql}`, [...parameters]);
      const steps = plan.map((step) => step.detail).join('\n');
      expect(steps).toMatch(/SEARCH k USING (COVERING )?INDEX global_transaction_by_business_key \(business_key>\?/);
      expect(steps).not.toMatch(/SCAN [ktr]\b|SEARCH k .*\nUSE TEMP B-TREE FOR ORDER BY/);
    }
  });

  it('find nodes that own rows without reading the transactions', async () => {
    const plan = await opened.dataSource.query<{ detail: string }[]>(`EXPLAIN QUERY PLAN ${sqliteSql.nodes}`);
    expect(plan.map((step) => step.detail).join('\n')).toContain('SEARCH g USING COVERING INDEX global_transaction_by_owner');
  });
});
