import type { DataSource, EntityManager } from 'typeorm';
import {
  allServers,
  describeOn,
  itAgainInMatrix,
  runsAllDatabases,
  sqlites,
  type TestServer,
} from '../../../../../test/support/databases.js';
import { aCall, answer, DAY_MS, effectOf, effectsOf, heldRows, NOW_MS, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { Barrier, BusinessRejection, LocalTransactions } from '../../index.js';
import { SqlBarrierRows, SqlBarrierStore } from '../sql/index.js';
import type { BarrierAnswer, BarrierStore } from './index.js';

const codes = (answers: readonly BarrierAnswer[]) => answers.map((given) => (given.kind === 'rejected' ? given.code : given.kind));

describeOn([sqlites, allServers], 'the barrier', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let failures: number[];
  let gid: string;

  beforeAll(async () => {
    const logQueryError = (error: string | Error) => failures.push((error as { errno?: number }).errno ?? 0);
    const quiet = () => undefined;
    const logger = { logQueryError, logQuery: quiet, logQuerySlow: quiet, logSchemaBuild: quiet, logMigration: quiet, log: quiet };
    ({ dataSource, close } = await openDataSource(open, {
      logger,
      ...(!['sqlite', 'postgres'].includes(dbms.type) && { isolationLevel: 'REPEATABLE READ' }),
    }));
  });
  afterAll(() => close());
  beforeEach(() => {
    gid = newGid();
    failures = [];
  });

  itAgainInMatrix('handles duplicate cancels from many processes without a deadlock', async () => {
    const empty = newGid();
    await answer(newBarrier(dataSource), aCall('try', gid));
    // Both counts are several times as many as the pool has connections.
    const gids = Array.from({ length: runsAllDatabases ? 300 : 80 }, (_, n) => (n % 2 === 0 ? gid : empty));
    const answers = await Promise.all(gids.map((one) => answer(newBarrier(dataSource), aCall('cancel', one))));
    expect(new Set(codes(answers))).toEqual(new Set(['succeeded']));
    expect(failures.filter((errno) => errno === 1213 || errno === 1205)).toEqual([]);
    expect(await effectsOf(dataSource, gid)).toEqual(['try', 'cancel']);
    expect(await effectsOf(dataSource, empty)).toEqual([]);
  });

  it('handles concurrent duplicate cancels while the first one is rolled back', async () => {
    await answer(newBarrier(dataSource), aCall('try', gid));
    const call = aCall('cancel', gid);
    const working = new Latch();
    const goOn = new Latch();
    const breakDown = async () => {
      working.open();
      await goOn.opened;
      throw new Error('broke');
    };
    const broken = newBarrier(dataSource).answer(call, effectOf(call, breakDown));
    await working.opened;
    const others = Array.from({ length: 15 }, () => answer(newBarrier(dataSource), call));
    goOn.open();
    await expect(broken).rejects.toThrow('broke');
    expect(new Set(codes(await Promise.all(others)))).toEqual(new Set(['succeeded']));
    expect(await effectsOf(dataSource, gid)).toEqual(['try', 'cancel']);
  });

  it('stores nothing of a refused call, not even statements that the handler did not await', async () => {
    const refuse = async () => {
      throw new BusinessRejection('SOLD_OUT', 'no seat left');
    };
    for (let round = 0; round < 10; round += 1) {
      gid = newGid();
      const siblings: Promise<unknown>[] = [];
      const take = (manager: EntityManager, what: string) => {
        const taken = recordEffect(manager, gid, 'b', what).then(() => recordEffect(manager, gid, 'b', `${what} later`));
        siblings.push(taken);
        return taken;
      };
      const refused = await newBarrier(dataSource).answer(aCall('try', gid), async (manager) => {
        await Promise.all([take(manager, 'a'), refuse(), take(manager, 'b')]);
        return { kind: 'done', result: null };
      });
      const ends = await Promise.allSettled(siblings);
      expect(codes([refused])).toEqual(['SOLD_OUT']);
      expect(ends.map((end) => end.status)).toEqual(['rejected', 'rejected']);
      expect(await effectsOf(dataSource, gid)).toEqual([]);
      expect(await heldRows(dataSource, gid)).toMatchObject([{ outcome: 'rejected' }]);
    }
  });

  it('answers a refusal as a repeated call if another process has inserted the row meanwhile', async () => {
    const inner = new SqlBarrierStore(LocalTransactions.of(dataSource));
    let runs = 0;
    const store: BarrierStore<EntityManager> = {
      inTransaction: async (body) => {
        runs += 1;
        if (runs === 2) await answer(newBarrier(dataSource), aCall('cancel', gid));
        return inner.inTransaction(body);
      },
      insertInto: () => Promise.reject(new Error('not asked for')),
      purgeBatch: () => Promise.reject(new Error('not asked for')),
    };
    const refused = await new Barrier(store, { retentionMs: 30 * DAY_MS, now: () => NOW_MS }).answer(aCall('try', gid), async () => {
      throw new BusinessRejection('SOLD_OUT', 'no seat left');
    });
    expect(codes([refused])).toEqual(['rolled_back']);
    expect(await heldRows(dataSource, gid)).toMatchObject([{ op: 'cancel' }, { op: 'cancel' }]);
  });

  it('executes either a confirm or a cancel from different processes, and refuses the other', async () => {
    for (let round = 0; round < 20; round += 1) {
      gid = newGid();
      await answer(newBarrier(dataSource), aCall('try', gid));
      const [confirm, cancel] = await Promise.all([
        answer(newBarrier(dataSource), aCall('confirm', gid)),
        answer(newBarrier(dataSource), aCall('cancel', gid)),
      ]);
      const outcome = codes([confirm, cancel]);
      expect([
        ['succeeded', 'already_committed'],
        ['already_rolled_back', 'succeeded'],
      ]).toContainEqual(outcome);
      expect(await effectsOf(dataSource, gid)).toEqual(['try', outcome[0] === 'succeeded' ? 'confirm' : 'cancel']);
    }
  });

  it('executes either a try or its cancel, and never leaves a try behind', async () => {
    for (let round = 0; round < 20; round += 1) {
      gid = newGid();
      const [tried, cancelled] = await Promise.all([
        answer(newBarrier(dataSource), aCall('try', gid)),
        answer(newBarrier(dataSource), aCall('cancel', gid)),
      ]);
      const effects = await effectsOf(dataSource, gid);
      expect(cancelled).toEqual({ kind: 'succeeded', result: null });
      expect(effects).toEqual(tried?.kind === 'succeeded' ? ['try', 'cancel'] : []);
    }
  });

  it('distinguishes ids that differ only in case or in a trailing space', async () => {
    const barrier = newBarrier(dataSource);
    const ids = [gid, gid.toUpperCase(), `${gid} `, `${gid}  `];
    for (const id of ids) expect(await answer(barrier, aCall('try', id))).toEqual({ kind: 'succeeded', result: null });
    for (const branch of ['B', 'b ']) expect((await answer(barrier, aCall('try', gid, { branch }))).kind).toBe('succeeded');
    expect((await answer(barrier, aCall('cancel', `${gid} `))).kind).toBe('succeeded');
    expect((await answer(barrier, aCall('confirm', gid))).kind).toBe('succeeded');
    expect(await effectsOf(dataSource, `${gid}  `)).toContain('try');
  });

  /** A barrier whose local transactions first run a read, which takes a snapshot, and then wait. */
  function readingFirst(before: string, snapshot: Latch, go: Latch): { barrier: Barrier; reads: () => number } {
    const transactions = LocalTransactions.of(dataSource);
    let reads = 0;
    const store: BarrierStore<EntityManager> = {
      inTransaction: (body) =>
        transactions.inTransaction(async (transaction) => {
          reads += 1;
          await transaction.query(before);
          await transaction.query('SELECT * FROM branch_barrier WHERE gid = ?', [gid]);
          snapshot.open();
          await go.opened;
          return body(new SqlBarrierRows(transaction, transactions.dialect));
        }),
      insertInto: () => Promise.reject(new Error('not asked for')),
      purgeBatch: () => Promise.reject(new Error('not asked for')),
    };
    return { barrier: new Barrier(store, { retentionMs: 30 * DAY_MS, now: () => NOW_MS }), reads: () => reads };
  }

  const readFirst = ['with a read before the barrier', 'SELECT 1', 1] as const;
  const isolated = ['under snapshot isolation, which makes it run again', 'SET SESSION innodb_snapshot_isolation = ON', 2] as const;

  // Only MariaDB has snapshot isolation.
  it.each(dbms.type === 'mariadb' ? [readFirst, isolated] : [readFirst])(
    'sees in a cancel the writes of a try that committed after the snapshot, %s',
    async (_how, before, runs) => {
      const snapshot = new Latch();
      const go = new Latch();
      const { barrier, reads } = readingFirst(before, snapshot, go);
      const cancel = answer(barrier, aCall('cancel', gid));
      await snapshot.opened;
      const tried = answer(newBarrier(dataSource), aCall('try', gid));
      // SQLite has one transaction at a time: there the try waits for the cancel.
      if (dbms.type !== 'sqlite') await tried;
      go.open();
      expect((await cancel).kind).toBe('succeeded');
      expect(codes([await tried])).toEqual([dbms.type !== 'sqlite' ? 'succeeded' : 'rolled_back']);
      expect(await effectsOf(dataSource, gid)).toEqual(dbms.type !== 'sqlite' ? ['try', 'cancel'] : []);
      expect(reads()).toBe(runs);
    },
  );

  const hasEnded = { endedBeforeMs: NOW_MS };
  const isUnfinished = { endedBeforeMs: NOW_MS - 90 * DAY_MS };
  /** As if an earlier version had purged the table until then. */
  const completeSince = (ms: number) =>
    jest.spyOn(SqlBarrierRows.prototype, 'completeSinceMs').mockImplementation(() => Promise.resolve(ms));
  afterEach(() => jest.restoreAllMocks());

  it('purges only old rows of ended branches', async () => {
    const old = { begunAtMs: NOW_MS - 31 * DAY_MS };
    const run = async (name: string, more: { begunAtMs?: number }, ...ops: string[]) => {
      const barrier = newBarrier(dataSource, more.begunAtMs);
      for (const op of ops) await answer(barrier, aCall(op, `${gid}-${name}`, more));
    };
    await run('confirmed', old, 'try', 'confirm');
    await run('cancelled', old, 'try', 'cancel');
    await run('empty', old, 'cancel');
    await run('step', old, 'action');
    await run('undone', old, 'action', 'compensate');
    await run('delivered', old, 'deliver');
    await run('held', old, 'try');
    await run('young', {}, 'try', 'confirm');
    await answer(newBarrier(dataSource, old.begunAtMs), aCall('action', `${gid}-forged`, { begunAtMs: 999_999_999_999_999 }));
    await newBarrier(dataSource, old.begunAtMs).answer(aCall('action', `${gid}-pending`, old), async () => ({ kind: 'pending' }));

    const barrier = newBarrier(dataSource);
    expect(await barrier.purge()).toBe(0);
    await answer(barrier, aCall('try', newGid(), isUnfinished));
    expect(await barrier.purge()).toBe(0);
    await answer(barrier, aCall('try', newGid(), hasEnded));
    expect(await barrier.purge()).toBe(7);
    const left = await dataSource.query<{ gid: unknown }[]>('SELECT DISTINCT gid FROM branch_barrier');
    const names = left.map((row) => String(row.gid)).filter((id) => id.startsWith(`${gid}-`));
    expect(names.sort()).toEqual(['held', 'pending', 'young'].map((name) => `${gid}-${name}`).sort());
  });

  it('purges more than one batch', async () => {
    const values = Array.from({ length: 450 }, (_, n) => `('${gid}-${n}', 'b', 1, 'action', 'succeeded', NULL, 1000, 1000)`).join(',');
    await LocalTransactions.of(dataSource).run((manager) => manager.query(`INSERT INTO branch_barrier VALUES ${values}`));
    const barrier = newBarrier(dataSource);
    await answer(barrier, aCall('try', gid, hasEnded));
    expect(await barrier.purge()).toBe(450);
  });

  it.each(['try', 'action', 'confirm', 'cancel', 'deliver', 'seal-cancel', 'seal-confirm', 'seal-try', 'seal-deliver'])(
    'refuses a %s without a row that is older than the retention, instead of treating it as new',
    async (op) => {
      completeSince(0);
      const begunAtMs = NOW_MS - 31 * DAY_MS;
      for (const told of [{ endedBeforeMs: null }, hasEnded])
        expect(codes([await answer(newBarrier(dataSource), aCall(op, gid, { begunAtMs, ...told }))])).toEqual(['barrier_expired']);
      completeSince(NOW_MS);
      expect(codes([await answer(newBarrier(dataSource), aCall(op, gid, { begunAtMs, ...isUnfinished }))])).toEqual(['barrier_expired']);
      expect(await heldRows(dataSource, gid)).toEqual([]);
      expect(await effectsOf(dataSource, gid)).toEqual([]);
    },
  );

  it('refuses a new transaction with the gid of one before the retention, instead of answering from its rows', async () => {
    const call = (op: string, begunDaysAgo: number) =>
      aCall(op, gid, { branch: op === 'deliver' ? 'mail' : 'b', begunAtMs: NOW_MS - begunDaysAgo * DAY_MS });
    const ops = ['try', 'confirm', 'deliver'];
    for (const op of ops) await answer(newBarrier(dataSource, NOW_MS - 40 * DAY_MS), call(op, 40));
    const barrier = newBarrier(dataSource);
    const answers = async (begunDaysAgo: number) => {
      const given: BarrierAnswer[] = [];
      for (const op of [...ops, 'cancel']) given.push(await answer(barrier, call(op, begunDaysAgo)));
      return codes(given);
    };
    expect(await answers(0)).toEqual(['gid_reused', 'gid_reused', 'gid_reused', 'succeeded']);
    // A coordinator that was restored from a backup begins the same transaction again.
    expect(await answers(11)).toEqual(['succeeded', 'succeeded', 'succeeded', 'already_committed']);
    expect(await effectsOf(dataSource, gid)).toEqual(ops);
  });

  it('keeps the rows of an unfinished transaction, however old, and recognises its further calls', async () => {
    completeSince(0);
    const begunAtMs = NOW_MS - 60 * DAY_MS;
    const call = (op: string, branch: string) => aCall(op, gid, { branch, begunAtMs, ...isUnfinished });
    await answer(newBarrier(dataSource, begunAtMs), call('action', 'first'));
    const barrier = newBarrier(dataSource);
    expect((await answer(barrier, call('action', 'second'))).kind).toBe('succeeded');
    expect((await answer(barrier, call('compensate', 'never came'))).kind).toBe('succeeded');
    await barrier.purge();
    for (const branch of ['second', 'first']) expect((await answer(barrier, call('compensate', branch))).kind).toBe('succeeded');
    expect((await effectsOf(dataSource, gid)).sort()).toEqual(['action', 'action', 'compensate', 'compensate']);
  });

  it('knows that its table is complete since the migration that keeps rows for the whole transaction', async () => {
    const since = await new SqlBarrierStore(LocalTransactions.of(dataSource)).inTransaction(async (rows) => ({
      end: 'rollback',
      value: await rows.completeSinceMs(),
    }));
    expect(Math.abs(since - Date.now())).toBeLessThan(DAY_MS);
  });

  it('ends an old branch that has its row', async () => {
    const begunAtMs = NOW_MS - 31 * DAY_MS;
    await answer(newBarrier(dataSource, begunAtMs), aCall('try', gid, { begunAtMs }));
    expect((await answer(newBarrier(dataSource), aCall('confirm', gid, { begunAtMs }))).kind).toBe('succeeded');
  });

  it('seals an op: it never runs, and later calls are refused', async () => {
    const barrier = newBarrier(dataSource);
    await answer(barrier, aCall('try', gid));
    const report = { sealed: true, op: 'cancel', outcome: 'by_hand', result: null, forward: 'succeeded' };
    expect(await answer(barrier, aCall('seal-cancel', gid))).toEqual({ kind: 'sealed', report });
    expect(await answer(barrier, aCall('seal-cancel', gid))).toEqual({ kind: 'sealed', report });
    expect(codes([await answer(barrier, aCall('cancel', gid)), await answer(barrier, aCall('confirm', gid))])).toEqual([
      'sealed',
      'already_rolled_back',
    ]);
    expect(await effectsOf(dataSource, gid)).toEqual(['try']);
  });

  it('reports at a seal that the op has run', async () => {
    const barrier = newBarrier(dataSource);
    const call = aCall('try', gid);
    await barrier.answer(call, async () => ({ kind: 'done', result: '{"seat":1}' }));
    await answer(barrier, aCall('confirm', gid));
    expect(await answer(barrier, aCall('seal-try', gid))).toEqual({
      kind: 'sealed',
      report: { sealed: false, op: 'try', outcome: 'succeeded', result: '{"seat":1}', forward: 'none' },
    });
    expect(await answer(barrier, aCall('seal-cancel', gid))).toMatchObject({
      report: { sealed: false, op: 'confirm', forward: 'succeeded' },
    });
    expect(await answer(barrier, aCall('seal-confirm', gid))).toMatchObject({ report: { sealed: false, op: 'confirm' } });
  });

  it('seals a try that never arrived, and an empty cancel, against late calls', async () => {
    const barrier = newBarrier(dataSource);
    expect(await answer(barrier, aCall('seal-try', gid))).toMatchObject({ report: { sealed: true, forward: 'none' } });
    expect(codes([await answer(barrier, aCall('try', gid)), await answer(barrier, aCall('confirm', gid))])).toEqual([
      'sealed',
      'not_prepared',
    ]);
    gid = newGid();
    expect(await answer(barrier, aCall('seal-cancel', gid))).toMatchObject({ report: { sealed: true, forward: 'none' } });
    expect(codes([await answer(barrier, aCall('try', gid))])).toEqual(['rolled_back']);
    expect(await answer(barrier, aCall('seal-cancel', gid))).toMatchObject({ report: { sealed: true, forward: 'none' } });
    expect(codes([await answer(barrier, aCall('seal-confirm', gid))])).toEqual(['not_prepared']);
  });

  it('refuses unknown ops, and combinations of different patterns', async () => {
    const barrier = newBarrier(dataSource);
    await answer(barrier, aCall('try', gid));
    expect(codes([await answer(barrier, aCall('action', gid))])).toEqual(['op_differs']);
    await answer(barrier, aCall('cancel', gid));
    expect(codes([await answer(barrier, aCall('compensate', gid))])).toEqual(['op_differs']);
    await expect(answer(barrier, aCall('explode', gid))).rejects.toThrow(RangeError);
  });

  it('responds only after COMMIT: a failed or lost COMMIT is an error, and the repeat finds the outcome', async () => {
    const createQueryRunner = dataSource.createQueryRunner.bind(dataSource);
    const commitOnce = (commit: (real: () => Promise<void>) => Promise<void>) =>
      jest.spyOn(dataSource, 'createQueryRunner').mockImplementationOnce(() => {
        const runner = createQueryRunner();
        const real = runner.commitTransaction.bind(runner);
        runner.commitTransaction = () => commit(real);
        return runner;
      });
    commitOnce(() => Promise.reject(new Error('the connection is gone')));
    await expect(answer(newBarrier(dataSource), aCall('try', gid))).rejects.toThrow('COMMIT failed');
    expect(await effectsOf(dataSource, gid)).toEqual([]);
    commitOnce((real) => real().then(() => Promise.reject(new Error('the answer is gone'))));
    await expect(answer(newBarrier(dataSource), aCall('try', gid))).rejects.toThrow('COMMIT failed');
    jest.restoreAllMocks();
    expect((await answer(newBarrier(dataSource), aCall('try', gid))).kind).toBe('succeeded');
    expect(await effectsOf(dataSource, gid)).toEqual(['try']);
  });

  it('completes a pending branch once for twenty concurrent calls, without a deadlock', async () => {
    await newBarrier(dataSource).answer(aCall('try', gid), async () => ({ kind: 'pending' }));
    const complete = () => newBarrier(dataSource).complete(gid, 'b', (manager) => recordEffect(manager, gid, 'b', 'later'));
    const ends = await Promise.all(Array.from({ length: 20 }, complete));
    expect(ends.filter((end) => end === 'ended')).toHaveLength(1);
    expect(failures).toEqual([]);
    expect(await effectsOf(dataSource, gid)).toEqual(['later']);
  });
});

const underIsolation = (server: TestServer) => {
  it.each(['READ UNCOMMITTED', 'READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'] as const)(
    'executes one of a concurrent try, confirm and two cancels under %s',
    async (isolationLevel) => {
      const { dataSource, close } = await openDataSource(openOn(server), { isolationLevel });
      for (let round = 0; round < 10; round += 1) {
        const gid = newGid();
        await answer(newBarrier(dataSource), aCall('try', gid));
        await Promise.all(['confirm', 'cancel', 'cancel', 'try'].map((op) => answer(newBarrier(dataSource), aCall(op, gid))));
        const effects = await effectsOf(dataSource, gid);
        expect([
          ['try', 'confirm'],
          ['try', 'cancel'],
        ]).toContainEqual(effects);
      }
      await close();
    },
  );
};
describeOn(allServers, 'the barrier', underIsolation);
