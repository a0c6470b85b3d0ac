import type { DataSource } from 'typeorm';
import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { aCall, effectsOf, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { BarrierBusy, LocalTransactions, OutsideTransactionError } from '../../index.js';
import { SqlBarrierStore } from '../sql/index.js';

describeOn([sqlites, inMatrix(allServers)], 'the completion of a pending branch', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let gid: string;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(open));
  });
  afterAll(() => close());
  beforeEach(() => {
    gid = newGid();
  });
  afterEach(() => jest.restoreAllMocks());

  it('completes a pending call whose handler still runs in another process, however long', async () => {
    const latch = new Latch();
    const working = new Latch();
    const pending = newBarrier(dataSource).answer(aCall('try', gid), async () => {
      working.open();
      await latch.opened;
      return { kind: 'pending' };
    });
    await working.opened;
    const inTransaction = jest.spyOn(SqlBarrierStore.prototype, 'inTransaction');
    const completed = newBarrier(dataSource).complete(gid, 'b');
    await until('it has waited for the row in vain, and waits again', () => inTransaction.mock.calls.length === 2);
    latch.open();
    expect([(await pending).kind, await completed]).toEqual(['pending', 'ended']);
  });

  it('completes a pending call from code that its handler started', async () => {
    const barrier = newBarrier(dataSource);
    const ends: Promise<unknown>[] = [];
    const pending = await barrier.answer(aCall('try', gid), async (manager) => {
      ends.push(barrier.complete(gid, 'b', (later) => recordEffect(later, gid, 'b', 'later')));
      await recordEffect(manager, gid, 'b', 'try');
      return { kind: 'pending' };
    });
    expect([pending.kind, await ends[0], await effectsOf(dataSource, gid)]).toEqual(['pending', 'ended', ['try', 'later']]);
  });

  it('does not report the end of a call that was not stored, because the call will be repeated', async () => {
    const barrier = newBarrier(dataSource);
    let early: Promise<unknown> = Promise.resolve();
    const broken = barrier.answer(aCall('try', gid), () => {
      early = barrier.complete(gid, 'b').catch((error: unknown) => error);
      return Promise.reject(new Error('broke'));
    });
    await expect(broken).rejects.toThrow('broke');
    expect(await early).toBeInstanceOf(BarrierBusy);
    await barrier.answer(aCall('try', gid), async () => ({ kind: 'pending' }));
    expect(await barrier.complete(gid, 'b')).toBe('ended');
  });

  it('is refused inside another local transaction, whose rollback would not undo it', async () => {
    const barrier = newBarrier(dataSource);
    await barrier.answer(aCall('try', gid), async () => ({ kind: 'pending' }));
    const inside = LocalTransactions.of(dataSource).run(() => barrier.complete(gid, 'b'));
    await expect(inside).rejects.toThrow(OutsideTransactionError);
    await expect(inside).rejects.toThrow(/barrier.complete.*outbox.signal/);
    expect(await barrier.complete(gid, 'b')).toBe('ended');
  });
});
