/** Requests that are in progress when an incarnation ends get an answer, whatever they were reading. */
import {
  MemoryDatabase,
  MemoryParticipantControlStore,
  MemoryTransactionStore,
  type Pace,
} from '../../../test/sim/simulator/stores/index.js';
import { initiatorTcc, saga } from '../test/requests.js';
import { World } from '../test/world.js';

/** A database whose reads of one kind wait for the test. */
function aSlowWorld(slow: Parameters<Pace>[0]) {
  const waiting: Array<() => void> = [];
  let isSlow = false;
  const pace: Pace = async (operation) => {
    if (isSlow && operation === slow) await new Promise<void>((go) => waiting.push(go));
  };
  const world = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database, pace),
  );
  return {
    world,
    slowDown: () => {
      isSlow = true;
    },
    answer: () => {
      isSlow = false;
      for (const go of waiting.splice(0)) go();
    },
  };
}

describe('an incarnation that ends during a read', () => {
  it('answers a command whose transaction is loaded too late, and its successor accepts the repeat', async () => {
    const { world, slowDown, answer } = aSlowWorld('read');
    const { engine, monitor } = await world.start('a');
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    slowDown();
    const aborting = engine.abort('g', { code: 'changed_mind', message: 'no', by: 'local' });
    await world.clock.runPending();
    for (const node of world.database.nodes.values()) world.database.nodes.set(node.incarnation, { ...node, state: 'dead' });
    await world.clock.until('a new incarnation', () => monitor.raised('node_dead') && engine.state().ready);
    answer();
    await expect(world.clock.settled(aborting, 1_000)).rejects.toMatchObject({ code: 'store_unavailable' });
    const repeated = await world.clock.settled(engine.abort('g', { code: 'changed_mind', message: 'no', by: 'local' }));
    expect(repeated.view.status).toBe('aborted');
  });

  it('answers a begin whose policy is read too late, and stores nothing', async () => {
    const { world, slowDown, answer } = aSlowWorld('readPolicies');
    const { engine } = await world.start('a');
    world.database.policies.push({ ...world.database.policies[0]!, version: 2 });
    slowDown();
    const request = saga('g', 'stock');
    const beginning = engine.begin({ ...request, definition: { ...request.definition, policy: { name: 'standard', version: 2 } } });
    await world.clock.runPending();
    await world.clock.settled(engine.drain(1_000));
    answer();
    await expect(world.clock.settled(beginning, 1_000)).rejects.toMatchObject({ code: 'store_unavailable' });
    expect(world.statusOf('g')).toBe('absent');
  });

  it('passes on a pause that was stored after its successor had read the commands', async () => {
    const { world } = aSlowWorld('read');
    const store = new MemoryParticipantControlStore(world.database);
    let keep!: () => void;
    const isAsked = new Promise<void>((go) => {
      keep = go;
    });
    world.participants = {
      readControls: () => store.readControls(),
      order: (order) => isAsked.then(() => store.order(order)),
    };
    const { engine, monitor } = await world.start('a');
    const pausing = engine.controlParticipant({ kind: 'pause', participant: 'stock', by: 'ann', reason: 'stocktaking' });
    for (const node of world.database.nodes.values()) world.database.nodes.set(node.incarnation, { ...node, state: 'dead' });
    await world.clock.until('a new incarnation', () => monitor.raised('node_dead') && engine.state().ready);
    keep();
    await pausing;
    expect(engine.participants().states).toMatchObject([{ participant: 'stock', pause: { by: 'ann' } }]);
  });
});
