/** Which index each statement reaches its tables by, on tables large enough to tempt the optimizer. */
import mysql from 'mysql2/promise';
import type { DataSource } from 'typeorm';
import { aBegin, anAttempt, anAttention, anAudit, anImage, anUpdate, bits63 } from '../../../../../test/contract/support/rows.js';
import { createTestDatabase, describeOn, mariadb, type TestDatabase } from '../../../../../test/support/databases.js';
import { inChunks } from '../../rows.js';
import { ServerOutbox } from '../../server/server-outbox.js';
import { ServerReads } from '../../server/server-reads.js';
import { events } from '../mysql-outbox.js';
import { openMysql } from '../open-mysql.js';
import { declarePredecessors, entered, fence, leaveNode, lockNode, skipFlush, stalled } from './nodes.js';
import { attempts, attention, audit, clearAttention, deleteApplied, deleteDismissed } from './side-rows.js';
import { begin, readExisting, readWritten, updateEach, updateGroup } from './transactions.js';

const me = bits63();
const other = bits63();
const flush = bits63();
const gids = ['tx-00007', 'tx-00011', 'tx-00013'];
const [first = '', ...others] = gids;
const owned = (gid: string, image: ReturnType<typeof anImage> | null) => anUpdate(gid, me, { image, owner: null });
const withOwnText = (gid: string) => owned(gid, anImage({ progress: gid }));
const each = (shape: 'ownership' | 'image' | 'definition', image: ReturnType<typeof anImage> | null) =>
  updateEach(
    shape,
    gids.map((gid) => owned(gid, image)),
    flush,
  )[0]?.sql ?? '';

const waiting = gids.map((gid) => ({ gid, rows: [anAttention()] }));
const failed = gids.map((gid) => anAttempt(gid));
const audited = gids.map((gid) => anAudit(gid));
const applied = gids.map((gid) => ({ id: `c-${gid}`, gid }));

/** A statement, or the way to find out which one a method sends. */
type Sql = string | (() => Promise<string>);
type Planned = readonly [name: string, sql: Sql, indexes: Readonly<Record<string, string>>];

/** The statement number `place` of those that `use` sends. Each statement returns one row, so that those that depend on it are sent too. */
function sentBy(use: (dataSource: DataSource) => Promise<unknown>, place: number): () => Promise<string> {
  return async () => {
    const sent: string[] = [];
    const query = (sql: string, parameters: string[]) => {
      sent.push(mysql.format(sql, parameters));
      return Promise.resolve(sql.includes('content_hash') ? [] : [{ id: other, gid: first, version: 1 }]);
    };
    const transaction = (work: (manager: unknown) => Promise<unknown>) => work({ query });
    await use({ options: { type: 'mariadb' }, query, transaction } as unknown as DataSource);
    return sent[place] ?? '';
  };
}

const ofReads = (use: (reads: ServerReads) => Promise<unknown>) => sentBy((dataSource) => use(new ServerReads(dataSource)), 0);
const ofOutbox = (use: (outbox: ServerOutbox) => Promise<unknown>, place = 0) =>
  sentBy((dataSource) => use(new ServerOutbox(dataSource)), place);

