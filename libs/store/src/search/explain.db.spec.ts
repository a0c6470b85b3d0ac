/** Which index each statement of a search reaches its tables by, on a table large enough to tempt the optimizer. */
import { everyTransaction, type SearchFilter, type SearchPosition, type SearchRequest } from '@assent/engine';
import mysql from 'mysql2/promise';
import { aBegin, bits63 } from '../../../../test/contract/support/rows.js';
import { describeOn, inMatrix, mariadb, mysqlServer, type TestDatabase } from '../../../../test/support/databases.js';
import { mysqlDialect } from '../dialect.js';
import { begin, tags } from '../mysql/sql/transactions.js';
import { openTransactionStore } from '../open.js';
import { inChunks } from '../rows.js';
import { groupAttention, readAttentionOf } from './attention.js';
import type { Statement } from './conditions.js';
import { countByStatus, countUnfinished, countWindow, readEndOfWindow, readFirstKeyFrom, readPage } from './statements.js';

const after = { createdAtMs: 700, gid: 'tx-00700' };
const pageOf = (filter: SearchFilter, after: SearchPosition | null, order: SearchRequest['order'] = 'newest') => ({
  ...{ filter, after, order },
  limit: 50,
});
const statusOnly = { ...everyTransaction, statuses: ['active'] as const };
const aborted = { ...everyTransaction, statuses: ['aborted', 'aborting'] as const };
const waiting = { ...everyTransaction, attention: 'any' as const };
const waitingForPayment = { ...waiting, participant: 'payment' };

const named = { ...everyTransaction, term: { gids: ['tx-00012'], businessKey: 'order-7' } };
const byPrefix = { ...everyTransaction, term: { gids: [], businessKey: 'Order-', isKeyPrefix: true as const } };
const prefixPage = (position: SearchPosition | null) => ({ ...pageOf(byPrefix, position), spellings: ['Order-', 'order-'] });
const afterKey = { ...after, businessKey: 'order-30' };
const chosen = { ...everyTransaction, gids: ['tx-00003', 'tx-00004'] };
const tagged = { ...everyTransaction, tag: 'customer:7' };
const byValue = { ...everyTransaction, tagOrValue: '7' };

const keyOrder = { t: 'PRIMARY', r: 'PRIMARY' };
const statements: readonly (readonly [string, Statement, Readonly<Record<string, string>>])[] = [
  ['a page', readPage(pageOf(statusOnly, null), mysqlDialect), { k: 'by_created_at', ...keyOrder }],
  ['the page behind it', readPage(pageOf(statusOnly, after), mysqlDialect), { k: 'by_created_at', ...keyOrder }],
  ['a page from the oldest on', readPage(pageOf(statusOnly, after, 'oldest'), mysqlDialect), { k: 'by_created_at', ...keyOrder }],
  [
    'a page of a few unfinished transactions',
    readPage({ ...pageOf(statusOnly, after), useUnfinishedTable: true }, mysqlDialect),
    { driven: 'by_owner', resting: 'by_due_at', a: 'PRIMARY', u: 'PRIMARY', ...keyOrder },
  ],
  [
    'how many are unfinished',
    { sql: countUnfinished(mysqlDialect), parameters: [] },
    { driven: 'by_owner', resting: 'by_due_at', a: 'PRIMARY' },
  ],
  [
    'a page by business key',
    readPage(pageOf({ ...everyTransaction, businessKey: 'order-7' }, null), mysqlDialect),
    { k: 'by_business_key', ...keyOrder },
  ],
  ['what a term names', readPage(pageOf(named, null), mysqlDialect), { k: 'by_business_key', ...keyOrder }],
  ['the spellings of a key', readFirstKeyFrom('ORDER-', mysqlDialect), { k: 'by_business_key' }],
  ['a page by key prefix', readPage(prefixPage(null), mysqlDialect), { k: 'by_business_key', ...keyOrder }],
  ['the next page by key prefix', readPage(prefixPage(afterKey), mysqlDialect), { k: 'by_business_key', ...keyOrder }],
  ['a page by tag', readPage(pageOf(tagged, after), mysqlDialect), { k: 'by_tag', ...keyOrder }],
  ['a page by value', readPage(pageOf(byValue, after), mysqlDialect), { k: 'by_value', ...keyOrder }],
  ['counts by tag', countByStatus({ filter: tagged }, mysqlDialect), { k: 'by_tag', t: 'PRIMARY' }],
  ['chosen transactions', readPage(pageOf(chosen, null), mysqlDialect), { k: 'PRIMARY', ...keyOrder }],
  ['a page of what needs attention', readPage(pageOf(waiting, after), mysqlDialect), { a: 'PRIMARY', ...keyOrder }],
  ['the longest waits', readPage(pageOf(waiting, after, 'oldest'), mysqlDialect), { a: 'PRIMARY', ...keyOrder }],
  ['a page of what waits for one', readPage(pageOf(waitingForPayment, after), mysqlDialect), { a: 'by_participant', ...keyOrder }],
  ['the end of a window', readEndOfWindow(pageOf(statusOnly, after), mysqlDialect), { k: 'by_created_at' }],
  ['counts by status', countByStatus({ filter: statusOnly }, mysqlDialect), { k: 'by_created_at', t: 'PRIMARY' }],
  ['a page of what was aborted', readPage(pageOf(aborted, after), mysqlDialect), { k: 'by_aborted_at', ...keyOrder }],
  ['the end of a window of it', readEndOfWindow(pageOf(aborted, after), mysqlDialect), { k: 'by_aborted_at' }],
  ['how much was looked at', countWindow({ filter: statusOnly }, mysqlDialect), { k: 'by_created_at' }],
  ['the causes, without reading a transaction', groupAttention(mysqlDialect, 100), { a: 'PRIMARY', l: 'PRIMARY' }],
  ['the attention of a page', readAttentionOf(['tx-00003', 'tx-00004'], mysqlDialect, 100), { a: 'PRIMARY' }],
];

