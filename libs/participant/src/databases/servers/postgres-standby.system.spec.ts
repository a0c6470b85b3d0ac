/** Services on a PostgreSQL primary with a real synchronous standby. `test/clients` repeats the answers with the other clients. */
import { Pool } from 'pg';
import { DataSource, type EntityManager } from 'typeorm';
import { describeAgainInMatrix, itInMatrix } from '../../../../../test/support/databases.js';
import { type Pgbouncer, pgbouncerIsInstalled, startPgbouncer } from '../../../../../test/support/pgbouncer.js';
import { freePort } from '../../../../../test/support/ports.js';
import { changeSetting, makeSynchronous } from '../../../../../test/support/postgres-standby.js';
import { until } from '../../../../../test/support/until.js';
import { answersSuite, type Client, describeOnCluster, messagesSuite, requestsTo } from '../../../test/standby/index.js';
import { aCall, DAY_MS } from '../../../test/support/barriers.js';
import type { Sql } from '../../../test/support/plain-pools.js';
import { CommitFailedError, defaultLimits } from '../../core/local/index.js';
import { findDatabaseRisks, Transactions } from '../../core/sql/index.js';
import { type GroupMember, plannedMoves } from '../../features/movements/group.js';
import { EventRows, TransactionRows } from '../../features/outbox/index.js';
import { LocalTransactions } from '../../index.js';
import { guardPool, openPool, poolDatabase } from '../pool/index.js';
import { locateTables } from '../typeorm/tables.js';

/** The tests end every wait themselves, unless they pass a shorter limit. */
const patient = { ...defaultLimits, answerMs: 50_000 };
const execute = (tx: unknown, sql: string) => (tx as Sql).query(sql);
const closers: (() => Promise<void>)[] = [];
afterEach(() => Promise.all(closers.splice(0).map((close) => close())));

async function onTypeOrm(url: string, limits = patient) {
  const dataSource = await new DataSource({ type: 'postgres', url }).initialize();
  closers.push(() => dataSource.destroy());
  await locateTables(dataSource);
  return { transactions: LocalTransactions.of(dataSource, limits) as Transactions, execute, dataSource };
}

/** A hook that comments every statement, as tracers do. It also keeps START from being deferred. */
async function onHookedTypeOrm(url: string) {
  const dataSource = await new DataSource({ type: 'postgres', url }).initialize();
  closers.push(() => dataSource.destroy());
  const create = dataSource.driver.createQueryRunner.bind(dataSource.driver);
  dataSource.driver.createQueryRunner = (mode) => {
    const runner = create(mode);
    const query = runner.query.bind(runner);
    return Object.assign(runner, { query: (sql: string, ...rest: []) => query(`/* shop */ ${sql}`, ...rest) });
  };
  return { transactions: LocalTransactions.of(dataSource, patient) as Transactions, execute };
}

async function onPool(connectionString: string, limits = patient) {
  const pool = new Pool({ connectionString });
  closers.push(() => pool.end());
  return { transactions: new Transactions(openPool(poolDatabase<Sql>(guardPool(pool)), limits), limits) as Transactions, execute };
}

/** The reads from which the relays take everything that they send. */
function relayReads({ transactions }: Client): (() => Promise<readonly unknown[]>)[] {
  return [() => new TransactionRows(transactions, Date.now).waiting(0, 0, 10), () => new EventRows(transactions, Date.now).read(10)];
}

const APPEND = `INSERT INTO outbox_message (kind, topic, id, payload, state, attempts, created_at)
  SELECT kind, kind, 'one', '{}', 0, 0, 1 FROM unnest(ARRAY['transaction', 'event']) kind`;

