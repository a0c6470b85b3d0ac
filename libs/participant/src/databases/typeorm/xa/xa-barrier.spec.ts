import { aCall, NOW_MS } from '../../../../test/support/barriers.js';
import { Latch } from '../../../../test/support/latch.js';
import { Barrier, BarrierBusy, type BarrierRows, type BarrierStore } from '../../../core/barrier/index.js';
import { XaBarrier, type XaDatabase } from './xa-barrier.js';

/** Its branch is active: not prepared, and its rows are locked. */
const database: XaDatabase = {
  commit: async () => false,
  rollBack: async () => undefined,
  isPrepared: async () => false,
  readUncommitted: async () => null,
};

/** A database without rows. */
const rows: BarrierRows<null> = {
  insert: async () => true,
  lock: async () => null,
  update: async () => undefined,
  completeSinceMs: async () => 0,
  work: async (work) => work(null),
};

describe('the rollback of an XA branch', () => {
  it('is answered "busy" during its prepare, without waiting for the rows', async () => {
    const released = new Latch();
    const store: BarrierStore<null> = {
      inTransaction: async () => {
        await released.opened;
        throw new BarrierBusy('locked');
      },
      insertInto: async () => true,
      purgeBatch: async () => ({ branches: 0, more: false }),
    };
    const barrier = new XaBarrier(new Barrier(store, { retentionMs: 1_000, now: () => 0 }), database);
    const prepared = barrier.answer(aCall('prepare', 'g1'));
    expect(await barrier.answer(aCall('rollback', 'g1'))).toEqual({ kind: 'busy' });
    released.open();
    expect(await prepared).toEqual({ kind: 'busy' });
  });

  it('that came too late for its caller answers the next call at once, but no repair', async () => {
    let transactions = 0;
    const store: BarrierStore<null> = {
      inTransaction: async (body) => {
        transactions += 1;
        return (await body(rows)).value;
      },
      insertInto: async () => true,
      purgeBatch: async () => ({ branches: 0, more: false }),
    };
    const barrier = new XaBarrier(new Barrier(store, { retentionMs: 10_000, now: () => NOW_MS }), database);
    const call = aCall('rollback', 'g1', { remainingMs: () => 0 });
    const answers = [await barrier.answer(call), await barrier.answer(call)];
    expect([answers, transactions]).toEqual([Array(2).fill({ kind: 'succeeded', result: null }), 1]);
    await barrier.answer({ ...call, isRepair: true });
    expect(transactions).toBe(2);
  });
});
