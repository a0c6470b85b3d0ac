/**
 * Answers a call from its records alone, so that it need not wait behind calls that run handlers
 * (docs/internals/participants.md#the-queue-for-connections).
 */
import type { Ending } from '../local/index.js';
import type { BarrierAnswer, BarrierCall } from './model.js';
import { CHECK, isRollback, sealedOp } from './ops.js';
import type { BarrierRows } from './port.js';

const DECLINED = new Error('The call needs its handler');

/** True for the calls that often find a record, or the lack of one, that spares them their handler. */
export function mayNeedNoHandler({ op, isRepeat }: BarrierCall): boolean {
  return isRepeat === true || isRollback(op) || op === CHECK || sealedOp(op) !== null;
}

/** Runs `decide` up to the handler. If it gets there, the transaction rolls back with `null`, which is neither a failure nor a conflict. */
export async function declining<Tx>(
  rows: BarrierRows<Tx>,
  decide: (rows: BarrierRows<Tx>) => Promise<Ending<BarrierAnswer>>,
): Promise<Ending<BarrierAnswer | null>> {
  try {
    return await decide({
      insert: (row) => rows.insert(row),
      lock: (key, phase, mode) => rows.lock(key, phase, mode),
      update: (key, phase, change) => rows.update(key, phase, change),
      completeSinceMs: () => rows.completeSinceMs(),
      work: () => Promise.reject(DECLINED),
    });
  } catch (error) {
    if (error !== DECLINED) throw error;
    return { end: 'rollback', value: null, proof: 'needless' };
  }
}
