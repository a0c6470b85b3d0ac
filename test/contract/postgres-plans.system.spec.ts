/**
 * How many pages each statement reads from 100,000 finished transactions while the planner's statistics are stale. Plans on small tables
 * reveal nothing, and PostgreSQL has no hints that a test could check instead.
 */
import { everyTransaction, type SearchFilter, type SearchPosition } from '@assent/engine';
import { deleteStrayTags, type OpenedStore, openTransactionStore, readEndedBefore, readStoreStats } from '@assent/store';
import pg from 'pg';
import { AlertCandidates } from '../../apps/coordinator/src/admin/alerts/alert-tables.js';
import { Minutes, readDrivingNodes } from '../../apps/coordinator/src/admin/participants/node-reports.js';
import { SqlTransactionHistory } from '../../apps/coordinator/src/admin/reconciliation/runs.js';
import { Retention } from '../../apps/coordinator/src/admin/retention/retention.js';
import { packBatch } from '../../libs/store/src/postgres/batch.js';
import { FLUSH_PROCEDURE } from '../../libs/store/src/postgres/procedure.js';
import { hashOfTag } from '../../libs/store/src/tags.js';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { aBegin, aCommand, anAttempt, anAttention, anAudit, anUpdate, bits63, Node } from './support/rows.js';

const ROWS = 100_000;
const WAITING = 20_000;
/** Reading the whole history takes over 2,000 pages, and its smallest index over 400. */
const FEW_PAGES = 350;
/** A search reads a window of 10,000 rows, which lie next to each other. Looking each of them up would take 40,000 pages. */
const WINDOW_PAGES = 1_000;

const gidOf = (place: number) => `tx-${String(place).padStart(6, '0')}`;

/** The unfinished transactions are the newest, so that a scan from the oldest row has to read all others. */
const history = (from: number, to: number) => `INSERT INTO global_transaction
  (gid, status, pattern, mixed, paused, version, flush, name, business_key, created_by, content_hash, definition, progress, created_at, finished_at)
SELECT 'tx-' || lpad(n::text, 6, '0'), CASE WHEN n % 5000 = 0 THEN 'aborted' ELSE 'committed' END, 'saga', false, false, 2, 1, 'checkout',
  'order-' || n, 'local', '', '{"branches":[]}', '', n, n FROM generate_series(${from}, ${to}) n`;

/** Five transactions have the customer's tag, and all others one that they share. */
const tags = (from: number, to: number) => `INSERT INTO transaction_tag SELECT n, 'tx-' || lpad(n::text, 6, '0'),
  CASE WHEN n % 20000 = 7 THEN '${hashOfTag('customer:ada')}' ELSE '${hashOfTag('shop:main')}' END,
  CASE WHEN n % 20000 = 7 THEN '${hashOfTag('ada')}' ELSE '${hashOfTag('main')}' END FROM generate_series(${from}, ${to}) n`;

/** What the planner last saw of the tables. */
const staleness: readonly (readonly [string, readonly string[]])[] = [
  ['no statistics', []],
  ['statistics of empty tables', ['VACUUM ANALYZE']],
  ['statistics of tables that were emptied', [history(1, 500), 'DELETE FROM global_transaction', 'VACUUM ANALYZE']],
  ['statistics of a thousand transactions', [history(ROWS + 1, ROWS + 1_000), tags(ROWS + 1, ROWS + 1_000), 'VACUUM ANALYZE']],
];

interface Plan {
  readonly 'Shared Hit Blocks': number;
  readonly 'Shared Read Blocks': number;
}

class Database {
  constructor(
    readonly opened: OpenedStore,
    readonly client: pg.Client,
    readonly node: Node,
  ) {}

