import { initiatorBranch } from '@assent/protocol';
import { DataSource } from 'typeorm';
import { type ClusterDatabase, createClusterDatabase, describeOnGalera } from '../../../../../test/support/clusters.js';
import { aCall, answer, effectOf, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { type Barrier, BusinessRejection, LocalTransactions } from '../../index.js';

/** Pairs of calls in one test. Without the protection, at least one of ten went wrong. */
const PAIRS = 40;
/** Pairs at the same time. */
const TOGETHER = 10;

describeOnGalera('two instances of a participant, each on its own node of a Galera cluster,', () => {
  let database: ClusterDatabase;
  const dataSources: DataSource[] = [];
  let here: Barrier;
  let there: Barrier;

  beforeAll(async () => {
    database = await createClusterDatabase();
    const open = async (url: string) => {
      const dataSource = await new DataSource({ type: 'mariadb', url, migrations, poolSize: 20 }).initialize();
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