/** Every statement that locks, claims or reads, with the index that each table is reached by. */
const statements: readonly Planned[] = [
  ['the fence', fence({ incarnation: me, flushes: 3 }), { coordinator_node: 'PRIMARY' }],
  ['finding a node that stands still', stalled({ incarnation: me, flushes: 3 }), { coordinator_node: 'PRIMARY' }],
  ['leaving', leaveNode(me), { coordinator_node: 'PRIMARY' }],
  ['the witness', lockNode(me), { coordinator_node: 'PRIMARY' }],
  ['the verdict', skipFlush(me, 9), { coordinator_node: 'PRIMARY' }],
  ['declaring predecessors', declarePredecessors({ incarnation: me, name: 'node-7' }), { coordinator_node: 'by_state' }],
  ['a group of updates', updateGroup([owned(first, anImage()), ...others.map((gid) => owned(gid, anImage()))], flush), { g: 'PRIMARY' }],
  ['a group with different texts', updateGroup([withOwnText(first), ...others.map(withOwnText)], flush), { g: 'PRIMARY' }],
  ['a group of claims', updateGroup([anUpdate(first, null, { owner: me, image: null })], flush), { g: 'PRIMARY' }],
  ['updates of the owner', each('ownership', null), { g: 'PRIMARY' }],
  ['updates of images', each('image', anImage({ progress: '{}' })), { g: 'PRIMARY' }],
  ['updates with definitions', each('definition', anImage({ definition: '{}' })), { g: 'PRIMARY' }],
  ['clearing attention', clearAttention(waiting, flush), { g: 'PRIMARY', s: 'PRIMARY' }],
  ['attention', attention(waiting, flush)[0] ?? '', { g: 'PRIMARY' }],
  ['attempts', attempts(failed, flush)[0] ?? '', { g: 'PRIMARY' }],
  ['audit rows', audit(audited, flush)[0] ?? '', { g: 'PRIMARY' }],
  ['deleting commands with their effect', deleteApplied(applied, flush), { c: 'PRIMARY', g: 'PRIMARY' }],
  ['finding commands', ofReads((reads) => reads.readCommands(me, 'c-tx-00003', 500)), { c: 'PRIMARY', g: 'PRIMARY' }],
  ['watching commands go', ofReads((reads) => reads.readRemainingCommands(gids.map((gid) => `c-${gid}`))), { t: 'PRIMARY' }],
  ['reading transactions', ofReads((reads) => reads.readMany(gids)), { g: 'PRIMARY' }],
  ['finding duplicates', readExisting(gids), { g: 'PRIMARY' }],
  ['finding the written rows', readWritten(gids, flush), { g: 'PRIMARY' }],
  ['finding what is due', ofReads((reads) => reads.readDue(50, 1_000)), { g: 'by_due_at' }],
  ['finding what is due further on', ofReads((reads) => reads.readDue(50, 1_000, 20)), { g: 'by_due_at' }],
  ['finding what waits for a participant', ofReads((reads) => reads.readWaiting('inventory', 'tx-00003', 500)), { a: 'by_participant' }],
  ['finding what a node owns', ofReads((reads) => reads.readOwned(me, 500)), { g: 'by_owner' }],
  ['counting what a node owns', ofReads((reads) => reads.readOwnedGids(me, 500)), { g: 'by_owner' }],
  ['finding nodes that own rows', ofReads((reads) => reads.readNodes()), { g: 'by_owner', l: 'by_state' }],
  ['finding locked rows', ofReads((reads) => reads.readLocked(gids)), { t: 'PRIMARY' }],
];

const outboxRows = gids.map((gid) => ({ gid, version: 1, name: 'checkout', status: 'active' as const, body: '{}', atMs: 5 }));
const keys = gids.map((gid) => ({ gid, version: 1 }));
const refused = { gid: first, version: 1, cause: 'too large' };
const noSideRows = { attempts: [], attention: [], audit: [], commands: [], applied: [], dismissed: [], declarations: [] };
const batch = { fence: { incarnation: me, flushes: 1 }, flush: bits63(), begins: [], updates: [], events: outboxRows, ...noSideRows };

