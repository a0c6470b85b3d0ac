/** Coordinators whose nodes use different nodes of one database cluster. */
import { inspectDatabase, migrations, type OpenedStore, openTransactionStore } from '@assent/store';
import { KeyAdministration } from '../../apps/coordinator/src/admin/keys/key-administration.js';
import { ApiKeys } from '../../apps/coordinator/src/rest/access/api-keys.js';
import { StoreHandle } from '../../apps/coordinator/src/rest/handles.js';
import { WriterConnection } from '../../libs/store/src/mysql/writer-connection.js';
import { type ClusterDatabase, createClusterDatabase, galera } from '../support/clusters.js';
import { describeOn } from '../support/databases.js';
import { aBegin, anAttempt, anUpdate, Node } from './support/rows.js';

const LEASE_MS = 10_000;

describeOn(galera, 'two coordinators at different nodes', () => {
  let database: ClusterDatabase;
  const opened: OpenedStore[] = [];

  beforeAll(async () => {
    database = await createClusterDatabase();
    for (const url of database.urls.slice(0, 2)) opened.push(await openTransactionStore({ url, leaseMs: LEASE_MS }));
  });
  afterAll(async () => {
    for (const { store } of opened) await store.close();
    await database.drop();
  });

  it('start together on an empty database, and run each migration once', async () => {
    const empty = await createClusterDatabase();
    const both = await Promise.all(empty.urls.slice(0, 2).map((url) => openTransactionStore({ url, leaseMs: LEASE_MS })));
    const recorded = await both[0]?.dataSource.query('SELECT name FROM assent_migration');
    expect(recorded).toHaveLength(migrations.length);
    for (const { store } of both) await store.close();
    await empty.drop();
  });

  it('advise a lease that is longer than the cluster waits for a silent node', async () => {
    expect(opened.map(({ advice }) => advice)).toEqual([[], []]);
    const problems = (await inspectDatabase(database.urls[2], 5_000)).filter(({ state }) => state !== 'ok');
    expect(problems).toMatchObject([{ subject: 'database', remedy: 'Set ASSENT_LEASE_MS=10000' }]);
  });

  it('give a principal keys of one role only', async () => {
    const administrations = opened.map((one) => {
      const handle = new StoreHandle().open(one);
      return new KeyAdministration(handle, new ApiKeys([], handle.clock, { error: () => undefined }), handle.clock);
    });
    for (let round = 0; round < 20; round += 1) {
      const made = administrations.map((keys, at) =>
        keys.make({ principal: `p-${round}`, role: at === 0 ? 'viewer' : 'admin', createdBy: 'ada', expiresAtMs: null }),
      );
      const ends = await Promise.allSettled(made);
      expect(ends.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    }
    const sql = 'SELECT principal FROM api_key GROUP BY principal HAVING COUNT(DISTINCT role) > 1';
    expect(await opened[0]?.dataSource.query(sql)).toEqual([]);
  });

  it('store all of an acknowledged group commit, and nothing of a refused one, while they write the same rows', async () => {
    const acknowledged: string[] = [];
    const send = jest.spyOn(WriterConnection.prototype, 'send');
    let refused = 0;
    const compete = async (writer: number) => {
      const { store } = await openTransactionStore({ url: database.urls[writer % 2]!, leaseMs: 60_000 });
      try {
        const node = await Node.enter(store, `rival-${writer}`);
        const shared = `shared-${writer >> 1}`;
        while ((await store.read(shared)) === null) await node.flush({ begins: [aBegin(shared, null)] });
        for (let round = 0; round < 800; round += 1) {
          const gid = `rival-${writer}-${round}`;
          const update = anUpdate(shared, null, { fromVersion: (await store.read(shared))!.version, image: null });
          const result = await node.flush({ begins: [aBegin(gid, null)], updates: [update], attempts: [anAttempt(gid)] });
          expect(['committed', 'retryable', 'locked']).toContain(result.kind);
          if (result.kind === 'committed') acknowledged.push(gid);
          else refused += 1;
        }
      } finally {
        await store.close();
      }
    };
    await Promise.all(Array.from({ length: 8 }, (_, writer) => compete(writer)));
    const rows = await opened[0]!.dataSource.query<{ gid: string }[]>("SELECT gid FROM global_transaction WHERE gid LIKE 'rival-%'");
    expect(rows.map(({ gid }) => gid).sort()).toEqual(acknowledged.sort());
    expect(refused).toBeGreaterThan(0);
    // Only a few of a thousand conflicts strike between two statements of a packet, so the rounds above can miss that.
    expect(send.mock.calls.filter(([sql]) => /;(UPDATE|INSERT)/.test(sql)).length).toBe(0);
    send.mockRestore();
  });

  it('do not take a commit for lost because a database node is behind', async () => {
    const [first, second] = opened;
    if (first === undefined || second === undefined) throw new Error('not opened');
    await first.dataSource.query('CREATE TABLE many (n INT NOT NULL PRIMARY KEY)');
    const node = await Node.enter(first.store, 'node-c');
    for (let round = 0; round < 3; round += 1) {
      // The other database node has to write these rows before it can see the flush.
      await first.dataSource.query(`INSERT INTO many SELECT seq FROM seq_${round * 50_000 + 1}_to_${(round + 1) * 50_000}`);
      const { flushes } = node;
      await node.commit({ begins: [aBegin(`g-${round}`, null)] });
      expect(await second.store.resolveCommit(node.incarnation, flushes)).toMatchObject({ kind: 'committed' });
      expect(await second.store.read(`g-${round}`)).not.toBeNull();
    }
  });
});
