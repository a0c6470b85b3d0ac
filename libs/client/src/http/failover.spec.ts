/** A client with the URLs of several nodes. */
import {
  aBranch,
  aProblem,
  aTransaction,
  type Scripted,
  ScriptedCoordinator,
} from '../../../../test/support/coordinator/scripted-coordinator.js';
import { AssentClient, type CoordinatorClientOptions } from '../index.js';

const committed = { status: 200, body: aTransaction('committed') };
let first: ScriptedCoordinator;
let second: ScriptedCoordinator;
let urls: string[];
let assent: AssentClient;

/** Without retries, only a failover can save a request. */
const clientWith = (options: Partial<CoordinatorClientOptions> = {}) =>
  new AssentClient({ coordinator: { urls }, retry: { attempts: 1, forMs: 0 }, ...options });
const checkout = () => assent.saga('checkout').step('payment.charge', {}).run();

beforeEach(async () => {
  first = new ScriptedCoordinator();
  second = new ScriptedCoordinator();
  urls = [await first.start(), await second.start()];
  second.willAnswerFromNowOn(committed);
  assent = clientWith();
});
afterEach(() => Promise.all([assent.close(), first.stop(), second.stop()]));

it('starts concurrent transactions at the second node if the first is down', async () => {
  await first.stop();
  await Promise.all(Array.from({ length: 20 }, checkout));
  expect(second.asked).toHaveLength(20);
});

it.each<[string, Scripted]>([
  ['loses its response', 'reset'],
  ['is shutting down', { status: 503, body: { code: 'draining' }, headers: { 'retry-after': '600' } }],
  ['is down behind a gateway', { status: 502 }],
  ['has lost its route in a gateway', { status: 404, body: { message: 'no route' } }],
  ['was replaced by another server', { status: 200 }],
])('sends the very same start to the next node, and stays there, if the first %s', async (_, failure) => {
  first.willAnswer(failure);
  await checkout();
  expect(second.asked).toEqual(first.asked);
  await checkout();
  expect(first.asked).toHaveLength(1);
});

it('reaches the next node although a silent one has used up the time for retries', async () => {
  assent = clientWith({ requestTimeoutMs: 2_000 });
  first.willAnswer('silence');
  await expect(checkout()).resolves.toMatchObject({ status: 'committed' });
});

it('returns to the first node when the last one fails', async () => {
  first.willAnswer('reset', committed);
  await checkout();
  await second.stop();
  await expect(checkout()).resolves.toMatchObject({ status: 'committed' });
});

it('fails over in a transaction that it has joined', async () => {
  await first.stop();
  second.willAnswer({ status: 200, body: { branch: aBranch('a', 'succeeded') } });
  const branch = await assent.joining('token').register('g1', { id: 'a', contract: 'payment.freeze', run: 'coordinator' });
  expect(branch.id).toBe('a');
});

it.each([
  [409, 'gid_conflict'],
  [429, 'overloaded'],
])('asks no other node after the answer %i %s', async (status, code) => {
  first.willAnswer(aProblem(status, code));
  await expect(checkout()).rejects.toMatchObject({ code });
  expect(second.asked).toEqual([]);
});

it('does not promise that nothing was stored if the failed node may have stored it', async () => {
  first.willAnswer('reset');
  second.willAnswer(aProblem(429, 'overloaded'));
  await expect(checkout()).rejects.toMatchObject({ code: 'outcome_unknown' });
});

it('gives up when every node has failed', async () => {
  first.willAnswerFromNowOn('reset');
  second.willAnswerFromNowOn('reset');
  await expect(checkout()).rejects.toMatchObject({ name: 'AssentUnavailableError', code: 'reset' });
  expect([...first.asked, ...second.asked]).toHaveLength(2);
});

describe('behind a gateway that removes the route of a stopped node', () => {
  const noRoute = { status: 404 };

  it('learns the outcome of a start whose response was lost', async () => {
    assent = clientWith({ coordinator: { urls: urls.slice(0, 1) }, retry: { initialIntervalMs: 1 } });
    first.willAnswer({ status: 502 }, noRoute, committed);
    await expect(checkout()).resolves.toMatchObject({ status: 'committed' });
  });

  it.each<[string, Scripted, Scripted]>([
    ['AssentUnavailableError', 'reset', noRoute],
    ['AssentRequestError', noRoute, noRoute],
    ['AssentRequestError', 'reset', aProblem(404, 'not_found')],
  ])('throws %s after %j and %j', async (name, earlier, later) => {
    first.willAnswer(earlier);
    second.willAnswer(later);
    await expect(checkout()).rejects.toMatchObject({ name });
  });
});

it('refuses an empty list of URLs', () => {
  expect(() => clientWith({ coordinator: { urls: [] } })).toThrow('coordinator of AssentClient: urls is []');
});

describe('with a function as its key', () => {
  it.each([
    ['throws', () => Promise.reject(new Error('the issuer is down')), 'the issuer is down'],
    ['returns a line of a file', () => 'secret\n', 'it must return 1 to 8192 ASCII characters'],
    ['hangs', () => new Promise<string>(() => undefined), 'it has not returned within 50 ms'],
  ])('sends nothing, and names the cause, if the function %s', async (_, key, cause) => {
    assent = clientWith({ key, requestTimeoutMs: 50 });
    await expect(checkout()).rejects.toThrow(`key_unavailable: the function in the option "key" has failed: ${cause}`);
    expect([...first.asked, ...second.asked]).toEqual([]);
  });

  it('retries at the same node after the function has failed', async () => {
    const key = jest.fn().mockRejectedValueOnce(new Error('the issuer is down')).mockResolvedValue('token');
    assent = clientWith({ key, retry: {} });
    first.willAnswer(committed);
    await checkout();
    expect(first.asked).toHaveLength(1);
  });
});
