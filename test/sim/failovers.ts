/** Two worlds in which the nodes lose their connections while orders run: one whose database loses commits, and one that loses none. */
import { FailoverWorld } from '../../libs/engine/test/failover-world.js';
import { codeSaga, saga, tcc, under, withDeadline } from '../../libs/engine/test/requests.js';
import { type History, names, refuses, returns, step } from '../../libs/engine/test/sagas.js';
import type { Reply } from '../../libs/engine/test/scripted-branches.js';
import { many } from '../../libs/engine/test/troubled-world.js';
import { SimRandom } from './simulator/kernel/index.js';
import { abortedCallers, abortedWaiters } from './stall-waiters.js';

const CUT_MS = 2_000;
const AFTERMATH_MS = 40_000;

/** Returns what went wrong in the worlds of this seed. */
export async function runFailoverWorlds(seed: number): Promise<readonly string[]> {
  const undisturbed = [...(await committedOrders(seed, 'steady')), ...(await committedFunctions(seed, 'steady'))];
  const afterCut = [...(await committedOrders(seed, 'cut')), ...(await committedFunctions(seed, 'cut'))];
  const aborted = [
    ...undisturbed.filter((gid) => !afterCut.includes(gid)),
    ...(await abortedWaiters(seed)),
    ...(await abortedCallers(seed)),
  ];
  return [...aborted.map((gid) => `${gid} has aborted only because of a short cut`), ...(await loseCommits(seed))];
}

/** The services share the server, so they forget the orders too. They reach the new server before the nodes do. */
async function loseCommits(seed: number): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const world = new FailoverWorld(seed);
  const nodes = [];
  for (const name of many(random.int(1, 3), 'node')) nodes.push(await world.start(name));
  const failOver = world.cutOffReplica();
  const failingOps = new Map(many(random.int(3, 12)).map((gid) => [gid, random.pick(['try', 'confirm', 'cancel'])]));
  world.branches.otherwise(({ gid, branch, op }) => {
    if (op === failingOps.get(gid)) return { kind: 'fails' };
    return failingOps.get(gid) === 'cancel' && branch === 'pay' ? { kind: 'refuses', code: 'DECLINED' } : { kind: 'succeeds' };
  });
  for (const gid of failingOps.keys()) await world.clock.settled(random.pick(nodes).engine.begin(tcc(gid, 'stock', 'pay')));
  await world.clock.advance(random.int(0, 1_000));
  world.branches.queueCalls();
  await world.clock.advance(random.int(0, 300));

  for (const { store } of nodes) store.cut();
  failOver();
  const sentBefore = world.branches.sent.length;
  world.branches.otherwise(() => ({ kind: 'succeeds' }));
  world.branches.sendQueuedCalls();
  await world.clock.advance(random.int(0, 7_000));
  for (const { store } of nodes) store.reconnect();
  await world.clock.advance(AFTERMATH_MS);

  const findings = world.branches.sent.slice(sentBefore).map((call) => `"${call}" was sent although the database has lost its transaction`);
  const isNoticed = nodes.some(({ monitor }) => monitor.alarms.some((alarm) => alarm.includes('lost_commits')));
  return isNoticed ? findings : [...findings, 'no node has noticed the loss'];
}

/** The orders have short deadlines, and some need every attempt. */
async function committedOrders(seed: number, connection: 'steady' | 'cut'): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const world = new FailoverWorld(seed);
  world.database.policies.push({ ...world.database.policies[0]!, name: 'three', forwardAttempts: 3, jitter: 0 });
  const { engine, store } = await world.start('node');
  const failures = new Map(many(random.int(1, 8)).map((gid) => [gid, random.int(0, 2)]));
  world.branches.otherwise(({ gid, attempt }) => ({ kind: attempt <= failures.get(gid)! ? 'fails' : 'succeeds' }));
  for (const gid of failures.keys()) {
    const order = under('three', random.pick([saga, tcc])(gid, 'stock', 'pay'));
    await world.clock.settled(engine.begin(withDeadline(random.pick([500, 1_000, 1_500, 3_000]), order)));
  }
  await world.clock.advance(random.int(0, 700));
  if (connection === 'cut') store.cut();
  await world.clock.advance(CUT_MS);
  store.reconnect();
  await world.allFinal([...failures.keys()]);
  return [...failures.keys()].filter((gid) => world.statusOf(gid) === 'committed');
}

/** The ways in which a saga function limits the time for its payment. */
const LIMITS: Readonly<Record<string, object>> = {
  timeout: { pay: step('pay', { timeoutMs: 1_500 }) },
  race: { pay: step('pay'), late: { sleepMs: 1_500 } },
  siblings: { pay: step('pay', { timeoutMs: 1_500 }), stock: step('stock') },
  parent: { pay: { child: 'order.checkout', payload: { limit: 'timeout' }, timeoutMs: 1_800 } },
};

function payInTime({ payload, journal, steps, open }: History): Reply {
  if (journal.length === 0) return names(LIMITS[String(payload.limit)]);
  if (journal[0] === 'late' || 'failed' in (steps.pay ?? {})) return refuses('TOO_LATE');
  return Object.keys(open).length > 0 ? names() : returns();
}

/** The first call of each payment fails just before the cut, and the stock replies near the end of the cut. */
async function committedFunctions(seed: number, connection: 'steady' | 'cut'): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const world = new FailoverWorld(seed);
  const { engine, store } = await world.start('node');
  world.branches.otherwise(({ op, branch, attempt, payload }) => {
    if (op === 'next') return payInTime(JSON.parse(payload) as History);
    if (branch === 'stock') return { ...returns(), afterMs: random.int(1_600, 1_900) };
    return { kind: attempt === 1 ? 'fails' : 'succeeds' };
  });
  const limit = random.pick(Object.keys(LIMITS));
  await world.clock.settled(engine.begin(codeSaga(limit, JSON.stringify({ limit }))));
  await world.clock.until('the payment is called', () => world.branches.sent.some((call) => call.endsWith(' pay action 1')));
  if (connection === 'cut') store.cut();
  await world.clock.advance(CUT_MS);
  store.reconnect();
  await world.allFinal([limit]);
  return world.statusOf(limit) === 'committed' ? [limit] : [];
}
