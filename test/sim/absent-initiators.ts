/**
 * A world in which a service goes away during the `commitWith` of its orders, and never returns. An operator resolves each local
 * transaction once, sooner or later, and that must finish the order, also if its node crashes.
 */
import { type Engine, EngineError, type OperatorAction } from '@assent/engine';
import { commitBranch } from '@assent/protocol';
import { commitPivot, triedOrder } from '../../libs/engine/test/commit-pivot.js';
import { byHand } from '../../libs/engine/test/sagas.js';
import { aTroubledWorld, many, type TroubledWorld } from '../../libs/engine/test/troubled-world.js';
import { SimRandom } from './simulator/kernel/index.js';

const ORDERS = 30;
const SILENCES = ['refuses_connection', 'lost', 'fails', 'pends'] as const;
/** The operator comes before the first poll, during the polls, or after the deadline. */
const COMES_WITHIN_MS = [500, 10_000, 60_000] as const;
/** Covers the latest operator, a takeover, and the failing calls of the stock. */
const FINISHED_BY_MS = 180_000;
const MAX_REQUESTS = 60;

interface Order {
  readonly gid: string;
  readonly outcome: 'succeeded' | 'failed';
  readonly silence: (typeof SILENCES)[number];
  readonly resolvedAfterMs: number;
  /** How many of its confirms or cancels fail, so that the order is stored and loaded between its resolution and its end. */
  readonly stockFailures: number;
}

/** Returns what went wrong in the world of this seed. */
export async function runAbsentInitiatorWorld(seed: number): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const world = aTroubledWorld();
  const orders = many(ORDERS, 'order').map((gid) => orderOf(random, gid));
  serve(world, orders);
  const [first, { engine }] = [await world.start('first'), await world.start('second')];
  for (const { gid } of orders) {
    const node = random.pick([first.engine, engine]);
    await triedOrder(world, node, gid);
    await world.clock.settled(node.register(gid, commitPivot()));
  }
  if (seed % 2 === 0) world.clock.after(random.int(0, 10_000), first.crash);
  for (const { gid, outcome, resolvedAfterMs } of orders)
    world.clock.after(resolvedAfterMs, () => void ask(world, engine, gid, resolution('try', outcome)));
  await world.clock.advance(FINISHED_BY_MS);

  const problems = await world.clock.settled(Promise.all(orders.map((order) => wrongEnd(world, engine, order))));
  return orders.flatMap((order, at) => (problems[at] === null ? [] : [`${order.gid} ${problems[at]}: ${JSON.stringify(order)}`]));
}

function orderOf(random: SimRandom, gid: string): Order {
  return {
    gid,
    outcome: random.chance(0.7) ? 'succeeded' : 'failed',
    silence: random.pick(SILENCES),
    resolvedAfterMs: random.int(0, random.pick(COMES_WITHIN_MS)),
    stockFailures: random.pick([0, 0, 4]),
  };
}

function serve({ branches }: TroubledWorld, orders: readonly Order[]): void {
  branches.otherwise(({ gid, branch, op, attempt }) => {
    const { silence, stockFailures } = orders.find((order) => order.gid === gid)!;
    if (branch === commitBranch) return { kind: silence };
    return { kind: op !== 'try' && attempt <= stockFailures ? 'fails' : 'succeeds' };
  });
}

function resolution(op: string, outcome: Order['outcome']): OperatorAction {
  return byHand({ kind: 'resolve', branch: commitBranch, op, outcome, force: true });
}

/** Like the command line, it resends the same action while its outcome is unknown. Returns the kind of the result, or the error's code. */
async function ask({ clock }: TroubledWorld, engine: Engine, gid: string, action: OperatorAction): Promise<string> {
  for (let sent = 0; sent < MAX_REQUESTS; sent += 1) {
    const answer = await engine.runAction(gid, action).then(({ kind }) => kind, codeOf);
    if (answer !== 'recorded' && answer !== 'outcome_unknown') return answer;
    await new Promise<void>((resolve) => clock.after(1_000, resolve));
  }
  return 'unanswered';
}

function codeOf(error: unknown): string {
  if (error instanceof EngineError) return error.code;
  throw error;
}

async function wrongEnd(world: TroubledWorld, engine: Engine, { gid, outcome }: Order): Promise<string | null> {
  const { status, mixed } = await engine.get(gid, []);
  const { end } = world.branches.effectsOf(gid, 'stock');
  const found = `${status}${mixed ? ' as mixed' : ''}, with its stock ${end}`;
  const expected = outcome === 'succeeded' ? 'committed, with its stock committed' : 'aborted, with its stock rolled_back';
  return found === expected ? null : `is ${found} after one resolution`;
}
