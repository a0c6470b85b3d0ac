/** START TRANSACTION in one round trip with the deduplication insert, on TypeORM and on a guarded pool. */
import pg from 'pg';
import { DataSource } from 'typeorm';
import type { PostgresDriver } from 'typeorm/driver/postgres/PostgresDriver.js';
import { describeOn, postgres, type TestDatabase } from '../../../../../test/support/databases.js';
import { startTcpProxy, type TcpProxy } from '../../../../../test/support/tcp-proxy.js';
import { aCall, DAY_MS, effectsOf, heldRows, NOW_MS } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { type Sql, writeEffect } from '../../../test/support/plain-pools.js';
import { newGid } from '../../../test/support/running-service.js';
import { Barrier } from '../../core/barrier/index.js';
import { defaultLimits } from '../../core/local/index.js';
import { SqlBarrierStore, Transactions } from '../../core/sql/index.js';
import { LocalTransactions } from '../../index.js';
import { guardPool, openPool, poolDatabase } from '../pool/index.js';
import { locateTables } from '../typeorm/tables.js';
import { DeferredStart } from './deferred-start.js';

const limits = { ...defaultLimits, lockWaitMs: 100, answerMs: 1_500 };

describeOn(postgres, 'a deferred START', (server) => {
  let database: TestDatabase;
  let observer: DataSource;
  let proxy: TcpProxy;
  let url: string;
  let gid: string;
  let close: () => Promise<void>;

  beforeAll(async () => {
    database = await server.createDatabase();
    observer = await new DataSource({ type: 'postgres', url: database.url, migrations, migrationsRun: true }).initialize();
    LocalTransactions.of(observer);
    proxy = await startTcpProxy(Number(new URL(database.url).port));
    url = Object.assign(new URL(database.url), { host: `127.0.0.1:${proxy.port}` }).href;
  });
  beforeEach(() => {
    gid = newGid();
  });
  afterEach(() => close());
  afterAll(async () => {
    await observer.destroy();
    await proxy.close();
    await database.drop();
  });

  /** `client` is the idle connection that the next transaction takes. */
  async function opened<Tx extends Sql>(transactions: Transactions<Tx>, pool: pg.Pool) {
    const client = (await pool.connect()) as pg.Client & pg.PoolClient;
    client.release();
    const reserve = async (then: (tx: Sql) => Promise<unknown> = async () => undefined) => {
      const barrier = new Barrier(new SqlBarrierStore(transactions), { retentionMs: DAY_MS, now: () => NOW_MS });
      const { kind } = await barrier.answer(aCall('try', gid), async (tx) => {
        await writeEffect(tx, { gid, op: 'try' });
        await then(tx);
        return { kind: 'done', result: null };
      });
      return kind;
    };
    const roundTrips = jest.fn();
    client.connection.on('readyForQuery', roundTrips);
    return { client, reserve, roundTrips };
  }

  async function onTypeOrm(subscriber: object = {}) {
    const dataSource = await new DataSource({ type: 'postgres', url }).initialize();
    await locateTables(dataSource);
    dataSource.subscribers.push(subscriber);
    close = () => dataSource.destroy();
    return opened(LocalTransactions.of(dataSource, limits), (dataSource.driver as PostgresDriver).master as pg.Pool);
  }

  function onPool() {
    const pool = new pg.Pool({ connectionString: url });
    close = () => pool.end();
    return opened(new Transactions(openPool(poolDatabase<Sql>(guardPool(pool)), limits), limits), pool);
  }

  describe.each([
    ['TypeORM', onTypeOrm],
    ['a guarded pool', onPool],
  ])('on %s', (_, open) => {
    it('saves a round trip, and applies the limits', async () => {
      const { reserve, roundTrips } = await open();
      await reserve(async (tx) => expect(JSON.stringify(await tx.query("SELECT current_setting('lock_timeout')"))).toContain('100ms'));
      // The insert, two statements of the handler, and COMMIT.
      expect(roundTrips).toHaveBeenCalledTimes(4);
      expect([await reserve(), await effectsOf(observer, gid)]).toEqual(['succeeded', ['try']]);
    });

    it('rolls the deduplication record back with the work', async () => {
      await expect((await open()).reserve(() => Promise.reject(new Error('a bug')))).rejects.toThrow('a bug');
      expect([await heldRows(observer, gid), await effectsOf(observer, gid)]).toEqual([[], []]);
    });

    it('responds "busy" while another call holds the record', async () => {
      const { reserve } = await open();
      await observer.transaction(async (manager) => {
        await manager.query(
          `INSERT INTO branch_barrier (gid, branch, phase, op, outcome, begun_at) VALUES ('${gid}', 'b', 1, 'try', 'succeeded', 1)`,
        );
        expect(await reserve()).toBe('busy');
      });
    });

    it.each<[string, (client: pg.Client) => unknown]>([
      ['a firewall has dropped', () => proxy.forget()],
      ['is cut before the response', () => proxy.loseAcknowledgements(1, (packet) => packet.includes('INSERT'))],
      [
        'was left in a failed transaction',
        (client) => Promise.allSettled([client.query('BEGIN; SELECT 1/0'), new Promise((resolve) => client.once('drain', resolve))]),
      ],
    ])('replaces a connection that %s, and runs the handler once', async (_how, spoil) => {
      const { client, reserve } = await open();
      const handler = jest.fn(async () => undefined);
      await spoil(client);
      // The record stays locked until the server notices a cut connection.
      while ((await reserve(handler)) === 'busy');
      expect([handler.mock.calls.length, await effectsOf(observer, gid)]).toEqual([1, ['try']]);
    });

    it("is not used if a hook wraps the driver's `query`", async () => {
      const { client, reserve } = await open();
      const query = jest.spyOn(client, 'query');
      await reserve();
      expect(query.mock.calls.map(([sql]) => sql.split(' ')[0])).toEqual(['START', 'INSERT', 'INSERT', 'COMMIT']);
    });
  });

  it('is not used if a subscriber of TypeORM waits for the start', async () => {
    const roundTripsBefore: number[] = [];
    const { reserve, roundTrips } = await onTypeOrm({
      afterTransactionStart: () => void roundTripsBefore.push(roundTrips.mock.calls.length),
    });
    await reserve();
    expect(roundTripsBefore).toEqual([1]);
  });

  it('runs no statement without a transaction if START fails', async () => {
    const { client } = await onPool();
    expect(new DeferredStart('START NOTHING', limits).attachTo(client)).toBe(true);
    await expect(writeEffect(client, { gid, op: 'first' })).rejects.toThrow('The transaction did not start');
    await expect(writeEffect(client, { gid, op: 'second' })).rejects.toThrow();
    expect(await effectsOf(observer, gid)).toEqual([]);
  });
});
