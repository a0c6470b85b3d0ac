/** The writer: group commit, faulty rows, outages and lost commits (docs/internals/storage.md#group-commit). */
import { MemoryDatabase, MemoryTransactionStore } from '../../../test/sim/simulator/stores/index.js';
import { Gate } from '../test/gate.js';
import { branch, initiatorTcc, saga, tcc } from '../test/requests.js';
import { World } from '../test/world.js';
import type { BeginRequest } from './api.js';

/** `gate`: holds back the flushes of all nodes while it is closed. */
const aWorld = (gate = new Gate()) =>
  new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database, async (operation) => (operation === 'flush' ? gate.passed : undefined)),
  );

const many = (count: number) => Array.from({ length: count }, (_, index) => `g${index}`);
const noThanks = { code: 'aborted_by_request', message: 'changed my mind', by: 'local' };

describe('group commit', () => {
  it('writes concurrent begins in one flush', async () => {
    const world = aWorld();
    const { engine, monitor } = await world.start('a');
    await world.clock.settled(Promise.all(many(100).map((gid) => engine.begin(saga(gid, 'stock')))));
    expect(monitor.flushes.filter((rows) => rows > 0)).toEqual([100]);
    await world.allFinal(many(100));
    expect(monitor.flushes.filter((rows) => rows > 0)).toEqual([100, 100]);
  });

  it('limits the rows of a flush, and continues with the rest', async () => {
    const world = aWorld();
    const { engine, monitor } = await world.start('a', { maxFlushRows: 8 });
    await world.clock.settled(Promise.all(many(20).map((gid) => engine.begin(saga(gid, 'stock')))));
    expect(monitor.flushes.filter((rows) => rows > 0).slice(0, 3)).toEqual([8, 8, 4]);
  });

  it('limits the bytes of a flush', async () => {
    const world = aWorld();
    const { engine, monitor } = await world.start('a', { maxFlushChars: 10_000 });
    const big = (gid: string) => {
      const request = saga(gid, 'stock');
      const [only] = request.definition.branches;
      const branches = [{ ...only!, payload: JSON.stringify('x'.repeat(6_000)) }];
      return { ...request, definition: { ...request.definition, branches } };
    };
    await world.clock.settled(Promise.all(many(4).map((gid) => engine.begin(big(gid)))));
    expect(monitor.flushes.filter((rows) => rows > 0).slice(0, 2)).toEqual([2, 2]);
  });

  it('writes equal images of transactions that are decided together, which one statement can update', async () => {
    const gate = new Gate();
    const world = aWorld(gate);
    const { engine } = await world.start('a');
    for (const id of ['room', 'seat']) world.branches.script(id, 'try', { kind: 'held' });
    await world.clock.settled(Promise.all([engine.begin(tcc('early', 'room')), engine.begin(tcc('late', 'seat'))]));
    gate.close();
    const next = engine.begin(saga('next', 'stock'));
    for (const id of ['room', 'seat']) {
      await world.clock.advance(20);
      world.branches.release(id, 'try');
    }
    await world.clock.advance(20);
    gate.open();
    await world.clock.settled(next);
    await world.allFinal(['early', 'late']);
    expect(world.row('early').progress).toMatch(/^{"decision":{"atMs":\d+}}$/);
    expect(world.row('late').progress).toBe(world.row('early').progress);
  });

  it('keeps only the newest image of a transaction in the queue, and answers all requests for older ones', async () => {
    const world = aWorld();
    const { engine, store, monitor } = await world.start('a');
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    const before = world.row('g').version;
    store.failNextFlush({ kind: 'answered', result: { kind: 'retryable', message: 'lock wait' } });
    const flushesBefore = monitor.flushes.length;
    const registered = ['x', 'y', 'z'].map((id) => engine.register('g', { branch: branch(id, { hash: id, run: 'self' }), waitMs: 0 }));
    const answers = await world.clock.settled(Promise.all(registered));
    expect(answers.map(({ kind }) => kind)).toEqual(['registered', 'registered', 'registered']);
    expect(world.row('g').version).toBe(before + 1);
    expect(monitor.flushes.slice(flushesBefore).filter((rows) => rows > 0)).toEqual([1]);
  });
});

