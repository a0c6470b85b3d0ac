/** How operators learn why sagas as code are stuck, and who may read the errors of a service's own code. */
import { formatMessageId } from '@assent/protocol';
import { Webhook } from 'standardwebhooks';
import type { Overview, Timeline, TransactionPage } from '../../apps/console/src/data/types.js';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { EXPIRED, startStuckSagas } from './support/stuck-sagas.js';

const keys = { root: makeApiKey(), eve: makeApiKey() };
const folder = testFolder();
let assent: TestCoordinator;
let services: Awaited<ReturnType<typeof startStuckSagas>>[];

const post = (path: string, body: object, key = keys.root) => assent.post(path, body, { 'x-api-key': key });
const read = async <Body>(path: string, key = keys.root) =>
  (await (await fetch(`${assent.url}/v1/${path}`, { headers: { 'x-api-key': key } })).json()) as Body;
const found = async (query: string) => (await read<TransactionPage>(`transactions?${query}`)).items.map(({ gid }) => gid);
const story = async (gid: string) => (await read<Timeline>(`transactions/${gid}/timeline`)).entries.map(({ words }) => words).join('\n');
const cli = (...args: readonly string[]) => runCommand({ ASSENT_URL: assent.url, ASSENT_KEY: keys.root }, ...args);

beforeAll(async () => {
  const [flows, quiet] = await Promise.all([startStuckSagas('flows'), startStuckSagas('quiet', 'withheld')]);
  services = [flows, quiet];
  assent = await startCoordinator(folder, {
    ASSENT_AUTH: 'on',
    ASSENT_MAX_WAITERS: '10',
    ASSENT_API_KEYS: `eve:viewer=${keys.eve},root:admin=${keys.root}`,
    ASSENT_PARTICIPANTS: `flows=${flows.url},quiet=${quiet.url}`,
    ASSENT_PARTICIPANT_KEYS: `flows=${flows.key},quiet=${quiet.key}`,
  });
  const limits = { deadlineMs: null, forwardAttempts: 2, endAttempts: 2, initialIntervalMs: 50, onExhausted: 'park' };
  await post('/v1/policies', { name: 'brief', reason: 'tests', ...limits });
  const sagas = [...['buggy', 'checkout', 'payout', 'changed', 'refund', 'parcels'].map((name) => `flows.${name}`), 'quiet.checkout'];
  for (const contract of sagas)
    await post('/v1/transactions', { gid: contract, pattern: 'saga', policy: 'brief', code: { contract, payload: {} } });
  await until(
    'all are parked',
    async () => (await read<Overview>('now')).causes.filter(({ kind }) => kind === 'parked').length === sagas.length,
    { withinMs: 60_000 },
  );
});

afterAll(async () => {
  await assent.stop();
  await Promise.all(services.map(({ stop }) => stop()));
  folder.remove();
});

it('groups stuck sagas by function, step and error code, and counts each saga once', async () => {
  const { causes, problems } = await read<Overview>('now');
  expect(Object.fromEntries(causes.map(({ title, count }) => [title, count]))).toEqual({
    'The saga function flows.buggy throws an error': 1,
    'The step card in flows.checkout throws an error': 1,
    'The step card in flows.parcels throws an error': 1,
    'The step card in quiet.checkout throws an error': 1,
    'The step pay-* in flows.payout throws an error': 1,
    'The code of flows.changed no longer matches its running sagas: saga_changed': 1,
    'The compensation of the step card in flows.refund throws an error': 1,
  });
  const parked = problems.filter(({ kind }) => kind === 'parked');
  expect(parked.map(({ count }) => count)).toEqual([1, 1, 1, 1]);
  for (const { title, query } of parked) expect(await found(query!)).toEqual(causes.find((cause) => cause.title === title)?.samples);
});