/** Every statement of the outbox, with the index that each table is reached by. */
const outboxStatements: readonly Planned[] = [
  ['writing events of updates', events(batch)[0] ?? '', { g: 'PRIMARY' }],
  ['reading the oldest', ofOutbox((outbox) => outbox.readEvents(me, 256)), { o: 'by_incarnation', p: 'PRIMARY', r: 'PRIMARY' }],
  ['deleting what was published', ofOutbox((outbox) => outbox.deleteEvents(keys)), { outbox: 'PRIMARY' }],
  ['finding nodes that left events behind', ofOutbox((outbox) => outbox.adoptEvents(me, 1_000)), { o: 'by_incarnation', n: 'PRIMARY' }],
  ['finding the events to adopt', ofOutbox((outbox) => outbox.adoptEvents(me, 1_000), 1), { o: 'by_incarnation' }],
  ['adopting', ofOutbox((outbox) => outbox.adoptEvents(me, 1_000), 2), { outbox: 'PRIMARY' }],
  ['counting', ofOutbox((outbox) => outbox.backlog(me)), { o: 'by_incarnation' }],
  ['setting one aside', async () => selectOf(await ofOutbox((outbox) => outbox.refuse([refused], 5))()), { outbox: 'PRIMARY' }],
  ['reading what is aside', ofOutbox((outbox) => outbox.readRefused(2_000, 256)), { o: 'by_tried_at', p: 'PRIMARY' }],
  ['noting another attempt', ofOutbox((outbox) => outbox.noteRefused(keys, 5)), { outbox_refused: 'PRIMARY' }],
  ['deleting what was aside', ofOutbox((outbox) => outbox.deleteRefused(keys)), { outbox_refused: 'PRIMARY' }],
  ['counting refused events', ofOutbox((outbox) => outbox.countRefused()), { o: 'by_tried_at' }],
];

/** The target of an insertion is shown as a step without an index. */
function selectOf(insertion: string): string {
  return insertion.slice(insertion.indexOf('SELECT'));
}

interface Step {
  readonly table: string | null;
  readonly key: string | null;
  /** `index`: all entries of the index are read. */
  readonly type: string;
  readonly Extra: string;
}

async function explain(connection: mysql.Connection, sql: Sql): Promise<readonly Step[]> {
  const [plan] = await connection.query<mysql.RowDataPacket[]>(`EXPLAIN ${typeof sql === 'string' ? sql : await sql()}`);
  return plan as unknown as Step[];
}

/** The index by which each table is reached. */
function indexesOf(steps: readonly Step[]) {
  return Object.fromEntries(steps.map((step) => [step.table === 'global_transaction' ? 'g' : step.table, step.key]));
}

/** A connection to a database for the tests of this suite. */
function filledBy(fill: (connection: mysql.Connection) => Promise<void>): () => mysql.Connection {
  let database: TestDatabase;
  let connection: mysql.Connection;
  beforeAll(async () => {
    database = await createTestDatabase();
    const { store } = await openMysql({ url: database.url, leaseMs: 5_000, poolSize: 1 });
    await store.close();
    connection = await mysql.createConnection({ uri: database.url });
    await fill(connection);
  });
  afterAll(async () => {
    await connection.end();
    await database.drop();
  });
  return () => connection;
}

function indexesWith(rows: number): void {
  const connection = filledBy((empty) => fill(empty, rows));

  it.each(statements)('serve %s', async (_name, sql, expected) => {
    const plan = await explain(connection(), sql);
    const used = plan.filter(({ table }) => table !== null && !/^<|^n$/.test(table));
    // A table of which a constant look-up finds no row is not in the plan: with no rows at all the hint says enough.
    const impossible = plan.some((step) => /no matching|Impossible/i.test(step.Extra ?? ''));
    if (!(rows === 0 && impossible)) expect(indexesOf(used)).toEqual(expected);
    expect(used.map((step) => step.Extra).join()).not.toMatch(/filesort|temporary/i);
    if (rows > 30) expect(used.filter((step) => step.type === 'index' || step.type === 'ALL')).toEqual([]);
  });

  it('delete commands by their ids', async () => {
    const plan = await explain(connection(), deleteDismissed(gids.map((gid) => `c-${gid}`)));
    // On an empty table the plan depends on the version of the server.
    if (rows > 0) expect(plan.map((step) => step.key)).toEqual(['PRIMARY']);
  });

  it('find the row of a node by the primary key alone', async () => {
    const plan = await explain(connection(), `SELECT ${entered(me)}`);
    expect(plan.filter((step) => step.table === 'coordinator_node' && step.key !== 'PRIMARY')).toEqual([]);
  });
}

