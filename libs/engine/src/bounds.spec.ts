/** Waiters and backpressure: every queue is limited, and excess requests are refused (docs/internals/design.md#guarantees, B). */
import { EventEmitter } from 'node:events';
import { MemoryDatabase, MemoryTransactionStore } from '../../../test/sim/simulator/stores/index.js';
import { initiatorTcc, saga, tcc, under, withPayload } from '../test/requests.js';
import { World } from '../test/world.js';

const aWorld = () =>
  new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );

const many = (count: number) => Array.from({ length: count }, (_, index) => `g${index}`);

describe('a wait', () => {
  it('ends with the durable decision, or with the end of all branches', async () => {
    const world = aWorld();
    const { engine } = await world.start('a');
    world.branches.script('stock', 'confirm', { kind: 'held' });
    await world.clock.settled(engine.begin(tcc('g', 'stock')));
    const final = engine.wait('g', { until: 'final', timeoutMs: 60_000 });
    const decided = await world.clock.settled(engine.wait('g', { until: 'decided', timeoutMs: 60_000 }));
    expect(decided.status).toBe('committing');
    expect(world.statusOf('g')).toBe('committing');
    world.branches.release('stock', 'confirm');
    expect(await world.clock.settled(final)).toMatchObject({ status: 'committed', finishedAtMs: world.row('g').finishedAtMs });
    expect(engine.state().waiters).toBe(0);
  });

  it('returns the current state at the timeout', async () => {
    const world = aWorld();
    const { engine } = await world.start('a');
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    const before = world.clock.monotonicMs();
    const view = await world.clock.settled(engine.wait('g', { until: 'decided', timeoutMs: 700 }));
    expect(view.status).toBe('active');
    expect(world.clock.monotonicMs() - before).toBe(700);
    expect(engine.state().waiters).toBe(0);
  });

  it('reads the store at a node that does not drive the transaction', async () => {
    const world = aWorld();
    const a = await world.start('a');
    const b = await world.start('b');
    world.branches.script('stock', 'action', { kind: 'held' });
    await world.clock.settled(a.engine.begin(saga('g', 'stock')));
    const waiting = b.engine.wait('g', { until: 'final', timeoutMs: 60_000 });
    await world.clock.advance(1_000);
    world.branches.release('stock', 'action');
    await world.allFinal(['g']);
    const before = world.clock.monotonicMs();
    expect(await world.clock.settled(waiting)).toMatchObject({ status: 'committed' });
    expect(world.clock.monotonicMs() - before).toBeLessThanOrEqual(60);
  });

  it('reads the transactions in chunks if there are many', async () => {
    const world = aWorld();
    const a = await world.start('a');
    const b = await world.start('b');
    world.branches.otherwise(() => ({ kind: 'held' }));
    await world.clock.settled(Promise.all(many(700).map((gid) => a.engine.begin(saga(gid, 'stock')))));
    const waiting = Promise.all(many(700).map((gid) => b.engine.wait(gid, { until: 'final', timeoutMs: 60_000 })));
    await world.clock.advance(200);
    for (let index = 0; index < 150; index += 1) world.branches.releaseNewest('stock', 'action');
    await world.clock.advance(200);
    expect(b.engine.state().waiters).toBe(550);
    for (let index = 0; index < 550; index += 1) world.branches.releaseNewest('stock', 'action');
    expect(await world.clock.settled(waiting)).toHaveLength(700);
  });

  it('uses smaller chunks for large transactions', async () => {
    const world = aWorld();
    const a = await world.start('a');
    const b = await world.start('b');
    world.branches.otherwise(() => ({ kind: 'held' }));
    const gids = many(50);
    await world.clock.settled(Promise.all(gids.map((gid) => a.engine.begin(withPayload('x'.repeat(1_000_000), saga(gid, 'stock'))))));
    const looks: number[] = [];
    const readMany = b.store.readMany.bind(b.store);
    Object.assign(b.store, {
      readMany: (asked: readonly string[]) => {
        looks.push(asked.length);
        return readMany(asked);
      },
    });
    const waiting = Promise.all(gids.map((gid) => b.engine.wait(gid, { until: 'final', timeoutMs: 60_000 })));
    await world.clock.advance(500);
    expect(Math.max(...looks.slice(1))).toBeLessThan(10);
    for (let index = 0; index < gids.length; index += 1) world.branches.releaseNewest('stock', 'action');
    expect(await world.clock.settled(waiting)).toHaveLength(50);
  });

  it('outlives the incarnation that drove the transaction', async () => {
    const world = aWorld();
    const a = await world.start('a');
    await world.start('b');
    world.branches.otherwise(({ op }) => (op === 'try' ? { kind: 'held' } : { kind: 'succeeds' }));
    await world.clock.settled(a.engine.begin(tcc('g', 'stock')));
    const waiting = a.engine.wait('g', { until: 'final', timeoutMs: 60_000 });
    world.branches.otherwise(() => ({ kind: 'succeeds' }));
    a.store.disconnect();
    await world.allFinal(['g']);
    a.store.reconnect();
    expect(await world.clock.settled(waiting)).toMatchObject({ status: 'committed' });
  });

  it('ends with its request, and frees its slot', async () => {
    const world = aWorld();
    const { engine } = await world.start('a', { maxWaiters: 1 });
    world.branches.script('stock', 'action', { kind: 'held' });
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    const gone = new EventEmitter();
    const left = engine.wait('g', { until: 'final', timeoutMs: 60_000, onDisconnect: (giveUp) => gone.once('close', giveUp) });
    await world.clock.runPending();
    gone.emit('close');
    expect(engine.state().waiters).toBe(0);
    expect((await world.clock.settled(left)).status).toBe('active');
    const waiting = engine.wait('g', { until: 'final', timeoutMs: 60_000 });
    await world.clock.runPending();
    world.branches.release('stock', 'action');
    expect((await world.clock.settled(waiting)).status).toBe('committed');
  });

  it('is refused beyond the limit, without an effect on the transaction', async () => {
    const world = aWorld();
    const { engine } = await world.start('a', { maxWaiters: 2 });
    world.branches.script('stock', 'action', { kind: 'held' });
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    const waiting = [1, 2].map(() => engine.wait('g', { until: 'final', timeoutMs: 60_000 }));
    await world.clock.runPending();
    await expect(world.clock.settled(engine.wait('g', { until: 'final', timeoutMs: 60_000 }))).rejects.toMatchObject({
      code: 'too_many_waiters',
    });
    world.branches.release('stock', 'action');
    await world.clock.settled(Promise.all(waiting));
  });
});