it.each(['code=saga_changed', 'attention=any&code=saga_changed', 'cause=saga_changed', 'cause=http_500&function=flows.changed'])(
  'finds changed code with %s',
  async (query) => expect(await found(query)).toEqual(['flows.changed']),
);

it("shows a handler's error in development mode, unless the service withholds it", async () => {
  expect((await cli('show', 'flows.checkout')).lines[0]).toContain(`ProviderError: ${EXPIRED}`);
  expect(await story('flows.buggy')).toContain("TypeError: Cannot read properties of undefined (reading 'city')");
  expect(await story('quiet.checkout')).not.toContain(EXPIRED);
});

it.each(['', '?include=attempts', '/timeline', '/wait?timeoutMs=1'])('masks the error for viewers in the transaction%s', async (path) => {
  expect(JSON.stringify(await read(`transactions/flows.checkout${path}`))).toContain(EXPIRED);
  expect(JSON.stringify(await read(`transactions/flows.checkout${path}`, keys.eve))).not.toMatch(/PSP|ProviderError/);
});

it('names the step that a deployment has inserted', async () => expect(await story('flows.changed')).toContain('"fraud-check"'));

it('tells the history in the order in which it happened', async () => {
  expect(await story('flows.refund')).toMatch(/requested card.*card run succeeded.*decided: abort.*card undo attempt 1/s);
  expect(await story('flows.parcels')).toMatch(/requested child saga p300, child saga p1.*p1 action succeeded.*requested card/s);
});

it('refuses a number on the command line that would be rounded', async () => {
  const { complaint } = await cli('signal', 'flows.checkout', 'approved', '{"by":9007199254740993}', '--reason', 'by phone');
  expect(complaint).toContain('9007199254740993 would be rounded');
});

it('finds a key whether its accents are composed or decomposed', async () => {
  const spellings = ['NFC', 'NFD'].map((gid) => ({ gid, key: 'José-7'.normalize(gid) }));
  for (const one of spellings) await post('/v1/transactions', { ...one, pattern: 'tcc', driver: 'initiator', branches: [] });
  for (const text of spellings.flatMap(({ key }) => [key, key.toUpperCase().slice(0, -1)]))
    expect((await found(`find=${encodeURIComponent(text)}`)).toSorted()).toEqual(['NFC', 'NFD']);
});

it('reports requests that were rejected because too many are waiting', async () => {
  const waits = Array.from({ length: 11 }, () => read('transactions/flows.buggy/wait?until=decided&timeoutMs=30000'));
  expect(await Promise.race(waits)).toMatchObject({ code: 'too_many_waiters' });
  await until('it is a problem', async () => (await read<Overview>('now')).problems.some(({ title }) => title.startsWith('Too many')));
  await post('/v1/transactions/flows.buggy/actions/abort', { reason: 'ends the waits' });
  await Promise.all(waits);
});

it.each([
  ['sent', true],
  [undefined, false],
] as const)('tells a caller that is not in development mode of the error, with errorDetails %s: %s', async (errorDetails, isTold) => {
  const service = await startStuckSagas('live', errorDetails);
  services.push(service);
  const id = formatMessageId({ gid: 'g', branch: '_initiator', contract: 'live.buggy', op: 'next', attempt: 1 });
  const [body, now] = ['{"payload":{},"steps":{}}', new Date()];
  const signed = {
    'webhook-id': id,
    'webhook-timestamp': `${Math.floor(now.getTime() / 1_000)}`,
    'webhook-signature': new Webhook(service.key).sign(id, now, body),
    'assent-begun-signature': new Webhook(service.key).sign(`begun/${id}`, now, `${now.getTime()}`),
  };
  const headers = { ...signed, 'assent-begun': `${now.getTime()}`, 'assent-development': 'unsigned' };
  const response = await fetch(`${service.url}/assent/live.buggy/next`, { method: 'POST', headers, body });
  expect([response.status, (await response.text()).includes('TypeError')]).toEqual([500, isTold]);
});
