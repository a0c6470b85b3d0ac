/** What the PostgreSQL adapter does when connections break, nodes stop in the middle of a flush, or other sessions are in the way. */
import { StoreUnavailableError } from '@assent/engine';
import { inTransaction, type OpenedStore, openTransactionStore, type StoreOptions } from '@assent/store';
import pg from 'pg';
import { CREATE_FLUSH_PROCEDURE, FLUSH_PROCEDURE } from '../../libs/store/src/postgres/procedure.js';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { until } from '../support/until.js';
import { DatabaseProxy } from './support/proxy.js';
import { aBegin, anUpdate, bits63, Node } from './support/rows.js';

const LEASE_MS = 60_000;

let database: TestDatabase;
let admin: pg.Client;
let proxy: DatabaseProxy;
let opened: OpenedStore[] = [];

async function open(url = database.url, options: Partial<StoreOptions> = {}): Promise<OpenedStore> {
  const one = await openTransactionStore({ url, leaseMs: LEASE_MS, ...options });
  opened.push(one);
  return one;
}

/** A node with a store and a name of its own. */
async function aNode(url = database.url, options: Partial<StoreOptions> = {}): Promise<Node> {
  return Node.enter((await open(url, options)).store, `node-${bits63()}`);
}

const declaring = ({ incarnation, flushes }: Node) => ({ declarations: [{ incarnation, flushes }] });

function lostCommits(): void {
  it('proves that a flush has committed although its response was lost', async () => {
    const node = await aNode(proxy.url);
    proxy.failNextFlush('lose_answer');
    expect(await node.flush({ begins: [aBegin('answer-lost', node.incarnation)] })).toMatchObject({ kind: 'unknown' });
    expect(await node.store.resolveCommit(node.incarnation, 0)).toMatchObject({ kind: 'committed' });
    expect(await node.store.read('answer-lost')).not.toBeNull();
  });

  it('keeps a delayed flush from committing after it was found not to have committed', async () => {
    const node = await aNode(proxy.url);
    proxy.failNextFlush('hold_packet');
    expect(await node.flush({ begins: [aBegin('late', node.incarnation)] })).toMatchObject({ kind: 'unknown' });
    expect(await node.store.resolveCommit(node.incarnation, 0)).toEqual({ kind: 'not_committed', flushes: 2 });
    await proxy.deliverHeld();
    expect(await node.store.read('late')).toBeNull();
  });

  it('gives up on a silent server after one lease, and continues on a new connection', async () => {
    const node = await aNode(proxy.url, { leaseMs: 2_000 });
    proxy.failNextFlush('go_silent');
    expect(await node.flush()).toEqual({ kind: 'unknown', message: expect.stringContaining('no response within 2000 ms') as string });
    expect(await node.store.resolveCommit(node.incarnation, 0)).toEqual({ kind: 'not_committed', flushes: 2 });
  });

  it('can declare a node dead whose flush has arrived only in part', async () => {
    const [stopped, other] = [await aNode(proxy.url), await aNode()];
    proxy.failNextFlush('cut_in_half');
    void stopped.flush({ begins: [aBegin('half', stopped.incarnation)] });
    await until('the flush was sent', () => !proxy.isArmed);
    expect(await other.commit(declaring(stopped))).toMatchObject({ declared: [stopped.incarnation] });
    expect(await other.store.read('half')).toBeNull();
  });

  it('commits a flush whose final Sync message never arrives, and holds no lock afterwards', async () => {
    const [stopped, other] = [await aNode(proxy.url), await aNode()];
    proxy.failNextFlush('omit_sync');
    void stopped.flush({ begins: [aBegin('no-sync', stopped.incarnation)] });
    await until('the flush has committed', async () => (await other.store.read('no-sync')) !== null);
    const declarations = [{ incarnation: stopped.incarnation, flushes: 1 }];
    expect(await other.commit({ declarations })).toMatchObject({ declared: [stopped.incarnation] });
  });
}

