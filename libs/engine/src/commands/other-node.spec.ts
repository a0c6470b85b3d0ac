/** Commands at a node that does not drive their transaction (docs/internals/storage.md#commands-at-other-nodes). */
import { MemoryDatabase, MemoryTransactionStore } from '../../../../test/sim/simulator/stores/index.js';
import { branch, initiatorTcc, tcc, twoPhaseMessage } from '../../test/requests.js';
import { World } from '../../test/world.js';
import type { Hint, Hints } from '../ports.js';
import type { CommandRow } from '../transaction-store.js';

const aWorld = () =>
  new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );

const noThanks = { code: 'aborted_by_request', message: 'changed my mind', by: 'local' };
const debit = branch('debit', { hash: 'd' });
const credit = branch('credit', { hash: 'c' });

/** Two nodes; `b` drives g, because a try of it is in flight. */
async function drivenByB() {
  const world = aWorld();
  const a = await world.start('a');
  const b = await world.start('b');
  await world.clock.settled(b.engine.begin(initiatorTcc('g')));
  world.branches.script('debit', 'try', { kind: 'held' });
  const registering = b.engine.register('g', { branch: debit, waitMs: 30_000 });
  await world.clock.until('b drives it', () => world.branches.sent.length === 1);
  return { world, a, b, registering };
}

/** A row as another node would have recorded it `agoMs` ago. */
function recorded(world: ReturnType<typeof aWorld>, changes: Partial<CommandRow> = {}, agoMs = 0): CommandRow {
  const time = (world.clock.databaseMs() - agoMs).toString(16).padStart(12, '0');
  const id = `${time.slice(0, 8)}-${time.slice(8)}-7000-8000-${String(world.database.commands.size).padStart(12, '0')}`;
  const row = { id, gid: 'g', kind: 'abort', body: '{"code":"x","message":"y"}', principal: 'local', reason: '', ...changes };
  world.database.commands.set(row.id, row);
  return row;
}