describe('a failed flush', () => {
  it('is repeated together with newer items, in order', async () => {
    const gate = new Gate();
    const world = aWorld(gate);
    const { engine, store, monitor } = await world.start('a');
    await world.clock.advance(100);
    gate.close();
    store.failNextFlush({ kind: 'answered', result: { kind: 'retryable', message: 'deadlock' } });
    const first = engine.begin(saga('first', 'stock'));
    await world.clock.runPending();
    const second = engine.begin(saga('second', 'stock'));
    await world.clock.runPending();
    gate.open();
    expect((await world.clock.settled(Promise.all([first, second]))).map(({ kind }) => kind)).toEqual(['accepted', 'accepted']);
    expect(monitor.flushes.filter((rows) => rows > 0)).toEqual([2]);
    expect([...world.database.transactions.keys()]).toEqual(['first', 'second']);
  });
});

describe('a row that another session has locked', () => {
  it('delays only its own transaction, and is written once it is free', async () => {
    const world = aWorld();
    const { engine, store, monitor } = await world.start('a');
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    store.lockedRows.add('g');
    const aborted = engine.abort('g', noThanks);
    const others = await world.clock.settled(Promise.all(many(20).map((gid) => engine.begin(saga(gid, 'stock')))));
    expect(others.every(({ kind }) => kind === 'accepted')).toBe(true);
    await world.allFinal(many(20));
    expect([world.statusOf('g'), monitor.raised('row_locked'), monitor.raised('store_unavailable')]).toEqual(['active', true, false]);
    store.lockedRows.clear();
    await world.clock.settled(aborted);
    expect(world.statusOf('g')).toBe('aborted');
  });
});

function traced(request: BeginRequest, trace: string): BeginRequest {
  return { ...request, definition: { ...request.definition, trace } };
}

describe('a row that the store rejects', () => {
  it('fails alone: the other rows of the flush are accepted', async () => {
    const world = aWorld();
    const { engine, monitor } = await world.start('a');
    const poison = { ...saga('poison', 'stock'), name: 'x'.repeat(1_000) };
    const requests = [...many(20).map((gid) => saga(gid, 'stock')), poison, ...many(20).map((gid) => saga(`h${gid}`, 'stock'))];
    const answers = await world.clock.settled(Promise.allSettled(requests.map((request) => engine.begin(request))));
    const refused = answers.filter((answer) => answer.status === 'rejected').map((answer) => answer.reason.code);
    expect(refused).toEqual(['unstorable']);
    expect(monitor.raised('poison_row')).toBe(true);
    expect(world.database.transactions.size).toBe(40);
    await world.allFinal([...world.database.transactions.keys()]);
  });

  it('is quarantined if it is an image, while the others continue', async () => {
    const world = aWorld();
    const { engine, monitor, store } = await world.start('a');
    // The engine would refuse a transaction of this size.
    Object.assign(store, { rowBytes: 100_000_000 });
    await world.clock.settled(Promise.all([engine.begin(initiatorTcc('g')), engine.begin(initiatorTcc('h'))]));
    const poison = branch('x', { hash: 'x', run: 'self', payload: JSON.stringify(`${'x'.repeat(20_000_000)}`) });
    const answers = await world.clock.settled(
      Promise.allSettled([
        engine.register('g', { branch: poison, waitMs: 0 }),
        engine.register('h', { branch: branch('y', { hash: 'y', run: 'self' }), waitMs: 0 }),
      ]),
    );
    expect(answers.map((answer) => (answer.status === 'fulfilled' ? answer.value.kind : answer.reason.code))).toEqual([
      'unstorable',
      'registered',
    ]);
    expect(monitor.raised('poison_row')).toBe(true);
    expect(world.row('g').version).toBe(1);
  });

  it('is flushed again without its side rows, which may be the cause', async () => {
    const world = aWorld();
    const { engine, store, monitor } = await world.start('a');
    world.branches.script('stock', 'action', { kind: 'refuses', code: 'NO' });
    const trace = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
    await world.clock.settled(engine.begin(traced(saga('g', 'stock'), trace)));
    store.failNextFlush({ kind: 'answered', result: { kind: 'data_error', message: 'message too long' } });
    await world.allFinal(['g']);
    expect(world.statusOf('g')).toBe('aborted');
    expect(world.database.attempts.has('g')).toBe(false);
    expect(monitor.raised('poison_row')).toBe(true);
    expect(monitor.alarmContexts).toEqual([{ gid: 'g', trace }]);
  });

  it('is begun again if the existing row was deleted before it could be read', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a');
    store.failNextFlush({ kind: 'answered', result: { kind: 'duplicate', gids: ['g'] } });
    expect((await world.clock.settled(engine.begin(saga('g', 'stock')))).kind).toBe('accepted');
    await world.allFinal(['g']);
  });

  it('is answered from the store if its gid exists, and the other rows are flushed again', async () => {
    const world = aWorld();
    const { engine } = await world.start('a');
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    await world.allFinal(['g']);
    const requests = [saga('g', 'stock'), saga('h', 'stock'), saga('i', 'stock')];
    const answers = await world.clock.settled(Promise.all(requests.map((request) => engine.begin(request))));
    expect(answers.map(({ kind }) => kind)).toEqual(['repeated', 'accepted', 'accepted']);
    await expect(world.clock.settled(engine.begin(saga('h', 'other')))).rejects.toMatchObject({ code: 'gid_conflict' });
  });
});

