/** A refusal tells the caller that nothing has happened, so it must not follow an attempt that may have taken effect. */
import { aProblem, aTransaction, type Scripted, ScriptedCoordinator } from '../../../test/support/coordinator/scripted-coordinator.js';
import { JumpingClock } from '../test/jumping-clock.js';
import { AssentClient } from './index.js';

const expired = aProblem(401, 'invalid_credentials');
let node: ScriptedCoordinator;
let assent: AssentClient;

beforeEach(async () => {
  node = new ScriptedCoordinator();
  assent = new AssentClient({ baseUrl: await node.start(), environment: new JumpingClock() });
});
afterEach(() => Promise.all([assent.close(), node.stop()]));

const start = () => assent.saga('checkout').step('payment.charge', {}).run();

function script(first: Scripted, later: Scripted): void {
  node.willAnswerFromNowOn(later);
  node.willAnswer(first);
}

it.each<[string, () => Promise<unknown>]>([
  ['start', start],
  ['registration', () => assent.register('g1', { id: 'a', contract: 'payment.freeze', run: 'coordinator' })],
  ['commit', () => assent.submit('g1', [])],
  ['abort', () => assent.abort('g1', 'no')],
  ['signal', () => assent.signal('g1', 'paid')],
])('reports an unknown outcome if the token expires after a %s has lost its response', async (_, send) => {
  script('reset', expired);
  await expect(send()).rejects.toMatchObject({ name: 'AssentUnavailableError', code: 'invalid_credentials' });
});

it.each<Scripted>([
  aProblem(403, 'forbidden'),
  aProblem(421, 'host_not_allowed'),
  aProblem(404, 'NoRoute'),
  { status: 302 },
  { status: 400 },
])('reports an unknown outcome if the retry is turned away with %j', async (refusal) => {
  script({ status: 504 }, refusal);
  await expect(start()).rejects.toMatchObject({ name: 'AssentUnavailableError' });
});

it('learns the outcome once a retry is admitted again', async () => {
  node.willAnswer('reset', expired, { status: 200, body: aTransaction('committed') });
  await expect(start()).resolves.toMatchObject({ status: 'committed' });
});

it.each<[Scripted, Scripted]>([
  [expired, expired],
  [aProblem(429, 'overloaded'), expired],
  [aProblem(503, 'issuer_unavailable'), expired],
  [{ status: 429 }, expired],
  ['reset', aProblem(409, 'gid_conflict')],
  ['reset', aProblem(422, 'invalid_request')],
  ['reset', { status: 413 }],
])('keeps the refusal after %j and %j', async (first, later) => {
  script(first, later);
  await expect(start()).rejects.toMatchObject({ name: 'AssentRequestError' });
});

it.each<[string, () => Promise<unknown>]>([
  ['wait', () => assent.wait('g1', 'final')],
  ['read', () => assent.get('g1')],
])('keeps the error of a %s whose token expires', async (_, send) => {
  script('reset', expired);
  await expect(send()).rejects.toMatchObject({ name: 'AssentRequestError', status: 401 });
});
