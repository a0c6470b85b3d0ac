/** An operator action that requires the version that the operator has seen, on a transaction whose steps are called again and again. */
import { shippedPolicies } from '@assent/protocol';
import { MemoryDatabase, MemoryTransactionStore } from '../../../../test/sim/simulator/stores/index.js';
import { tcc, under } from '../../test/requests.js';
import type { Answer } from '../../test/scripted-branches.js';
import { World } from '../../test/world.js';
import type { ActionSpec } from './operator-action.js';

/** A transaction whose two branches get `answer` every `intervalMs`, and the version that an operator has read. */
async function repeating(answer: Answer, intervalMs: number) {
  const world = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );
  const intervals = { initialIntervalMs: intervalMs, maxIntervalMs: intervalMs, pollIntervalMs: intervalMs };
  world.database.policies.push({ ...shippedPolicies[0]!, ...intervals, name: 'steady', deadlineMs: 86_400_000, forwardAttempts: 1_000 });
  world.branches.otherwise(() => answer);
  const { engine } = await world.start('a');
  await world.clock.settled(engine.begin(under('steady', tcc('g', 'stock', 'ship'))));
  await world.clock.advance(intervalMs * 2);
  const seen = world.row('g').version;
  let count = 0;
  const act = (spec: ActionSpec, ifVersion = seen) => {
    count += 1;
    const id = `00000000-0000-7000-8000-${String(count).padStart(12, '0')}`;
    return world.clock.settled(engine.runAction('g', { id, spec, by: 'ada', reason: 'to see', ifVersion, metadata: {} }));
  };
  const callsAgain = async () => {
    const { version } = world.row('g');
    await world.clock.until('it was called again', () => world.row('g').version > version + 3, intervalMs * 20);
  };
  return { world, act, callsAgain };
}

const outdated = { code: 'version_differs' };

describe.each([
  ['polled in memory', { kind: 'pends' }, 1_000],
  ['polled at rest', { kind: 'pends' }, 120_000],
  ['retried', { kind: 'fails' }, 2_000],
] as const)('the version of a transaction that is %s', (_, answer, intervalMs) => {
  it('stays valid however often its steps are called, but only for one action', async () => {
    const { act, callsAgain } = await repeating(answer, intervalMs);
    await callsAgain();
    expect((await act({ kind: 'change-policy', policy: { ...shippedPolicies[0]!, deadlineMs: 86_400_000 } })).kind).toBe('done');
    await expect(act({ kind: 'pause' })).rejects.toMatchObject(outdated);
  });

  it('is outdated once a step has ended', async () => {
    const { world, act, callsAgain } = await repeating(answer, intervalMs);
    world.branches.script('stock', 'try', { kind: 'succeeds' });
    await callsAgain();
    await expect(act({ kind: 'pause' })).rejects.toMatchObject(outdated);
  });

  it('cannot be one that it has not reached', async () => {
    const { act } = await repeating(answer, intervalMs);
    await expect(act({ kind: 'pause' }, 1_000)).rejects.toMatchObject(outdated);
  });
});