describeOn(mariadb, 'the indexes of empty tables', () => indexesWith(0));
describeOn(mariadb, 'the indexes of 30 transactions', () => indexesWith(30));
describeOn(mariadb, 'the indexes of 20,000 transactions', () => indexesWith(20_000));

describeOn(mariadb, 'the indexes of the outbox, with 5,000 events of two nodes', () => {
  const connection = filledBy((empty) => fillOutbox(empty, 5_000));

  it.each(outboxStatements)('serve %s', async (_name, sql, expected) => {
    const used = (await explain(connection(), sql)).filter(({ table }) => table !== null && !/^<|^n\d/.test(table));
    expect(indexesOf(used)).toEqual(expected);
    expect(used.map((step) => step.Extra).join()).not.toMatch(/filesort/i);
  });
});

/** Half of the rows belong to one node, which is what tempts the optimizer; a tenth is at rest and due. */
async function fill(connection: mysql.Connection, rows: number): Promise<void> {
  const places = Array.from({ length: rows }, (_, place) => place);
  const gid = (place: number) => `tx-${String(place).padStart(5, '0')}`;
  const row = (place: number) =>
    aBegin(gid(place), place % 2 === 1 ? me : null, { dueAtMs: place % 10 === 0 ? place : null, createdAtMs: place });
  const nodes = places.slice(0, 500).map((place) => `(${place === 0 ? me : place},'node-${place}','alive',3,1,1,0)`);
  if (nodes.length > 0) await connection.query(`INSERT INTO coordinator_node VALUES ${nodes.join(',')}`);
  for (const chunk of inChunks(places, 1_000)) await connection.query(begin(chunk.map(row), flush, me));
  for (const chunk of inChunks(places.slice(0, 5_000), 1_000)) {
    await connection.query(
      `INSERT INTO attention (gid, branch, kind, code, participant, since) VALUES ${chunk.map((place) => `('${gid(place)}','a','parked','c','p',1)`).join(',')}`,
    );
  }
  for (const chunk of inChunks(places.slice(0, 5_000), 1_000)) {
    const commands = chunk.map((place) => `('c-${gid(place)}','${gid(place)}','abort','{}','local','')`);
    await connection.query(`INSERT INTO command VALUES ${commands.join(',')}`);
  }
  await connection.query('ANALYZE TABLE global_transaction, coordinator_node, attention, command');
}

/** Half of the events belong to one node, which is what tempts the optimizer. */
async function fillOutbox(connection: mysql.Connection, count: number): Promise<void> {
  const places = Array.from({ length: count }, (_, place) => place);
  const event = (place: number) => {
    const gid = `tx-${String(place).padStart(5, '0')}`;
    return `('${gid}',1,${place % 2 === 0 ? me : other},'checkout','active','{}',${place})`;
  };
  for (const chunk of inChunks(places, 1_000)) await connection.query(`INSERT INTO outbox VALUES ${chunk.map(event).join(',')}`);
  const refusedEvent = (place: number) =>
    `('tx-${String(place).padStart(5, '0')}',1,'checkout','active','{}',${place},'too large',${place})`;
  for (const chunk of inChunks(places, 1_000))
    await connection.query(`INSERT INTO outbox_refused VALUES ${chunk.map(refusedEvent).join(',')}`);
  const transaction = (place: number) => {
    const gid = `tx-${String(place).padStart(5, '0')}`;
    return `('${gid}','active','saga',0,0,NULL,NULL,1,1,'checkout',NULL,'local',x'${'00'.repeat(32)}','','',${place},NULL,DEFAULT)`;
  };
  for (const chunk of inChunks(places, 1_000)) {
    await connection.query(`INSERT INTO global_transaction VALUES ${chunk.map(transaction).join(',')}`);
  }
  await connection.query(`INSERT INTO coordinator_node VALUES (${me},'me','alive',3,1,1,0),(${other},'other','dead',3,1,1,0)`);
  await connection.query('ANALYZE TABLE outbox, outbox_refused, global_transaction, coordinator_node');
}
