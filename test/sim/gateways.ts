/**
 * A world in which a gateway answers for a service during an outage. One node or several run orders with unlimited attempts, and orders that
 * rely on running out of theirs. In some worlds, another contract of the service never recovers.
 */
import { branch, saga, under } from '../../libs/engine/test/requests.js';
import { aTroubledWorld, many, type TroubledWorld } from '../../libs/engine/test/troubled-world.js';
import { SimRandom } from './simulator/kernel/index.js';

const RESUMES_WITHIN_MS = 5_000;
const RETRY_MS = 8_000;
/** A node claims an idle transaction a little after it is due. */
const LATENESS_MS = 5_000;

/** Returns what went wrong in the world of this seed. */
export async function runGatewayWorld(seed: number): Promise<readonly string[]> {
  const random = new SimRandom(seed);
  const world = aWorldWithPolicies();
  const nodes = [];
  for (const name of many(random.int(1, 3), 'node')) nodes.push(await world.start(name));
  const outcome = { kind: 'unknown', code: `http_${random.int(502, 504)}`, message: '' } as const;
  const failure = { kind: 'decides', outcome, afterMs: random.int(0, 300) } as const;
  let isDown = true;
  world.branches.otherwise(({ gid }) => (isDown || gid === 'broken' ? failure : { kind: 'succeeds' }));

  const orders = many(random.int(1, 30));
  const requests = [...orders.map((gid) => under('unlimited', saga(gid, 'stock'))), under('three', saga('limited', 'stock'))];
  if (random.chance(0.5)) requests.push(aSagaOfAnotherContract());
  for (const request of requests) await world.clock.settled(random.pick(nodes).engine.begin(request));

  const findings = [];
  await world.clock.advance(2 * RETRY_MS - 1_000);
  if (world.statusOf('limited') !== 'active') findings.push('an order has used up its attempts early');
  await world.clock.advance(1_000 + LATENESS_MS);
  if (world.statusOf('limited') === 'active') findings.push('an order has not used up its attempts in time');

  await world.clock.advance(random.int(10_000, 100_000));
  const isReported = nodes.some(({ engine }) => engine.participantStates().some(({ breaker }) => breaker.state !== 'closed'));
  if (!isReported) findings.push('no node reports the outage');

  isDown = false;
  await world.clock.advance(RESUMES_WITHIN_MS);
  const late = orders.filter((gid) => world.statusOf(gid) !== 'committed');
  if (late.length > 0) findings.push(`${late.length} of ${orders.length} orders have not resumed`);
  return findings;
}

function aWorldWithPolicies(): TroubledWorld {
  const world = aTroubledWorld();
  const base = { ...world.database.policies[0]!, deadlineMs: null };
  world.database.policies.push(
    { ...base, name: 'unlimited', forwardAttempts: 1_000, initialIntervalMs: 1_000, maxIntervalMs: 300_000 },
    { ...base, name: 'three', forwardAttempts: 3, initialIntervalMs: RETRY_MS, maxIntervalMs: RETRY_MS, jitter: 0 },
  );
  return world;
}

function aSagaOfAnotherContract() {
  const request = under('unlimited', saga('broken'));
  const branches = [branch('report', { endpoint: { contract: 'stock.report' } })];
  return { ...request, definition: { ...request.definition, branches } };
}