function otherSessions(): void {
  it('reports a row that another session has locked, and names it', async () => {
    const node = await aNode(database.url, { leaseMs: 3_000 });
    await node.commit({ begins: [aBegin('held', node.incarnation), aBegin('free', node.incarnation)] });
    await admin.query("BEGIN; SELECT FROM assent.global_transaction WHERE gid = 'held' FOR UPDATE");
    const updates = [anUpdate('free', node.incarnation), anUpdate('held', node.incarnation)];
    expect(await node.flush({ updates })).toMatchObject({ kind: 'locked' });
    expect(await node.store.readLocked(['free', 'held', 'missing'])).toEqual(['held']);
    await admin.query('ROLLBACK');
    expect(await node.commit({ updates })).toMatchObject({ conflicts: [] });
  });

  it('has one winner for each row and no deadlock when four nodes insert and claim the same gids in different orders', async () => {
    const nodes = [await aNode(), await aNode(), await aNode(), await aNode()];
    for (let round = 0; round < 10; round += 1) {
      const gidsOf = (place: number) => Array.from({ length: 101 }, (_, at) => `race-${round}-${(at * (place * 29 + round + 1)) % 101}`);
      const begun = await Promise.all(nodes.map((node, place) => node.flush({ begins: gidsOf(place).map((gid) => aBegin(gid, null)) })));
      expect(begun.map(({ kind }) => kind).sort()).toEqual(['committed', 'duplicate', 'duplicate', 'duplicate']);
      const claim = (node: Node, place: number) =>
        node.commit({ updates: gidsOf(place).map((gid) => anUpdate(gid, null, { owner: node.incarnation, image: null })) });
      expect((await Promise.all(nodes.map(claim))).flatMap(({ conflicts }) => conflicts)).toHaveLength(3 * 101);
    }
  });

  it('throws if a transaction is rolled back because of an error that was ignored', async () => {
    const { dataSource } = await open();
    const ignoring = inTransaction(dataSource, (manager) => manager.query('SELECT 1 / 0').catch(() => undefined));
    await expect(ignoring).rejects.toThrow('an ignored error has ended the transaction');
  });

  it('compares a small column with a large number, as the other databases do', async () => {
    const { dataSource } = await open();
    expect(await dataSource.query('SELECT name FROM retry_policy WHERE version = ?', [99_999_999_999])).toEqual([]);
  });

  it('rejects reads at once when a thousand are waiting for a connection', async () => {
    const { store, dataSource, poolLoad } = await open(database.url, { poolSize: 1 });
    const holder = dataSource.createQueryRunner();
    await holder.connect();
    const waiting = Promise.allSettled(Array.from({ length: 1_000 }, () => dataSource.query('SELECT 1')));
    await until('the reads wait', () => poolLoad()?.waiting === 1_000);
    const rejected = store.read('any');
    await expect(rejected).rejects.toThrow(StoreUnavailableError);
    await expect(rejected).rejects.toThrow('already waiting');
    await holder.release();
    await waiting;
  });

  it('closes the connections of the readers when the writer loses its own', async () => {
    const { store, poolLoad } = await open(proxy.url);
    const node = await Node.enter(store, 'loses-its-connection');
    await store.readNodes();
    expect(poolLoad()).toMatchObject({ open: 1 });
    proxy.failNextFlush('lose_answer');
    await node.flush();
    await until('the pool is empty', () => poolLoad()?.open === 0);
    expect(await store.readNodes()).not.toEqual([]);
  });
}

function sessionDefaults(): void {
  afterEach(() => admin.query(`ALTER DATABASE ${database.name} RESET ALL`));

  it('overrides weak and strict defaults for each transaction, and leaves nothing behind in the session', async () => {
    await admin.query(`ALTER DATABASE ${database.name} SET default_transaction_isolation = serializable;
      ALTER DATABASE ${database.name} SET synchronous_commit = off;
      CREATE FUNCTION public.check_settings() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        ASSERT current_setting('transaction_isolation') = 'read committed' AND current_setting('synchronous_commit') = 'on'; RETURN NEW; END $$;
      CREATE TRIGGER checked BEFORE UPDATE ON assent.coordinator_node FOR EACH ROW EXECUTE FUNCTION public.check_settings()`);
    const { store, dataSource } = await open(database.url, { poolSize: 1 });
    const node = await Node.enter(store, 'with-other-defaults');
    await node.commit();
    expect(await store.resolveCommit(node.incarnation, 0)).toMatchObject({ kind: 'committed' });
    await inTransaction(dataSource, (manager) => manager.query('UPDATE coordinator_node SET seen_at = seen_at'));
    await admin.query('DROP FUNCTION public.check_settings CASCADE');
    const runner = dataSource.createQueryRunner();
    const session = (await runner.connect()) as { call(sql: string, parameters: unknown[]): Promise<pg.QueryResult> };
    const { rows } = await session.call("SELECT name FROM pg_settings WHERE source = 'session' AND name <> 'transaction_isolation'", []);
    await runner.release();
    expect(rows).toEqual([]);
  });

  it('lets nodes of two versions each call their own procedure', async () => {
    const previous = 'flush_of_previous_version';
    const running = await aNode();
    await admin.query(
      `SET search_path = assent; ${CREATE_FLUSH_PROCEDURE.replace(FLUSH_PROCEDURE, previous)}; DROP PROCEDURE ${FLUSH_PROCEDURE}`,
    );
    const upgraded = await aNode();
    const begins = JSON.stringify({ declarations: [{ incarnation: upgraded.incarnation, flushes: 1 }] });
    await upgraded.commit();
    const call = `CALL ${previous}('assent', '2000', $1, 0, 1, $2, NULL, NULL, NULL, NULL)`;
    expect((await admin.query(call, [running.incarnation, begins])).rows).toMatchObject([{ declared: [upgraded.incarnation] }]);
    expect(await upgraded.flush()).toMatchObject({ kind: 'fenced' });
  });

  it('updates the row of a node without writing to an index', async () => {
    const node = await aNode();
    for (let flushes = 0; flushes < 300; flushes += 1) await node.commit();
    await node.store.close();
    const read =
      "SELECT n_tup_upd::integer AS total, n_tup_hot_upd::integer AS hot FROM pg_stat_user_tables WHERE relname = 'coordinator_node'";
    const counts = async () => (await admin.query<{ total: number; hot: number }>(read)).rows[0] ?? { total: 0, hot: 0 };
    await until('the server has counted the updates', async () => (await counts()).total >= 300);
    const { total, hot } = await counts();
    expect(hot).toBeGreaterThan(0.8 * total);
  });
}

describeOn(postgres, 'the store', (server) => {
  beforeAll(async () => {
    database = await server.createDatabase();
    admin = new pg.Client({ connectionString: database.url });
    await admin.connect();
    await (await open()).store.close();
  });
  beforeEach(async () => {
    proxy = await DatabaseProxy.start(database.url);
  });
  afterEach(async () => {
    await proxy.stop();
    await Promise.all(opened.map(({ store }) => store.close()));
    opened = [];
  });
  afterAll(async () => {
    await admin.end();
    await database.drop();
  });

  describe('with a failing network', lostCommits);
  describe('beside other sessions', otherSessions);
  describe('on a shared server', sessionDefaults);
});
