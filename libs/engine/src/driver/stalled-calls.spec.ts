import { FailoverWorld } from '../../test/failover-world.js';
import { branch, codeSaga, initiatorTcc, tcc, under, withDeadline } from '../../test/requests.js';
import { names, step } from '../../test/sagas.js';
import type { FlushResult } from '../transaction-store.js';

/** An order with a deadline of one second, whose first call of `op` has just failed. */
async function aRetryingOrder(op = 'try') {
  const world = new FailoverWorld();
  const node = await world.start('a');
  const failOver = world.cutOffReplica();
  world.branches.script('stock', op, { kind: 'fails' });
  if (op === 'cancel') world.branches.script('stock', 'try', { kind: 'refuses', code: 'SOLD_OUT' });
  await world.clock.settled(node.engine.begin(withDeadline(1_000, tcc('g', 'stock'))));
  await world.clock.until('the first call is sent', () => world.branches.sent.includes(`g stock ${op} 1`));
  const cutFor = async (durationMs: number) => {
    node.store.cut();
    await world.clock.advance(durationMs);
    node.store.reconnect();
  };
  return { world, ...node, failOver, cutFor };
}

describe('a node whose writer has lost its connection', () => {
  it.each(['try', 'confirm', 'cancel'])('never retries a %s that the database has forgotten', async (op) => {
    const { world, monitor, failOver, cutFor } = await aRetryingOrder(op);
    failOver();
    await cutFor(3_000);
    await world.clock.advance(10_000);
    expect(world.branches.sent.at(-1)).toBe(`g stock ${op} 1`);
    expect(monitor.alarms.join()).toContain('lost_commits');
  });

  it('uses neither the attempts nor the deadline of an order during a cut of two seconds', async () => {
    const { world, cutFor } = await aRetryingOrder();
    await cutFor(2_000);
    await world.allFinal(['g']);
    expect(world.branches.sent).toEqual(['g stock try 1', 'g stock try 2', 'g stock confirm 1']);
  });

  it('lets the deadline abort an order during a long outage', async () => {
    const { world, cutFor } = await aRetryingOrder();
    await cutFor(8_000);
    await world.allFinal(['g']);
    expect(world.branches.sent).toEqual(['g stock try 1', 'g stock cancel 1']);
  });

  it('keeps the deadline of a transaction that had no call to send', async () => {
    const { world, engine, cutFor } = await aRetryingOrder();
    await world.clock.settled(engine.begin(withDeadline(4_000, initiatorTcc('idle'))));
    await cutFor(2_000);
    await world.clock.advance(3_500);
    expect(world.statusOf('idle')).toBe('aborted');
  });

  it('does not wait for its next heartbeat if it can reconnect at once', async () => {
    const { world, cutFor } = await aRetryingOrder();
    await cutFor(0);
    await world.clock.advance(300);
    expect(world.statusOf('g')).toBe('committed');
  });
});

it.each<[string, FlushResult]>([
  ['g stock try 1', { kind: 'unknown', message: 'no response' }],
  ['g stock try 1', { kind: 'retryable', message: 'read-only' }],
  ['g stock try 2', { kind: 'retryable', message: 'deadlock', isConflict: true }],
  ['g stock try 2', { kind: 'locked', message: 'lock wait timeout' }],
])('the last call is "%s" while flushes end with %j', async (lastCall, result) => {
  const { world, engine, store } = await aRetryingOrder();
  for (let flush = 0; flush < 6; flush += 1) store.failNextFlush({ kind: 'answered', result });
  const begun = engine.begin(initiatorTcc('other'));
  await world.clock.advance(500);
  expect(world.branches.sent.at(-1)).toBe(lastCall);
  await world.clock.settled(begun);
});

it('gives an idle parent the time of a cut only once, however many of its children have lost it', async () => {
  const world = new FailoverWorld();
  const { engine, store } = await world.start('a');
  const child = { child: 'order.checkout', payload: {} };
  world.branches.otherwise(({ gid, op, payload }) => {
    if (op !== 'next') return { kind: op === 'action' ? 'fails' : 'succeeds' };
    if (gid === 'g') return names({ one: child, two: child, three: child });
    return names(JSON.parse(payload).journal.length === 0 ? { nap: { sleepMs: 45_000 } } : { pay: step('pay') });
  });
  await world.clock.settled(engine.begin(withDeadline(60_000, under('patient', codeSaga('g')))));
  await world.clock.advance(44_000);
  await world.clock.until('all pay', () => world.branches.sent.filter((call) => call.endsWith('pay action 1')).length === 3);
  expect(world.row('g').owner).toBeNull();
  store.cut();
  await world.clock.advance(3_000);
  store.reconnect();
  await world.clock.advance(13_000);
  expect(world.statusOf('g')).toBe('active');
  await world.clock.advance(4_000);
  expect(world.statusOf('g')).toMatch(/^abort/);
});

describe('the wait for a try that always fails', () => {
  async function aWaitDuringCut(cutMs: number) {
    const world = new FailoverWorld();
    const { engine, store } = await world.start('a');
    world.branches.otherwise(() => ({ kind: 'fails' }));
    await world.clock.settled(engine.begin(initiatorTcc('g')));
    const waitFor = async (id: string, waitMs: number) => {
      const startMs = world.clock.monotonicMs();
      await engine.register('g', { branch: branch(id, { hash: id }), waitMs });
      return world.clock.monotonicMs() - startMs;
    };
    const waited = waitFor('pay', 2_000);
    await world.clock.until('the try is sent', () => world.branches.sent.length > 0);
    store.cut();
    await world.clock.advance(cutMs);
    store.reconnect();
    return { world, waitFor, waitedMs: await world.clock.settled(waited) };
  }

  it('ends within four more seconds during a long outage', async () => {
    expect((await aWaitDuringCut(8_000)).waitedMs).toBeLessThan(6_100);
  });

  it('is extended by a cut, unlike a mere look at it and the wait for a later try', async () => {
    const { world, waitFor, waitedMs } = await aWaitDuringCut(2_000);
    expect(waitedMs).toBeGreaterThan(2_500);
    expect(await world.clock.settled(waitFor('pay', 0))).toBeLessThan(100);
    expect(await world.clock.settled(waitFor('later', 1_000))).toBeLessThan(1_100);
  });
});