describe('conflicts with transactions of other nodes', () => {
  it('alarm nobody unless they do not end', async () => {
    const world = aWorld();
    const { engine, store, monitor } = await world.start('a');
    const alarmsAfter = async (conflicts: number, gid: string) => {
      for (let count = 0; count < conflicts; count += 1)
        store.failNextFlush({ kind: 'answered', result: { kind: 'retryable', message: 'deadlock', isConflict: true } });
      await world.clock.settled(engine.begin(saga(gid, 'stock')).catch(() => undefined));
      return monitor.alarms;
    };
    expect(await alarmsAfter(3, 'g')).toEqual([]);
    expect(await alarmsAfter(3, 'h')).toEqual([]);
    expect(await alarmsAfter(20, 'i')).toEqual(['store_unavailable: deadlock']);
  });
});

describe('an unavailable store', () => {
  it('causes no loss in memory, and work resumes when it recovers', async () => {
    const world = aWorld();
    const { engine, store, monitor } = await world.start('a');
    await world.clock.settled(Promise.all(many(10).map((gid) => engine.begin(saga(gid, 'stock', 'charge')))));
    store.disconnect();
    await world.clock.advance(3_000);
    expect(monitor.raised('store_unavailable')).toBe(true);
    await world.clock.advance(60_000);
    expect(engine.state()).toMatchObject({ ready: false, reason: 'store_unavailable', inMemory: 10 });
    store.reconnect();
    await world.allFinal(many(10));
    expect(engine.state().ready).toBe(true);
    expect(many(10).map((gid) => world.statusOf(gid))).toEqual(many(10).map(() => 'committed'));
  });

  it('is retried by an idle node within the longest back-off', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a');
    store.disconnect();
    await world.clock.advance(60_000);
    expect(engine.state().ready).toBe(false);
    store.reconnect();
    await world.clock.until('ready', () => engine.state().ready, 1_001);
  });

  it('withdraws a begin that was never sent, and reports this', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a');
    store.disconnect();
    await expect(world.clock.settled(engine.begin(saga('g', 'stock')))).rejects.toMatchObject({ code: 'store_unavailable', gid: 'g' });
    expect(engine.state().inMemory).toBe(0);
    await expect(world.clock.settled(engine.begin(saga('h', 'stock')))).rejects.toMatchObject({
      code: 'store_unavailable',
      retryAfterMs: 1_000,
    });
    store.reconnect();
    await world.clock.until('ready', () => engine.state().ready);
    await world.clock.advance(5_000);
    expect(world.database.transactions.size).toBe(0);
    expect((await world.clock.settled(engine.begin(saga('g', 'stock')))).kind).toBe('accepted');
  });

  it('leaves the outcome of a waiting command unknown, and a repeat is safe', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a');
    world.branches.script('stock', 'action', { kind: 'held' });
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    store.disconnect();
    await expect(world.clock.settled(engine.abort('g', noThanks))).rejects.toMatchObject({ code: 'outcome_unknown', gid: 'g' });
    store.reconnect();
    await world.clock.until('ready', () => engine.state().ready);
    expect(await world.clock.settled(engine.abort('g', noThanks))).toMatchObject({ kind: 'repeated' });
  });
});

