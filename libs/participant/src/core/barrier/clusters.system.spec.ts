import { initiatorBranch } from '@assent/protocol';
import { DataSource, type EntityManager } from 'typeorm';
import { type ClusterDatabase, createClusterDatabase, galera } from '../../../../../test/support/clusters.js';
import { describeOn } from '../../../../../test/support/databases.js';
import { aCall, answer, effectOf, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { type Barrier, type BranchWork, BusinessRejection, LocalTransactions } from '../../index.js';

/** Pairs of calls in one test. Without the protection, at least one of ten went wrong. */
const PAIRS = 40;
/** Pairs at the same time. */
const TOGETHER = 10;
const POOL_SIZE = 20;

describeOn(galera, 'two instances of a participant at different nodes', () => {
  let database: ClusterDatabase;
  const dataSources: DataSource[] = [];
  let here: Barrier;
  let there: Barrier;

  beforeAll(async () => {
    database = await createClusterDatabase();
    const open = async (url: string) => {
      const dataSource = await new DataSource({ type: 'mariadb', url, migrations, poolSize: POOL_SIZE }).initialize();
      dataSources.push(dataSource);
      return newBarrier(dataSource);
    };
    here = await open(database.urls[0]);
    await dataSources[0]?.runMigrations();
    there = await open(database.urls[1]);
  });
  afterAll(async () => {
    for (const dataSource of dataSources) await dataSource.destroy();
    await database.drop();
  });

  /** The results of `run` for many branches, each once. */
  async function outcomes(run: (gid: string) => Promise<unknown>): Promise<string[]> {
    const found: unknown[] = [];
    while (found.length < PAIRS) found.push(...(await Promise.all(Array.from({ length: TOGETHER }, () => run(newGid())))));
    return [...new Set(found.map((one) => JSON.stringify(one)))].sort();
  }

  async function effectsOf(gid: string): Promise<string[]> {
    const rows = await dataSources[0]?.query<{ op: string }[]>('SELECT op FROM effect WHERE gid = ?', [gid]);
    return (rows ?? []).map(({ op }) => op);
  }

  const pendingTry = (gid: string) => here.answer(aCall('try', gid), async () => ({ kind: 'pending' }));

  /** Lets two local transactions wait for each other before they commit for the first time. */
  function meeting(): () => Promise<void> {
    const [one, both] = [new Latch(), new Latch()];
    let met = 0;
    return async () => {
      met += 1;
      if (met === 1) one.open();
      else both.open();
      await both.opened;
    };
  }

  it('complete a pending branch or roll it back, never both', async () => {
    const found = await outcomes(async (gid) => {
      await pendingTry(gid);
      const met = meeting();
      await Promise.all([
        here.complete(gid, 'b', async (manager) => {
          await recordEffect(manager, gid, 'b', 'complete');
          await met();
        }),
        there.answer(aCall('cancel', gid), async (manager, { state }) => {
          await recordEffect(manager, gid, 'b', `undo ${state}`);
          await met();
          return { kind: 'done', result: null };
        }),
      ]);
      return (await effectsOf(gid)).sort();
    });
    for (const one of found) expect(['["complete","undo succeeded"]', '["undo pending"]']).toContain(one);
  });

  it('tell an operator who seals an op whether the branch was completed', async () => {
    const found = await outcomes(async (gid) => {
      await pendingTry(gid);
      const completed = here.complete(gid, 'b');
      const sealed = await there.answer(aCall('seal-cancel', gid), effectOf(aCall('cancel', gid)));
      return [await completed, sealed.kind === 'sealed' ? sealed.report.forward : sealed.kind];
    });
    for (const one of found) expect(['["ended","succeeded"]', '["already_ended","pending"]']).toContain(one);
  });

  it('confirm what the other has just tried, even if their nodes are not equally fast', async () => {
    const kinds: string[] = [];
    for (let round = 0; round < 5; round += 1) {
      const gid = newGid();
      // The other node has to write these rows before it can see the try.
      await dataSources[0]?.query("INSERT INTO effect SELECT seq, 'b', 'many' FROM seq_1_to_20000");
      await answer(here, aCall('try', gid));
      kinds.push((await answer(there, aCall('confirm', gid))).kind);
    }
    expect(kinds).toEqual(Array(5).fill('succeeded'));
  });

  it('answer equal calls alike, and run one', async () => {
    const found = await outcomes(async (gid) => {
      const answers = await Promise.all([here, there].map((barrier) => answer(barrier, aCall('action', gid))));
      return [...answers.map(({ kind }) => kind), ...(await effectsOf(gid))];
    });
    expect(found).toEqual(['["succeeded","succeeded","action"]']);
  });

  describe('while the pool of one is full,', () => {
    /** Sends a repeated try to the first instance, and returns when its first attempt has declined. The result gives it its turn. */
    async function declined(gid: string, work: BranchWork<EntityManager>) {
      const transactions = LocalTransactions.of(dataSources[0] as DataSource);
      const [first, others, queuedRuns] = [new Latch(), new Latch(), new Latch()];
      const holders = Array.from({ length: POOL_SIZE }, (_, index) =>
        likeHandler(transactions, () => (index === 0 ? first : others).opened),
      );
      const queued = likeHandler(transactions, () => {
        queuedRuns.open();
        return others.opened;
      });
      const answered = here.answer(aCall('try', gid, { isRepeat: true }), work);
      first.open();
      await queuedRuns.opened;
      return async () => {
        others.open();
        await Promise.all([...holders, queued]);
        return answered;
      };
    }

    it("cause no conflict by an attempt that declines during the other's handler", async () => {
      const gid = newGid();
      const [running, mayCommit] = [new Latch(), new Latch()];
      const handler = jest.fn(async () => {
        running.open();
        await mayCommit.opened;
      });
      const work = effectOf(aCall('try', gid), handler);
      const original = there.answer(aCall('try', gid), work);
      await running.opened;
      const free = await declined(gid, work);
      mayCommit.open();
      const answers = [await original, await free()];
      expect(answers.map(({ kind }) => kind)).toEqual(['succeeded', 'succeeded']);
      expect(handler).toHaveBeenCalledTimes(1);
    });

    it('leave a call all its reruns after an attempt that has declined', async () => {
      const gid = newGid();
      let runs = 0;
      const conflictThrice = async (manager: EntityManager) => {
        runs += 1;
        if (runs <= 3) await manager.query("SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1213, MESSAGE_TEXT = 'Deadlock found'");
      };
      const free = await declined(gid, effectOf(aCall('try', gid), conflictThrice));
      expect((await free()).kind).toBe('succeeded');
      expect([runs, await effectsOf(gid)]).toEqual([4, ['try']]);
    });
  });

  it('send a message if and only if the local transaction of its initiator has committed', async () => {
    const found = await outcomes(async (gid) => {
      const sent = LocalTransactions.of(dataSources[0] as DataSource).run((manager) => here.vouch(manager, gid));
      const check = () =>
        there.answer(aCall('check', gid, { branch: initiatorBranch }), () =>
          Promise.reject(new BusinessRejection('message_not_sent', 'no')),
        );
      let checked = await check();
      while (checked.kind === 'busy') checked = await check();
      const hasCommitted = await sent.then(
        () => true,
        () => false,
      );
      return [hasCommitted, checked.kind];
    });
    for (const one of found) expect(['[true,"succeeded"]', '[false,"rejected"]']).toContain(one);
  });
});