describeOnCluster('a service with a synchronous standby', (cluster) => {
  let client: Client;
  const query = (sql: string) => cluster.query('primary', sql);
  const openEachTime = (open: (url: string) => Promise<Client>) =>
    beforeEach(async () => {
      await query('DELETE FROM outbox_message');
      client = await open(cluster.primary.url);
    });

  describe('whose role may emit no logical message', () => {
    beforeAll(() =>
      query(`DO $$ DECLARE emit regprocedure; BEGIN
        CREATE ROLE limited LOGIN;
        GRANT ALL ON ALL TABLES IN SCHEMA public TO limited;
        FOR emit IN SELECT oid FROM pg_proc WHERE proname = 'pg_logical_emit_message' LOOP
          EXECUTE format('REVOKE EXECUTE ON FUNCTION %s FROM PUBLIC', emit);
        END LOOP;
      END $$`),
    );

    it.each([
      ['TypeORM', onTypeOrm],
      ['TypeORM with hooks', onHookedTypeOrm],
      ['a guarded pool', onPool],
    ])('commits on %s, and its reads still wait for the standby', async (_, open) => {
      const url = Object.assign(new URL(cluster.primary.url), { username: 'limited' }).href;
      const writer = await open(url);
      const shop = requestsTo(writer);
      await writer.transactions.run((tx) => shop.write(tx, 'try'));
      expect(await cluster.effectsOn('standby', shop.gid)).toEqual(['try']);
      await shop.takeSeat();
      const newcomer = await open(url);
      const repeated = newcomer.transactions.run((tx) => execute(tx, `INSERT INTO seat VALUES ('${shop.gid}')`));
      await expect(repeated).rejects.toThrow('duplicate key');
      for (const { transactions } of [writer, await open(url)]) {
        const reading = cluster.cancellingWaits(() => transactions.run((tx) => execute(tx, 'SELECT * FROM effect')));
        await expect(reading).rejects.toMatchObject({ cause: { message: expect.stringContaining('standby has not confirmed') } });
      }
      expect(await query('SELECT oid FROM pg_largeobject_metadata')).toEqual([]);
    });
  });

  describe.each([
    ['TypeORM', onTypeOrm],
    ['a guarded pool', onPool],
  ])('on %s', (_, open) => {
    openEachTime(open);
    answersSuite(cluster, () => client);

    it('gives its relays only messages that the standby has', async () => {
      await cluster.cancellingWaits(async () => {
        await query(APPEND);
        for (const read of relayReads(client)) await expect(read()).rejects.toThrow(CommitFailedError);
      });
      for (const read of relayReads(client)) expect(await read()).toHaveLength(1);
    });

    it('plans the reversal of a movement for a batch only once the standby has that movement', async () => {
      const shop = requestsTo(client);
      const reversal = { call: aCall('cancel', shop.gid), moves: {} } as GroupMember;
      const plan = () => plannedMoves({ transactions: client.transactions, retentionMs: DAY_MS }, [reversal]);
      await cluster.cancellingWaits(async () => {
        await expect(shop.call('try')).rejects.toThrow(CommitFailedError);
        await expect(plan()).rejects.toThrow('the barrier rows cannot be read');
      });
      expect((await plan())(reversal)).toBe(reversal.moves);
    });

    it('needs no standby for an idle poll, a snapshot read or an ordinary error', () =>
      cluster.cancellingWaits(async () => {
        for (const read of relayReads(client)) expect(await read()).toEqual([]);
        await new EventRows(client.transactions, Date.now).offerAgain();
        await client.transactions.read(60_000, (tx) => execute(tx, 'SELECT * FROM effect'));
        await expect(client.transactions.run(() => Promise.reject(new Error('a bug')))).rejects.toThrow('a bug');
      }));

    it('stops waiting after answerMs, and names the standby', async () => {
      const shop = requestsTo(await open(cluster.primary.url, { ...patient, answerMs: 2_000 }));
      await query(`INSERT INTO seat VALUES ('${shop.gid}')`);
      cluster.standby.signal('SIGSTOP');
      const repeated = shop.takeSeat().finally(() => cluster.standby.signal('SIGCONT'));
      await expect(repeated).rejects.toThrow('The synchronous standby has not confirmed');
    });

    it('writes nothing for a read without a standby, and notices when one is named', async () => {
      const nextId = () => query('SELECT txid_snapshot_xmax(txid_current_snapshot())');
      const read = () => client.transactions.run((tx) => execute(tx, 'SELECT * FROM effect'));
      await changeSetting(cluster.primary, 'synchronous_standby_names', '');
      const [before, , after] = [await nextId(), await read(), await nextId()];
      await makeSynchronous(cluster.primary);
      expect(after).toEqual(before);
      await until('a read writes its proof', async () => {
        await read();
        return JSON.stringify(await nextId()) !== JSON.stringify(before);
      });
      await expect(cluster.cancellingWaits(read)).rejects.toThrow(CommitFailedError);
    });

    it('lets the application read on a server in recovery, but relays nothing from there', async () => {
      await query(APPEND);
      await changeSetting(cluster.standby, 'synchronous_standby_names', '*');
      const replica = await open(cluster.standby.url);
      await replica.transactions.run((tx) => execute(tx, 'SELECT * FROM effect'));
      for (const read of relayReads(replica)) await expect(read()).rejects.toThrow('during recovery');
    });

    it('runs a step again on the promoted standby, although the restarted primary had its record', async () => {
      const shop = requestsTo(client);
      const attempt = () => shop.call('action').catch(() => 'unanswered');
      await cluster.standby.kill();
      const first = attempt();
      await cluster.untilWaiting();
      await cluster.restartPrimary();
      expect([await first, await cluster.effectsOn('primary', shop.gid)]).toEqual(['unanswered', ['action']]);
      const second = attempt();
      await cluster.untilWaiting();
      await cluster.failOver();
      expect([await second, await cluster.effectsOn('primary', shop.gid)]).toEqual(['unanswered', []]);
      expect(await attempt()).toMatchObject({ kind: 'succeeded' });
      expect(await cluster.effectsOn('standby', shop.gid)).toEqual(['action']);
    });
  });

  describe('on TypeORM with a hook, as a role that may only use its tables', () => {
    beforeAll(() => query('CREATE ROLE shop LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop'));
    openEachTime((url) => onHookedTypeOrm(url.replace('postgres@', 'shop@')));
    answersSuite(cluster, () => client);
  });

  // Only the matrix downloads PgBouncer.
  (pgbouncerIsInstalled() ? describeAgainInMatrix : describe.skip)('behind PgBouncer', () => {
    let port: number;
    let pooler: Pgbouncer;
    beforeAll(async () => {
      port = await freePort();
      pooler = await startPgbouncer(cluster.primary, port);
    });
    afterAll(() => pooler.stop());
    openEachTime(() => onPool(`postgresql://postgres@127.0.0.1:${port}/postgres`));
    answersSuite(cluster, () => client);
  });

  describe('as a whole participant', () => messagesSuite(cluster));

  it("fails the application's own transaction on TypeORM only if it carries a message", async () => {
    const own = await onTypeOrm(cluster.primary.url);
    const shop = requestsTo(own);
    const commit = (work: (manager: EntityManager) => Promise<void>) => cluster.cancellingWaits(() => own.dataSource.transaction(work));
    await shop.call('try');
    await commit((manager) => shop.write(manager, 'own'));
    await expect(commit((manager) => shop.barrier.vouch(manager, shop.gid))).rejects.toThrow('standby has not confirmed');
  });

  itInMatrix("counts a waiting commit against the pool's size after the driver's query_timeout", async () => {
    const pool = new Pool({ connectionString: cluster.primary.url, query_timeout: 1_500 });
    closers.push(() => pool.end());
    const transactions = new Transactions(openPool(poolDatabase<Sql>(guardPool(pool)), patient), patient);
    try {
      const frozen = transactions.run(async () => cluster.standby.signal('SIGSTOP'));
      await expect(frozen).rejects.toThrow(CommitFailedError);
      expect(pool.totalCount).toBe(1);
    } finally {
      cluster.standby.signal('SIGCONT');
    }
  });

  it('shows change data capture nothing of a proof', async () => {
    const { transactions } = await onPool(cluster.primary.url);
    await query("SELECT pg_create_logical_replication_slot('capture', 'test_decoding')");
    await transactions.run((tx) => execute(tx, 'SELECT 1'));
    const changes = await query("SELECT split_part(data, ' ', 1) AS kind FROM pg_logical_slot_get_changes('capture', NULL, NULL)");
    expect(changes.filter(({ kind }) => kind !== 'BEGIN' && kind !== 'COMMIT')).toEqual([]);
  });

  it('warns if its commits do not wait for the standby', async () => {
    const { transactions } = await onPool(`${cluster.primary.url}?options=-csynchronous_commit%3Dlocal`);
    expect(await findDatabaseRisks(transactions.dialect)).toEqual([expect.stringContaining('synchronous_commit is local')]);
  });
});