describe('a commit with a lost acknowledgement', () => {
  it('is detected, and its transactions continue', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a');
    store.failNextFlush({ kind: 'acknowledgement_lost' });
    const answers = await world.clock.settled(Promise.all(many(5).map((gid) => engine.begin(saga(gid, 'stock')))));
    expect(answers.map(({ kind }) => kind)).toEqual(many(5).map(() => 'accepted'));
    await world.allFinal(many(5));
    expect(world.branches.sent).toHaveLength(5);
  });

  it('is repeated under a new number if it never arrived', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a');
    store.failNextFlush({ kind: 'lost' });
    const answers = await world.clock.settled(Promise.all(many(5).map((gid) => engine.begin(saga(gid, 'stock')))));
    expect(answers.map(({ kind }) => kind)).toEqual(many(5).map(() => 'accepted'));
    await world.allFinal(many(5));
    expect(world.branches.sent).toHaveLength(5);
  });

  it('cannot arrive late once it was settled as lost', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a');
    store.failNextFlush({ kind: 'late' });
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    expect(store.deliverLate().map(({ kind }) => kind)).toEqual(['fenced']);
    await world.allFinal(['g']);
    expect(world.row('g').version).toBe(2);
  });

  it('preserves a final state and a decision', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a');
    world.branches.script('charge', 'action', { kind: 'refuses', code: 'NO' });
    await world.clock.settled(Promise.all([engine.begin(saga('g', 'stock')), engine.begin(saga('h', 'charge'))]));
    store.failNextFlush({ kind: 'acknowledgement_lost' });
    store.failNextFlush({ kind: 'acknowledgement_lost' });
    store.failNextFlush({ kind: 'lost' });
    await world.allFinal(['g', 'h']);
    expect([world.statusOf('g'), world.statusOf('h')]).toEqual(['committed', 'aborted']);
    await world.clock.until('nothing in memory', () => engine.state().inMemory === 0);
  });

  it('leaves a begin unknown for a while, and its transaction continues', async () => {
    const commitStatus = new Gate();
    const world = new World(
      (nowMs) => new MemoryDatabase(nowMs),
      (database) =>
        new MemoryTransactionStore(database, async (operation) => (operation === 'resolveCommit' ? commitStatus.passed : undefined)),
    );
    commitStatus.close();
    const { engine, store } = await world.start('a');
    store.failNextFlush({ kind: 'acknowledgement_lost' });
    await expect(world.clock.settled(engine.begin(saga('g', 'stock')))).rejects.toMatchObject({ code: 'outcome_unknown', gid: 'g' });
    expect(world.branches.sent).toEqual([]);
    commitStatus.open();
    await world.allFinal(['g']);
    expect(world.branches.sent).toEqual(['g stock action 1']);
  });

  it('is not attributed to this node if another node changed a row first', async () => {
    const world = aWorld();
    const a = await world.start('a');
    const b = await world.start('b');
    await world.clock.settled(a.engine.begin(initiatorTcc('g')));
    await world.clock.settled(a.engine.register('g', { branch: branch('x', { hash: 'x', run: 'self' }), waitMs: 0 }));
    a.store.failNextFlush({ kind: 'acknowledgement_lost' });
    const aborted = b.engine.abort('g', noThanks);
    const submitted = a.engine.submit('g', { branches: ['x'], by: 'local' });
    const answers = await world.clock.settled(Promise.allSettled([aborted, submitted]));
    const codes = answers.map((answer) => (answer.status === 'fulfilled' ? answer.value.kind : answer.reason.code));
    expect(codes.filter((code) => code === 'done')).toHaveLength(1);
    await world.allFinal(['g']);
    expect(world.branches.effectsOf('g', 'x').end).toBe(world.statusOf('g') === 'committed' ? 'committed' : 'rolled_back');
  });
});
