/** A coordinator's store on a PostgreSQL primary with a real standby. Each test leaves a primary with a running synchronous standby. */
import { StoreUnavailableError } from '@assent/engine';
import { inspectDatabase, inTransaction, type OpenedStore, openTransactionStore } from '@assent/store';
import { type PostgresServer, postgresIsInstalled, startPostgres } from '../support/postgres.js';
import { changeSetting, makeSynchronous, promote, startStandby } from '../support/postgres-standby.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { aBegin, bits63, Node } from './support/rows.js';

const LONG_LEASE_MS = 60_000;
/** For tests that wait until the store gives up on a server. */
const SHORT_LEASE_MS = 2_000;

let primary: PostgresServer;
let standby: PostgresServer;
let opened: OpenedStore[] = [];

/** The standby comes first, so that every test also skips a read-only host. */
const urlOf = (role = 'postgres') => `postgresql://${role}@127.0.0.1:${standby.port},127.0.0.1:${primary.port}/postgres`;

async function open(leaseMs: number): Promise<OpenedStore> {
  const one = await openTransactionStore({ url: urlOf(), leaseMs });
  opened.push(one);
  return one;
}

const aNode = ({ store }: OpenedStore) => Node.enter(store, `node-${bits63()}`);

/** The process IDs of the sessions that wait for the standby. */
async function waiting(): Promise<readonly unknown[]> {
  return (await queryOnce(primary.url, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'")).map(({ pid }) => pid);
}

/** Cancels the wait of a write for the standby, and returns what the write then returns. */
async function cancelled<T>(write: Promise<T>): Promise<T> {
  const cancel = async () => {
    await until('the commit waits for the standby', async () => (await waiting()).length > 0);
    await queryOnce(primary.url, 'SELECT pg_cancel_backend(?)', await waiting());
  };
  return (await Promise.all([write, cancel()]))[0];
}

/** Asks about the latest flush until a server answers, as the engine does. */
async function resolved(node: Node): Promise<unknown> {
  let status: unknown = null;
  await until('the flush is resolved', async () => {
    status = await node.store.resolveCommit(node.incarnation, node.flushes).catch((error: unknown) => {
      if (error instanceof StoreUnavailableError) return null;
      throw error;
    });
    return status !== null;
  });
  return status;
}

/** Replaces the old primary by a synchronous standby of the promoted server. */
async function swapRoles(): Promise<void> {
  const { port } = primary;
  await primary.stop();
  primary = standby;
  standby = await startStandby(primary, { port });
  await makeSynchronous(primary);
}

function doctor(): void {
  const standbyLines = async (url: string) => (await inspectDatabase(url, LONG_LEASE_MS)).filter(({ subject }) => subject === 'standbys');

  it.each(['postgres', 'plain'])('tells the role %s whether commits wait for a standby', async (role) => {
    const url = `${urlOf(role)}?schema=${role}`;
    expect(await standbyLines(url)).toMatchObject([{ state: 'ok', detail: 'commits wait for a synchronous standby' }]);
    const notice = [{ state: 'notice', detail: expect.stringContaining('can lose acknowledged transactions') as string }];
    await changeSetting(primary, 'synchronous_commit', 'local');
    expect(await standbyLines(url)).toMatchObject(notice);
    await changeSetting(primary, 'synchronous_commit', 'on');
    await changeSetting(primary, 'synchronous_standby_names', '');
    expect(await standbyLines(url)).toMatchObject(notice);
    await makeSynchronous(primary);
  });

  it('reports that commits wait for a standby that is down', async () => {
    await standby.kill();
    await until('the primary has noticed', async () => (await standbyLines(urlOf()))[0]?.state !== 'ok');
    expect(await standbyLines(urlOf())).toMatchObject([
      { state: 'problem', detail: expect.stringContaining('none is connected') as string },
    ]);
    standby = await startPostgres({ folder: standby.folder, port: standby.port });
    await makeSynchronous(primary);
  });
}

function stalledStandby(): void {
  afterEach(() => standby.signal('SIGCONT'));

  it('does not acknowledge a flush whose wait was cancelled, and proves its commit only when the standby has it', async () => {
    const [node, impatient] = [await aNode(await open(LONG_LEASE_MS)), await open(SHORT_LEASE_MS)];
    // The first write finds the primary.
    await aNode(impatient);
    standby.signal('SIGSTOP');
    const result = await cancelled(node.flush({ begins: [aBegin('unreplicated', node.incarnation)] }));
    expect(result).toEqual({ kind: 'unknown', message: expect.stringContaining('standby has not confirmed') as string });
    for (let attempt = 0; attempt < 3; attempt += 1)
      await expect(impatient.store.resolveCommit(node.incarnation, 0)).rejects.toThrow(StoreUnavailableError);
    expect(await waiting()).toHaveLength(1);
    standby.signal('SIGCONT');
    expect(await resolved(node)).toMatchObject({ kind: 'committed' });
  });

  it('does not report success for a proof or an administrative write whose wait was cancelled', async () => {
    const own = await open(LONG_LEASE_MS);
    const node = await aNode(own);
    standby.signal('SIGSTOP');
    await expect(cancelled(node.store.resolveCommit(node.incarnation, 0))).rejects.toThrow(StoreUnavailableError);
    const sql = 'UPDATE coordinator_node SET seen_at = seen_at + 1';
    await expect(cancelled(own.dataSource.query(sql))).rejects.toThrow('standby has not confirmed');
    await expect(cancelled(inTransaction(own.dataSource, (manager) => manager.query(sql)))).rejects.toThrow('standby has not confirmed');
  });
}

function failOver(): void {
  afterEach(swapRoles);

  it('continues at the promoted standby after the primary was killed, with everything that was acknowledged', async () => {
    const node = await aNode(await open(LONG_LEASE_MS));
    const gids = Array.from({ length: 20 }, (_, at) => `before-kill-${at}`);
    for (const gid of gids) await node.commit({ begins: [aBegin(gid, node.incarnation)] });
    await primary.kill();
    // Until the promotion, one host is down and the other one is read-only.
    for (let attempt = 0; attempt < 3; attempt += 1) expect((await node.flush()).kind).toMatch(/^(retryable|unknown)$/);
    await promote(standby);
    await until('a flush commits', async () => (await node.flush({ begins: [aBegin('after-kill', null)] })).kind === 'committed');
    expect(await node.store.readMany([...gids, 'after-kill'])).toHaveLength(21);
  });

  it('leaves a primary that hangs, and does not read from it when it wakes up', async () => {
    const node = await aNode(await open(SHORT_LEASE_MS));
    await node.commit({ begins: [aBegin('before-hang', node.incarnation)] });
    await Promise.all([node.store.readNodes(), node.store.readNodes()]);
    primary.signal('SIGSTOP');
    await promote(standby);
    expect(await node.flush({ begins: [aBegin('during-hang', node.incarnation)] })).toMatchObject({ kind: 'unknown' });
    expect(await resolved(node)).toEqual({ kind: 'not_committed', flushes: 3 });
    primary.signal('SIGCONT');
    node.flushes = 3;
    await node.commit({ begins: [aBegin('after-hang', node.incarnation)] });
    const stored = await node.store.readMany(['before-hang', 'during-hang', 'after-hang']);
    expect(stored.map(({ gid }) => gid).sort()).toEqual(['after-hang', 'before-hang']);
  });
}

(postgresIsInstalled() ? describe : describe.skip)('on PostgreSQL with a standby', () => {
  beforeAll(async () => {
    primary = await startPostgres();
    await queryOnce(primary.url, 'CREATE ROLE plain LOGIN; GRANT CREATE ON DATABASE postgres TO plain');
    standby = await startStandby(primary);
    await makeSynchronous(primary);
  });
  afterEach(async () => {
    await Promise.all(opened.map(({ store }) => store.close()));
    opened = [];
  });
  afterAll(() => Promise.all([primary.stop(), standby.stop()]));

  describe('the doctor', doctor);
  describe('while the standby does not respond, the store', stalledStandby);
  describe('after a failover, the store', failOver);
});
