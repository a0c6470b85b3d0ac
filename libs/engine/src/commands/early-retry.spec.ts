/** A retry that arrives before the failure of a call has been written. */
import { byHand, Sagas, sequence, step } from '../../test/sagas.js';

const HOUR_MS = 3_600_000;

/** The node `a` has just called the step, and `b` knows only the stored state. */
async function afterCall(kind: 'fails' | 'held') {
  const policy = { initialIntervalMs: HOUR_MS, maxIntervalMs: HOUR_MS, forwardTimeoutMs: 30_000 };
  const sagas = await Sagas.with(sequence({ pay: step('payment') }), (world) => world.branches.script('pay', 'action', { kind }), policy);
  const engines = { a: sagas.engine, b: (await sagas.world.start('b')).engine };
  await sagas.begin({ policy: 'own' });
  await sagas.until('the step is called', () => sagas.sent('pay').length === 1);
  await sagas.world.clock.advance(100);
  const retryAt = (node: 'a' | 'b') => sagas.world.clock.settled(engines[node].runAction('g', byHand({ kind: 'retry', branch: null })));
  return { sagas, retryAt };
}

describe.each(['a', 'b'] as const)('a retry at the node %s', (node) => {
  it('repeats a call whose failure is not stored yet', async () => {
    const { sagas, retryAt } = await afterCall('fails');
    expect(sagas.failedCalls()).toEqual([]);
    expect(await retryAt(node)).toMatchObject({ kind: 'done' });
    await sagas.world.clock.advance(5_000);
    expect(sagas.sent('pay')).toEqual(['action', 'action']);
  });

  it('is refused while the call is in flight', async () => {
    const { retryAt } = await afterCall('held');
    await expect(retryAt(node)).rejects.toMatchObject({ code: 'not_parked' });
  });
});