  /** Runs `use`, and then each of its statements again under EXPLAIN. Returns those that read more than `limit` pages. */
  async costlyStatementsOf(use: (opened: OpenedStore, node: Node) => Promise<unknown>, limit: number): Promise<readonly string[]> {
    const { dataSource } = this.opened;
    const logged = jest.spyOn(dataSource.logger, 'logQuery');
    await use(this.opened, this.node);
    const statements = logged.mock.calls.filter(([sql]) => /^\s*(SELECT|UPDATE|DELETE)/.test(sql));
    logged.mockRestore();
    expect(statements).not.toEqual([]);
    const costly: string[] = [];
    for (const [sql, parameters] of statements) {
      const explain = `EXPLAIN (ANALYZE, BUFFERS, TIMING OFF, FORMAT JSON) ${sql}`;
      const [row] = await dataSource.query<[{ 'QUERY PLAN': [{ Plan: Plan }] }]>(explain, parameters as unknown[]);
      const [{ Plan: plan }] = row['QUERY PLAN'];
      const pages = plan['Shared Hit Blocks'] + plan['Shared Read Blocks'];
      const indexes = new Set(JSON.stringify(plan).match(/(?<="Index Name":")\w+/g));
      if (pages > limit) costly.push(`${pages} pages by ${[...indexes].join(', ')}: ${sql}`);
    }
    return costly;
  }

  /** Runs two flushes with every kind of row on one connection, which keeps its plans. Returns the pages read, by table or index. */
  async flushEverything(gid: string): Promise<Readonly<Record<string, number>>> {
    const { node } = this;
    const before = await this.pagesSoFar();
    const command = aCommand(gid);
    const event = { gid, version: 2, name: 'checkout', status: 'committed', body: '{}', atMs: 1 } as const;
    const sideRows = { attempts: [anAttempt(gid)], audit: [anAudit(gid)], events: [event], applied: [{ id: command.id, gid }] };
    for (const content of [
      { begins: [aBegin(gid, node.incarnation, { tags: ['order:7'] })], attention: [{ gid, rows: [anAttention()] }], commands: [command] },
      { updates: [anUpdate(gid, node.incarnation)], attention: [{ gid, rows: [] }], ...sideRows },
    ]) {
      const call = `CALL ${FLUSH_PROCEDURE}('assent', '2000', $1, $2, $3, $4, NULL, NULL, NULL, NULL)`;
      await this.client.query(call, [node.incarnation, node.flushes++, bits63(), packBatch(node.batch(content))]);
    }
    return Object.fromEntries([...(await this.pagesSoFar())].map(([name, pages]) => [name, pages - (before.get(name) ?? 0)]));
  }

  private async pagesSoFar(): Promise<ReadonlyMap<string, number>> {
    await this.client.query('SELECT pg_stat_force_next_flush()');
    const { rows } = await this.client.query<{ name: string; pages: number }>(
      "SELECT relname AS name, pg_stat_get_blocks_fetched(oid)::integer AS pages FROM pg_class WHERE relnamespace = 'assent'::regnamespace",
    );
    return new Map(rows.map(({ name, pages }) => [name, pages]));
  }
}

type Use = readonly [name: string, use: (opened: OpenedStore, node: Node) => Promise<unknown>];

const range = { fromMs: 0, toMs: 2 * ROWS };
const keys = [{ gid: gidOf(7), version: 1 }];
const cheap: readonly Use[] = [
  ['reading transactions', ({ store }) => store.readMany([gidOf(7), gidOf(ROWS)])],
  ['finding what is due', ({ store }) => store.readDue(Date.now(), 100)],
  [
    'finding what a node owns',
    ({ store }, node) => Promise.all([store.readOwned(node.incarnation, 9), store.readOwnedGids(node.incarnation, 9)]),
  ],
  ['finding nodes', ({ store, dataSource }) => Promise.all([store.readNodes(), readDrivingNodes(dataSource, 0)])],
  ['reading the minutes of other nodes', ({ dataSource }, node) => new Minutes(dataSource).latestOfOthers(node.incarnation, 0)],
  ['finding commands', ({ store }, node) => store.readCommands(node.incarnation, '', 100)],
  ['finding locked rows', ({ store }) => store.readLocked([gidOf(7), 'missing'])],
  ['finding what waits for a participant', ({ store }) => store.readWaiting('inventory', '', 100)],
  ['the statistics', ({ dataSource }) => Promise.all([readStoreStats(dataSource), readEndedBefore(dataSource)])],
  ['alerts on stuck transactions', ({ dataSource }) => new AlertCandidates(dataSource).unfinishedSince(2 * ROWS, 100)],
  [
    'the unfinished transactions of a reconciliation',
    ({ dataSource, store }) => new SqlTransactionHistory(dataSource, store).readUnfinished(range, 100),
  ],
  ['the keys of a reconciliation', ({ dataSource, store }) => new SqlTransactionHistory(dataSource, store).readKeys(range, null, 100)],
  ['emptying old transactions', ({ dataSource }) => new Retention(dataSource, { keepFinishedMs: 1, retentionMs: 1 }).purge('empty', 10)],
  [
    'finding stray tags',
    ({ dataSource }) => deleteStrayTags(dataSource.manager, { after: { createdAtMs: 0, gid: '' }, beforeMs: ROWS, limit: 20 }),
  ],
  ['deleting old transactions', ({ dataSource }) => new Retention(dataSource, { keepFinishedMs: 1, retentionMs: 1 }).purge('delete', 5)],
];

const ofOutbox: readonly Use[] = [
  ['reading events', ({ outbox }, node) => outbox.readEvents(node.incarnation, 20)],
  ['deleting events', ({ outbox }) => outbox.deleteEvents(keys)],
  ['adopting events', ({ outbox }, node) => outbox.adoptEvents(node.incarnation, 20)],
  ['reading attempts and audit rows', ({ store }) => Promise.all([store.readAttempts(gidOf(7)), store.readAudit(gidOf(7))])],
];

const middle: SearchPosition = { createdAtMs: ROWS / 2, gid: gidOf(ROWS / 2) };
const searches: readonly (readonly [string, Partial<SearchFilter>, SearchPosition | null, number])[] = [
  ['the first page', {}, null, FEW_PAGES],
  ['a page in the middle', {}, middle, FEW_PAGES],
  ['unfinished transactions', { statuses: ['active'] }, null, WINDOW_PAGES],
  ['aborted transactions', { statuses: ['aborted'] }, null, FEW_PAGES],
  ['a business key', { businessKey: 'order-777' }, null, FEW_PAGES],
  ['a term', { term: { gids: [gidOf(777)], businessKey: 'Order-777' } }, null, FEW_PAGES],
  ['a key prefix', { term: { gids: [], businessKey: 'ORDER-7777', isKeyPrefix: true } }, null, FEW_PAGES],
  ['a tag', { tag: 'customer:ada' }, null, FEW_PAGES],
  ['the value of a tag', { tagOrValue: 'ada' }, null, FEW_PAGES],
  ['a tag that nearly all have', { tag: 'shop:main' }, middle, 2 * WINDOW_PAGES],
  ['a term without a tag', { term: { gids: [], businessKey: 'order-777' }, exceptTagOrValue: 'order-777' }, null, FEW_PAGES],
  ['what needs attention', { attention: 'any' }, null, FEW_PAGES],
  ['a name that no transaction has', { name: 'unknown' }, middle, WINDOW_PAGES],
];

describeOn(postgres, 'the plans', (server) => {
  describe.each(staleness)('with %s', (_statistics, preparation) => {
    let created: TestDatabase;
    let database: Database;

    beforeAll(async () => {
      created = await server.createDatabase();
      const opened = await openTransactionStore({ url: created.url, leaseMs: 5_000 });
      const client = new pg.Client({ connectionString: created.url, options: '-c search_path=assent' });
      await client.connect();
      database = new Database(opened, client, await Node.enter(opened.store));
      for (const statement of preparation) await client.query(statement);
      await database.flushEverything('while-small');
      await client.query(history(1, ROWS));
      await client.query(tags(1, ROWS));
      const { node } = database;
      const newest = { createdAtMs: ROWS + 2_000 };
      const begins = [
        aBegin('driven', node.incarnation, newest),
        aBegin('due', null, { ...newest, dueAtMs: 5 }),
        aBegin('parked', null, newest),
      ];
      await node.commit({ begins, attention: [{ gid: 'parked', rows: [anAttention()] }], commands: [aCommand('parked')] });
    });

    afterAll(async () => {
      await database.client.end();
      await database.opened.store.close();
      await created.drop();
    });

    it.each(searches)('let a search for %s read no more than it needs', async (_name, filter, after, limit) => {
      const request = { filter: { ...everyTransaction, ...filter }, after, order: 'newest', limit: 50 } as const;
      expect(await database.costlyStatementsOf(({ search }) => search.page(request), limit)).toEqual([]);
    });

    it('let the counts of the console read one window', async () => {
      expect(await database.costlyStatementsOf(({ search }) => search.count(everyTransaction), WINDOW_PAGES)).toEqual([]);
    });

    it('let the causes of the first screen read few pages', async () => {
      expect(await database.costlyStatementsOf(({ search }) => search.attentionCounts(), FEW_PAGES)).toEqual([]);
    });

    it.each(cheap)('let %s read few pages', async (_name, use) => {
      expect(await database.costlyStatementsOf(use, FEW_PAGES)).toEqual([]);
    });

    describe('after an outage has filled the small tables', () => {
      beforeAll(async () => {
        const each = `FROM (SELECT 'tx-' || lpad(n::text, 6, '0') AS gid, n FROM generate_series(1, ${WAITING}) n) t`;
        await database.client.query(`INSERT INTO attention SELECT gid, 'a', 'retrying', 'timeout', 'payment', n ${each};
          INSERT INTO outbox SELECT gid, 1, ${database.node.incarnation}, 'checkout', 'active', '{}', n ${each};
          INSERT INTO command SELECT gid, gid, 'abort', '{}', 'local', '' ${each};
          INSERT INTO attempt_log SELECT gid, 1, 0, 'a', 'action', 1, n, 1, 'unknown', 'timeout', '' ${each};
          INSERT INTO audit_log SELECT gid, gid, n, 'local', 'retry', '', '{}' ${each}`);
      });

      it('let a flush read few pages of every table and index, although it was planned while they were small', async () => {
        const pages = await database.flushEverything('while-large');
        expect(pages.global_transaction).toBeGreaterThan(0);
        expect(Object.entries(pages).filter(([, count]) => count > 60)).toEqual([]);
      });

      it.each(ofOutbox)('let %s read few pages', async (_name, use) => {
        expect(await database.costlyStatementsOf(use, 100)).toEqual([]);
      });
    });
  });
});