describe('a command for a transaction of another node', () => {
  it('aborts there, and is answered once the abort is durable', async () => {
    const { world, a, b, registering } = await drivenByB();
    const { incarnation } = b.engine.state();
    const { kind, view } = await world.clock.settled(a.engine.abort('g', noThanks), 2_000);
    expect([kind, view.status, view.decision?.reason?.code]).toEqual(['done', 'aborting', 'aborted_by_request']);
    expect(world.row('g').owner).toBe(incarnation);
    expect(world.database.commands.size).toBe(0);
    world.branches.release('debit', 'try');
    await world.allFinal(['g']);
    await world.clock.settled(registering);
    expect(world.branches.sentBy.map(({ line, by }) => `${by}: ${line}`)).toEqual(['b: g debit try 1', 'b: g debit cancel 1']);
  });

  it('aborts a message there without a question if its initiator cannot have committed', async () => {
    const world = aWorld();
    const a = await world.start('a');
    const b = await world.start('b');
    await world.clock.settled(b.engine.begin(twoPhaseMessage('g')));
    world.branches.script('_initiator', 'check', { kind: 'held' });
    await world.clock.settled(b.engine.abort('g', noThanks));
    await world.clock.until('b asks', () => world.branches.sent.length === 1);
    const { view } = await world.clock.settled(a.engine.abort('g', { ...noThanks, answersCheck: true }), 2_000);
    expect(view.status).toBe('aborted');
  });

  it('passes on the cause of an abort', async () => {
    const { world, a } = await drivenByB();
    const { view } = await world.clock.settled(a.engine.abort('g', { ...noThanks, cause: { kind: 'error' } }), 2_000);
    expect(view.decision?.reason?.kind).toBe('error');
  });

  it('submits there', async () => {
    const { world, a, b, registering } = await drivenByB();
    const submitted = a.engine.submit('g', { branches: ['debit'], by: 'local' });
    world.branches.release('debit', 'try');
    await world.clock.settled(registering);
    const { kind, view } = await world.clock.settled(submitted, 2_000);
    expect([kind, view.decision?.kind]).toEqual(['done', 'commit']);
    await world.allFinal(['g']);
    expect(world.statusOf('g')).toBe('committed');
    expect(b.monitor.alarms).toEqual([]);
  });

  it('registers there, and returns the outcome of the try', async () => {
    const { world, a } = await drivenByB();
    world.branches.script('credit', 'try', { kind: 'succeeds', result: '{"at":1}' });
    const { kind, forward, view } = await world.clock.settled(a.engine.register('g', { branch: credit, waitMs: 3_000 }), 2_000);
    expect([kind, forward?.outcome, forward?.result]).toEqual(['registered', 'succeeded', { at: 1 }]);
    expect(view.branches.map(({ id }) => id)).toEqual(['credit']);
    expect(world.branches.sentBy.at(-1)).toEqual({ line: 'g credit try 1', by: 'b' });
  });

  it('registers there, and returns the refusal that aborted the transaction', async () => {
    const { world, a } = await drivenByB();
    world.branches.script('credit', 'try', { kind: 'refuses', code: 'NO_MONEY' });
    const { forward, view } = await world.clock.settled(a.engine.register('g', { branch: credit, waitMs: 3_000 }), 3_000);
    expect([forward?.outcome, view.status]).toEqual(['rejected', 'aborting']);
    expect(world.statusOf('g')).toBe('aborting');
  });

  it('registers there, and returns the present state if the try takes too long', async () => {
    const { world, a } = await drivenByB();
    world.branches.script('credit', 'try', { kind: 'held' });
    const before = world.clock.monotonicMs();
    const { kind, forward } = await world.clock.settled(a.engine.register('g', { branch: credit, waitMs: 2_000 }), 5_000);
    expect([kind, ['unknown', 'none', 'in_flight'].includes(forward!.outcome)]).toEqual(['registered', true]);
    expect(world.clock.monotonicMs() - before).toBeGreaterThanOrEqual(2_000);
    const repeated = a.engine.register('g', { branch: credit, waitMs: 2_000 });
    world.branches.release('credit', 'try');
    expect((await world.clock.settled(repeated, 3_000)).forward?.outcome).toBe('succeeded');
    expect(world.branches.sent.filter((line) => line.includes('credit'))).toEqual(['g credit try 1']);
  });

  it('does not let concurrent registrations exceed the limit of branches', async () => {
    const { world, a } = await drivenByB();
    const register = (id: string) => a.engine.register('g', { branch: branch(id, { run: 'self', hash: id }), waitMs: 0, maxBranches: 2 });
    const results = await world.clock.settled(Promise.allSettled([register('one'), register('two')]), 5_000);
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'not_registrable' } }]);
  });

  it('registers a branch whose try the service runs itself', async () => {
    const { world, a } = await drivenByB();
    const own = branch('own', { run: 'self', hash: 'o' });
    const { kind, view } = await world.clock.settled(a.engine.register('g', { branch: own, waitMs: 0 }), 2_000);
    expect([kind, view.branches]).toMatchObject(['registered', [{ id: 'own', run: 'self' }]]);
  });

  it('is refused at once without a record if the durable image refuses it', async () => {
    const { world, a, b } = await drivenByB();
    await world.clock.settled(b.engine.abort('g', noThanks));
    const before = world.clock.monotonicMs();
    const refused = { code: 'already_aborting', view: { status: 'aborting' } };
    await expect(world.clock.settled(a.engine.submit('g', { branches: ['debit'], by: 'local' }))).rejects.toMatchObject(refused);
    expect((await world.clock.settled(a.engine.abort('g', noThanks))).kind).toBe('repeated');
    expect(world.clock.monotonicMs() - before).toBeLessThan(100);
  });

  it('is refused by newer information of the owner', async () => {
    const { world, a, b } = await drivenByB();
    const submitted = a.engine.submit('g', { branches: ['debit'], by: 'local' });
    submitted.catch(() => undefined);
    await world.clock.advance(100);
    expect(world.database.commands.size).toBe(1);
    await world.clock.settled(b.engine.abort('g', noThanks));
    await expect(world.clock.settled(submitted, 2_000)).rejects.toMatchObject({ code: 'already_aborting' });
    expect(world.database.commands.size).toBe(0);
  });

  it('is executed by the node that takes over, before the request times out', async () => {
    const { world, a, b } = await drivenByB();
    world.crash(b);
    await world.clock.advance(4_000);
    const { view } = await world.clock.settled(a.engine.abort('g', noThanks), 5_000);
    expect(view.decision?.kind).toBe('abort');
    await world.allFinal(['g']);
    expect(world.branches.effectsOf('g', 'debit').end).toBe('rolled_back');
  });

  it('has an unknown outcome if the owner does not respond, and is executed later', async () => {
    const { world, a, b } = await drivenByB();
    world.crash(b);
    await expect(world.clock.settled(a.engine.abort('g', noThanks), 6_000)).rejects.toMatchObject({
      code: 'outcome_unknown',
      retryAfterMs: 1_000,
    });
    await world.allFinal(['g'], 10_000);
    expect(world.statusOf('g')).toBe('aborted');
    expect(world.database.commands.size).toBe(0);
  });

  it('is answered although it was unknown for a while whether it was recorded', async () => {
    const { world, a } = await drivenByB();
    await world.clock.advance(100);
    a.store.failNextFlush({ kind: 'acknowledgement_lost' });
    const { kind, view } = await world.clock.settled(a.engine.abort('g', noThanks), 4_000);
    expect([kind, view.status]).toEqual(['done', 'aborting']);
    expect(a.monitor.raised('flush_in_doubt')).toBe(true);
  });

  it('that no row can store is refused alone', async () => {
    const { world, a } = await drivenByB();
    const [refused, done] = await world.clock.settled(
      Promise.allSettled([a.engine.abort('g', { ...noThanks, by: 'x'.repeat(200) }), a.engine.abort('g', noThanks)]),
      4_000,
    );
    expect(refused).toMatchObject({ status: 'rejected', reason: { code: 'unstorable' } });
    expect(done).toMatchObject({ status: 'fulfilled', value: { kind: 'done' } });
  });

  it('has an unknown outcome if the receiving node is declared dead, and is executed later', async () => {
    const { world, a, b } = await drivenByB();
    world.crash(b);
    const answer = a.engine.abort('g', noThanks).catch((error: { code: string }) => error.code);
    await world.clock.advance(100);
    const { incarnation } = a.engine.state();
    world.database.nodes.set(incarnation!, { ...world.database.nodes.get(incarnation!)!, state: 'dead' });
    await world.clock.until('a has begun again', () => a.monitor.raised('node_dead'));
    expect(await answer).toBe('outcome_unknown');
    await world.allFinal(['g'], 15_000);
    expect(world.statusOf('g')).toBe('aborted');
  });

  it('has an unknown outcome if the receiving node stops', async () => {
    const { world, a } = await drivenByB();
    const answer = a.engine.abort('g', noThanks).catch((error: { code: string }) => error.code);
    await world.clock.advance(50);
    await world.clock.settled(a.engine.drain(1_000));
    expect(await answer).toBe('outcome_unknown');
    await world.clock.until('aborting', () => world.statusOf('g') === 'aborting', 2_000);
  });

  it.each([2_010, 2_350, 2_650])('is executed within 300 ms without hints, when it is sent after %d ms', async (sentAfterMs) => {
    const { world, a, registering } = await drivenByB();
    await world.clock.advance(sentAfterMs);
    expect((await world.clock.settled(a.engine.abort('g', noThanks), 300)).kind).toBe('done');
    world.branches.release('debit', 'try');
    await world.clock.settled(registering);
  });

  it('is executed at once if nodes can send hints', async () => {
    const world = aWorld();
    const listeners = new Set<(hint: Hint) => void>();
    const hints: Hints = {
      send: (hint) => {
        for (const heard of listeners) heard(hint);
      },
      listen: (heard) => {
        listeners.add(heard);
        return () => listeners.delete(heard);
      },
    };
    world.hints = hints;
    const a = await world.start('a');
    const b = await world.start('b', { commandsEveryMs: 60_000 });
    world.branches.script('stock', 'try', { kind: 'held' });
    await world.clock.settled(b.engine.begin(tcc('g', 'stock')));
    await world.clock.advance(3_000);
    expect((await world.clock.settled(a.engine.abort('g', noThanks), 100)).kind).toBe('done');
    await world.clock.settled(b.engine.drain(1_000));
    expect(listeners.size).toBe(1);
  });
});