describeOn([mariadb, inMatrix(mysqlServer)], 'the indexes of a search on 20,000 transactions', (server) => {
  let database: TestDatabase;
  let connection: mysql.Connection;

  beforeAll(async () => {
    database = await server.createDatabase();
    const { store } = await openTransactionStore({ url: database.url, leaseMs: 5_000, poolSize: 1 });
    const incarnation = bits63();
    await store.enter({ incarnation, name: 'a' });
    await store.close();
    connection = await mysql.createConnection({ uri: database.url });
    const places = Array.from({ length: 20_000 }, (_, place) => place);
    const gid = (place: number) => `tx-${String(place).padStart(5, '0')}`;
    const tagsAt = (place: number) => [`customer:${place % 500}`, 'shop:main'];
    const row = (place: number) =>
      aBegin(gid(place), null, { createdAtMs: place, businessKey: `order-${place % 50}`, tags: tagsAt(place) });
    for (const rows of inChunks(places.map(row), 1_000))
      for (const sql of [begin(rows, bits63(), incarnation), ...tags(rows)]) await connection.query(sql);
    for (const chunk of inChunks(places.slice(0, 5_000), 1_000)) {
      const rows = chunk.map((place) => `('${gid(place)}','a','parked','c','${place % 2 === 0 ? 'payment' : 'inventory'}',1)`);
      await connection.query(`INSERT INTO attention (gid, branch, kind, code, participant, since) VALUES ${rows.join(',')}`);
    }
    await connection.query('ANALYZE TABLE global_transaction, attention, transaction_tag');
  });
  afterAll(async () => {
    await connection.end();
    await database.drop();
  });

  it.each(statements)('serve %s', async (_name, { sql, parameters }, expected) => {
    const [plan] = await connection.query<mysql.RowDataPacket[]>(`EXPLAIN FORMAT=TRADITIONAL ${sql}`, [...parameters]);
    const used = plan.filter(({ table }) => table !== null && !String(table).startsWith('<'));
    // MariaDB 11 names no index if it reads all of the small table `attention`, which earlier versions do by the primary key.
    const indexOf = ({ table, type, key }: mysql.RowDataPacket) => (table === 'a' && type === 'ALL' ? 'PRIMARY' : (key as string));
    expect(Object.fromEntries(used.map((step) => [step.table as string, indexOf(step)]))).toEqual(expected);
  });

  async function rowsReadBy({ sql, parameters }: Statement): Promise<number> {
    await connection.query('FLUSH STATUS');
    await connection.query(sql, [...parameters]);
    const [counters] = await connection.query<mysql.RowDataPacket[]>("SHOW SESSION STATUS LIKE 'Handler_read%'");
    const reads = counters.filter(({ Variable_name: name }) => /_(key|next|prev)$/.test(String(name)));
    return reads.reduce((sum, { Value: value }) => sum + Number(value), 0);
  }

  it('read at most one window, however few rows match', async () => {
    const page = readPage(pageOf({ ...everyTransaction, name: 'nobody' }, null), mysqlDialect);
    expect(await rowsReadBy(page)).toBeLessThan(3 * mysqlDialect.window + 100);
  });

  it.each([
    ['one customer has', tagged],
    ['every transaction has', { ...tagged, tag: 'shop:main' }],
    ['is found by its value', { ...byValue, tagOrValue: 'main' }],
    ['is combined with a search text', { ...byValue, tag: 'shop:main' }],
    ['is combined with attention', { ...tagged, attention: 'any' as const }],
  ])('read only the first rows of a tag that %s', async (_name, filter) => {
    expect(await rowsReadBy(readPage(pageOf(filter, null), mysqlDialect, 200))).toBeLessThan(2_000);
  });

  it('read only the first keys of a prefix that every transaction has', async () => {
    expect(await rowsReadBy(readFirstKeyFrom('ORDER-', mysqlDialect))).toBeLessThan(10);
    for (const position of [null, afterKey])
      expect(await rowsReadBy(readPage(prefixPage(position), mysqlDialect, 200))).toBeLessThan(2_000);
  });
});
