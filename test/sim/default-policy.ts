/**
 * Two worlds of sagas whose starts name no policy. In one, they overload their participant. In the other, the service of their function is
 * down for longer than the deadline that some of them declare.
 */
import { Places } from '../../libs/engine/test/places.js';
import { codeSaga, saga, withoutPolicy } from '../../libs/engine/test/requests.js';
import { responds, step } from '../../libs/engine/test/sagas.js';
import { aTroubledWorld, many } from '../../libs/engine/test/troubled-world.js';
import { SimRandom } from './simulator/kernel/index.js';

/** Admission treats these sagas as due after this time. */
const DUE_MS = 30_000;
/** The longest retry interval of the default policy, with room for a claim. */
const RESUMES_WITHIN_MS = 400_000;

/** Returns what went wrong in the worlds of this seed. */
export async function runDefaultPolicyWorlds(seed: number): Promise<readonly string[]> {
  return [...(await runOverload(new SimRandom(seed))), ...(await runOutage(new SimRandom(seed)))];
}

/** The participant serves four sagas per second, and three to five times as many arrive. */
async function runOverload(random: SimRandom): Promise<readonly string[]> {
  const world = aTroubledWorld();
  world.branches.places.set('stock', new Places(2, 500));
  const { engine } = await world.start('a');
  const accepted: string[] = [];
  const intervalMs = random.int(50, 80);
  for (const gid of many(400)) {
    const noteAccepted = () => accepted.push(gid);
    void engine.begin(withoutPolicy(saga(gid, 'stock'))).then(noteAccepted, () => undefined);
    await world.clock.advance(intervalMs);
  }
  await world.clock.advance(DUE_MS);
  const isLate = (gid: string) => (world.row(gid).finishedAtMs ?? Number.POSITIVE_INFINITY) - world.row(gid).createdAtMs > DUE_MS;
  const late = accepted.filter(isLate);
  if (accepted.length < 50) return [`an overloaded node has accepted only ${accepted.length} sagas without a policy`];
  return late.length === 0
    ? []
    : [`an overloaded node has accepted ${late.length} sagas without a policy that it could not finish in time`];
}

/** The gid of each saga says what its function declares. */
const DECLARED = { none: undefined, standard: { policy: 'standard' }, minute: { deadlineMs: 60_000 }, day: { deadlineMs: 86_400_000 } };

async function runOutage(random: SimRandom): Promise<readonly string[]> {
  const world = aTroubledWorld();
  const nodes = [await world.start('a'), await world.start('b')];
  const failure = { kind: random.pick(['fails', 'refuses_connection'] as const) };
  let isDown = true;
  world.branches.otherwise(({ gid, op, payload }) => {
    if (op !== 'next') return { kind: 'succeeds' };
    if (isDown) return failure;
    const first = { steps: { charge: step('payment', { pivot: random.chance(0.5) }) }, limits: DECLARED[gid as keyof typeof DECLARED] };
    return responds(payload.includes('"charge"') ? { end: {} } : first);
  });
  for (const gid of Object.keys(DECLARED)) await world.clock.settled(random.pick(nodes).engine.begin(withoutPolicy(codeSaga(gid))));
  await world.clock.advance(random.int(70_000, 120_000));
  isDown = false;
  await world.allFinal(Object.keys(DECLARED), RESUMES_WITHIN_MS);

  const isCharged = (gid: string) => world.branches.calls.some((call) => call.gid === gid && call.branch === 'charge');
  const lost = ['none', 'day'].filter((gid) => world.statusOf(gid) !== 'committed');
  const late = ['standard', 'minute'].filter(isCharged);
  return [
    ...lost.map((gid) => `an outage has aborted the saga "${gid}"`),
    ...late.map((gid) => `the saga "${gid}" has charged after its deadline`),
  ];
}