describe('a recorded command', () => {
  it('for a resting transaction is executed once, by any node', async () => {
    const world = aWorld();
    const a = await world.start('a');
    const b = await world.start('b');
    await world.clock.settled(a.engine.begin(initiatorTcc('g')));
    recorded(world);
    await world.clock.until('gone', () => world.database.commands.size === 0, 3_000);
    expect(world.row('g')).toMatchObject({ status: 'aborted', version: 2 });
    expect([...a.monitor.alarms, ...b.monitor.alarms]).toEqual([]);
    expect([a.engine.state().inMemory, b.engine.state().inMemory]).toEqual([0, 0]);
  });

  it('for an unknown transaction is deleted', async () => {
    const world = aWorld();
    const { monitor } = await world.start('a');
    recorded(world, { gid: 'nobody' });
    await world.clock.until('gone', () => world.database.commands.size === 0, 3_000);
    expect(monitor.alarms).toEqual([]);
  });

  it.each([
    ['submit', '{"branches":"debit"}'],
    ['abort', '{"message":"no code"}'],
    ['register', '{"branch":{}}'],
    ['abort', 'not JSON'],
  ])('that is invalid (%s %s) is deleted with an alarm, and affects no transaction', async (kind, body) => {
    const world = aWorld();
    const { engine, monitor } = await world.start('a');
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    recorded(world, { kind, body });
    await world.clock.until('gone', () => world.database.commands.size === 0, 3_000);
    expect(monitor.raised('command_refused')).toBe(true);
    expect(world.row('g')).toMatchObject({ status: 'active', version: 1 });
    expect((await world.clock.settled(engine.abort('g', noThanks))).kind).toBe('done');
  });

  it('of an unknown kind is left to nodes of a newer version, and delays no other command', async () => {
    const world = aWorld();
    const { engine, monitor } = await world.start('a');
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    for (let index = 0; index < 600; index += 1) recorded(world, { gid: 'nobody', kind: 'reassign' }, 3_590_000);
    const late = recorded(world);
    await world.clock.until('carried out', () => !world.database.commands.has(late.id), 5_000);
    expect(world.database.commands.size).toBe(600);
    expect(monitor.alarms).toEqual([]);
    await world.clock.until('given up', () => world.database.commands.size === 0, 110_000);
    expect(monitor.raised('command_refused')).toBe(true);
  });

  it('is kept while its transaction does not fit into memory', async () => {
    const world = aWorld();
    const { engine } = await world.start('a', { maxInMemory: 1 });
    world.branches.script('stock', 'try', { kind: 'held' });
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    await world.clock.settled(engine.begin(tcc('h', 'stock')));
    recorded(world);
    await world.clock.advance(3_000);
    expect(world.statusOf('g')).toBe('active');
    world.branches.release('stock', 'try');
    await world.allFinal(['g', 'h']);
    expect(world.statusOf('g')).toBe('aborted');
  });
});

describe('waits at another node', () => {
  it('share one read of the store', async () => {
    const { world, a, registering } = await drivenByB();
    let looks = 0;
    const { store } = a;
    const readMany = store.readMany.bind(store);
    store.readMany = (gids) => {
      looks += 1;
      return readMany(gids);
    };
    const waiting = Array.from({ length: 50 }, () => a.engine.wait('g', { until: 'final', timeoutMs: 60_000 }));
    await world.clock.advance(1_000);
    expect(looks).toBeLessThanOrEqual(21);
    world.branches.release('debit', 'try');
    await world.clock.settled(registering);
    await world.clock.settled(a.engine.abort('g', noThanks));
    const seen = await world.clock.settled(Promise.all(waiting), 1_000);
    expect(new Set(seen.map(({ status }) => status))).toEqual(new Set(['aborted']));
  });
});
