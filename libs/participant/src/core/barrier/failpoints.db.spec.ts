/** Checks the state at each failpoint of the barrier as `libs/protocol/src/failpoints.ts` promises it. */
import type { FailpointName, Failpoints } from '@assent/protocol';
import type { DataSource } from 'typeorm';
import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { aCall, answer, DAY_MS, effectsOf, heldRows, NOW_MS, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { Barrier, LocalTransactions } from '../../index.js';
import { SqlBarrierStore } from '../sql/index.js';

class Cut extends Error {}

/** Kills the process when it passes `name` for the `at`th time. */
function cutAt(name: FailpointName, at = 1): Failpoints {
  let passed = 0;
  return {
    isArmed: () => true,
    hit(reached) {
      if (reached !== name) return;
      passed += 1;
      if (passed === at) throw new Cut(name);
    },
  };
}

describeOn([sqlites, inMatrix(allServers)], 'a participant that crashes', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let gid: string;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(open));
    LocalTransactions.of(dataSource);
  });
  afterAll(() => close());
  beforeEach(() => {
    gid = newGid();
  });

  const cutOff = (failpoints: Failpoints) =>
    new Barrier(new SqlBarrierStore(LocalTransactions.of(dataSource)), { retentionMs: 30 * DAY_MS, now: () => NOW_MS, failpoints });

  it.each(['barrier.after-insert', 'barrier.before-commit'] as const)('at %s leaves no effect, and the repeat succeeds', async (name) => {
    for (const op of ['try', 'confirm']) {
      const before = await heldRows(dataSource, gid);
      await expect(answer(cutOff(cutAt(name)), aCall(op, gid))).rejects.toThrow(Cut);
      expect(await heldRows(dataSource, gid)).toEqual(before);
      expect(await answer(newBarrier(dataSource), aCall(op, gid))).toMatchObject({ kind: 'succeeded' });
    }
    expect(await effectsOf(dataSource, gid)).toEqual(['try', 'confirm']);
  });

  it('between the two rows of a rollback leaves no effect', async () => {
    await answer(newBarrier(dataSource), aCall('try', gid));
    await expect(answer(cutOff(cutAt('barrier.after-insert', 2)), aCall('cancel', gid))).rejects.toThrow(Cut);
    expect(await heldRows(dataSource, gid)).toHaveLength(1);
    await answer(newBarrier(dataSource), aCall('cancel', gid));
    expect(await effectsOf(dataSource, gid)).toEqual(['try', 'cancel']);
  });

  it('at barrier.after-commit keeps the effect, and the repeat returns the stored response', async () => {
    await expect(answer(cutOff(cutAt('barrier.after-commit')), aCall('try', gid))).rejects.toThrow(Cut);
    expect(await effectsOf(dataSource, gid)).toEqual(['try']);
    expect(await answer(newBarrier(dataSource), aCall('try', gid))).toMatchObject({ kind: 'succeeded' });
    expect(await effectsOf(dataSource, gid)).toEqual(['try']);
  });

  it('before the commit of a refusal stores none', async () => {
    await answer(newBarrier(dataSource), aCall('cancel', gid));
    const passed: FailpointName[] = [];
    await answer(cutOff({ isArmed: () => true, hit: (name) => passed.push(name) }), aCall('try', gid));
    expect(passed).toEqual(['barrier.after-insert', 'barrier.after-commit']);
  });
});
