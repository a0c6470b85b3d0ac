import { aCall } from '../../../../test/support/barriers.js';
import { Latch } from '../../../../test/support/latch.js';
import { Barrier, BarrierBusy, type BarrierStore } from '../../../core/barrier/index.js';
import { XaBarrier, type XaDatabase } from './xa-barrier.js';

/** Its branch is active: not prepared, and its rows are locked. */
const database: XaDatabase = {
  commit: async () => false,
  rollBack: async () => undefined,
  isPrepared: async () => false,
  readUncommitted: async () => null,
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
});
