/** Worlds in which orders wait for a payment that a short cut delays: behind its lock, as its parent on another node, or as its caller. */
import { childGidOf, lockOf } from '@assent/protocol';
import type { BeginRequest } from '../../libs/engine/src/api.js';
import { FailoverWorld } from '../../libs/engine/test/failover-world.js';
import { branch, codeSaga, initiatorTcc, saga, under, withDeadline } from '../../libs/engine/test/requests.js';
import { type History, names, refuses, returns, step } from '../../libs/engine/test/sagas.js';
import type { Reply } from '../../libs/engine/test/scripted-branches.js';
import { many } from '../../libs/engine/test/troubled-world.js';
import { SimRandom } from './simulator/kernel/index.js';

const CUT_MS = 2_000;
const PAYMENT_MS = 2_700;
/** Enough for the cut or for the payment, but not for one after the other. */
const LIMIT_MS = 4_500;

/** Returns the orders that have not committed. All of them would, if the node went on calling during the cut. */
export async function abortedWaiters(seed: number): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const world = new FailoverWorld(seed);
  const [payer, other] = [await world.start('payer'), await world.start('other')];
  // After the longer time, the parent has left its node's memory.
  const approvalMs = random.pick([1_500, 45_000]);
  world.branches.otherwise(({ op, branch: id, attempt, payload }) => {
    if (op === 'next') return payAfterApproval(JSON.parse(payload) as History, approvalMs + LIMIT_MS);
    if (id !== 'pay' || op !== 'action') return returns();
    return attempt === 1 ? { kind: 'fails' } : { ...returns(), afterMs: PAYMENT_MS };
  });
  await world.clock.settled(other.engine.begin(under('patient', codeSaga('parent'))));
  await world.clock.advance(approvalMs);
  world.branches.queueCalls();
  const approval = { id: 'approval', name: 'approval', payload: '{}', by: 'local' };
  await world.clock.settled(payer.engine.signal(childGidOf('parent', 'pay'), approval));
  await world.clock.settled(payer.engine.begin(locked(saga('holder', 'pay'))));
  const waiters = many(random.int(1, 5), 'waiter');
  for (const gid of waiters) {
    await world.clock.settled(random.pick([payer, other]).engine.begin(withDeadline(LIMIT_MS, locked(saga(gid, 'stock')))));
  }
  world.branches.sendQueuedCalls();
  await world.clock.until(
    'both payments are called',
    () => world.branches.sent.filter((call) => call.endsWith(' pay action 1')).length > 1,
  );

  const cutNodes = random.pick([[payer], [payer, other]]);
  for (const { store } of cutNodes) store.cut();
  await world.clock.advance(CUT_MS);
  for (const { store } of cutNodes) store.reconnect();
  const gids = ['parent', 'holder', ...waiters];
  await world.allFinal(gids);
  return gids.filter((gid) => world.statusOf(gid) !== 'committed');
}

/** Returns the caller if it gives up on its try. Like the client, it may split its wait, and keeps the time on its own clock. */
export async function abortedCallers(seed: number): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const world = new FailoverWorld(seed);
  const { engine, store } = await world.start('node');
  world.branches.otherwise(({ attempt }) => (attempt === 1 ? { kind: 'fails' } : { ...returns(), afterMs: PAYMENT_MS }));
  await world.clock.settled(engine.begin(initiatorTcc('caller')));
  const register = (waitMs: number) => engine.register('caller', { branch: branch('pay', { hash: 'pay' }), waitMs });
  const endMs = world.clock.monotonicMs() + LIMIT_MS;
  const registered = register(random.pick([1_000, LIMIT_MS])).then(() => register(Math.max(0, endMs - world.clock.monotonicMs())));
  await world.clock.until('the payment is called', () => world.branches.sent.length > 0);
  store.cut();
  await world.clock.advance(CUT_MS);
  store.reconnect();
  const { forward } = await world.clock.settled(registered);
  return forward?.outcome === 'succeeded' ? [] : ['caller'];
}

function payAfterApproval({ payload, journal, steps }: History, timeoutMs: number): Reply {
  if (steps.pay !== undefined) return 'failed' in steps.pay ? refuses('TOO_LATE') : returns();
  if (!payload.isChild) return names({ pay: { child: 'order.checkout', payload: { isChild: true }, timeoutMs } });
  return names(journal.length === 0 ? { approval: { signal: 'approval' } } : { pay: step('pay') });
}

function locked(request: BeginRequest): BeginRequest {
  return { ...request, definition: { ...request.definition, lock: lockOf('account') } };
}