describe('backpressure', () => {
  it('refuses begins beyond the memory limit with a retry time, and accepts them later', async () => {
    const world = aWorld();
    const { engine } = await world.start('a', { maxInMemory: 10, participantShare: 0.5 });
    world.branches.otherwise(({ gid }) => (gid === 'g0' ? { kind: 'held' } : { kind: 'succeeds' }));
    const answers = await world.clock.settled(Promise.allSettled(many(15).map((gid) => engine.begin(saga(gid, 'stock')))));
    const refused = answers.filter((answer) => answer.status === 'rejected').map((answer) => answer.reason);
    expect(refused).toHaveLength(5);
    expect(refused[0]).toMatchObject({ code: 'overloaded', retryAfterMs: 1_000 });
    await world.clock.advance(100);
    expect((await world.clock.settled(engine.begin(saga('g14', 'stock')))).kind).toBe('accepted');
  });

  it('refuses begins beyond the limit for payloads and results, and accepts them later', async () => {
    const world = aWorld();
    const { engine } = await world.start('a', { maxInMemoryChars: 12_000 });
    world.branches.otherwise(() => ({ kind: 'held' }));
    const begin = async (gid: string) => engine.begin(withPayload('x'.repeat(3_000), saga(gid, 'stock')));
    const answers = await world.clock.settled(Promise.allSettled(many(10).map(begin)));
    expect(answers.filter(({ status }) => status === 'fulfilled')).toHaveLength(4);
    expect(answers.at(-1)).toMatchObject({ reason: { code: 'overloaded', retryAfterMs: 1_000 } });
    for (let index = 0; index < 4; index += 1) world.branches.releaseNewest('stock', 'action');
    await world.allFinal(many(4));
    expect((await world.clock.settled(begin('g9'))).kind).toBe('accepted');
  });

  it('refuses begins beyond the queue limit', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a', { maxQueueRows: 5 });
    store.disconnect();
    await world.clock.runPending();
    const answers = Promise.allSettled(many(20).map((gid) => engine.begin(saga(gid, 'stock'))));
    await world.clock.advance(100);
    store.reconnect();
    const codes = (await world.clock.settled(answers)).map((answer) =>
      answer.status === 'fulfilled' ? answer.value.kind : answer.reason.code,
    );
    expect(codes.filter((code) => code === 'accepted')).toHaveLength(5);
    expect(codes.filter((code) => code === 'overloaded')).toHaveLength(15);
  });

  it('refuses requests beyond the limit of concurrent ones', async () => {
    const world = aWorld();
    const { engine, store } = await world.start('a', { maxPendingRequests: 3 });
    store.disconnect();
    const answers = Promise.allSettled(many(5).map(() => engine.begin(saga('g', 'stock'))));
    await world.clock.advance(100);
    store.reconnect();
    const codes = (await world.clock.settled(answers)).map((answer) =>
      answer.status === 'fulfilled' ? answer.value.kind : answer.reason.code,
    );
    expect(codes).toEqual(['accepted', 'repeated', 'repeated', 'overloaded', 'overloaded']);
    expect((await world.clock.settled(engine.begin(saga('g', 'stock')))).kind).toBe('repeated');
  });

  it('takes over only as many transactions of a dead node as fit into memory', async () => {
    const world = aWorld();
    const first = await world.start('a');
    world.branches.otherwise(() => ({ kind: 'held' }));
    await world.clock.settled(Promise.all(many(30).map((gid) => first.engine.begin(saga(gid, 'stock')))));
    world.crash(first);
    const second = await world.start('a', { maxInMemory: 8, participantShare: 1 });
    await world.clock.advance(5_000);
    expect(second.engine.state().inMemory).toBe(8);
    world.branches.otherwise(() => ({ kind: 'succeeds' }));
    for (let released = 0; released < 8; released += 1) world.branches.releaseNewest('stock', 'action');
    await world.allFinal(many(30), 20_000);
  });

  it('limits the failed attempts that a transaction stores until the next flush', async () => {
    const world = aWorld();
    world.database.policies.push({
      ...world.database.policies[0]!,
      name: 'hasty',
      initialIntervalMs: 1,
      maxIntervalMs: 1,
      forwardAttempts: 1_000,
    });
    const { engine, monitor } = await world.start('a', { leaseMs: 600_000, lazyFlushMs: 600_000 });
    world.branches.script('stock', 'action', ...many(300).map(() => ({ kind: 'impossible' as const })));
    await world.clock.settled(engine.begin(under('hasty', saga('g', 'stock'))));
    await world.clock.advance(5_000);
    expect(monitor.ignoredEvents.filter((reason) => reason === 'attempt_row_dropped')).toHaveLength(100);
    await world.allFinal(['g']);
    expect(world.database.attempts.get('g')).toHaveLength(200);
  });
});
