/** Who may register the pivot of `commitWith`, and what operators see of it and can do about it. */
import { randomUUID } from 'node:crypto';
import { header, SHARED_PATH } from '@assent/protocol';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { until } from '../support/until.js';
import { send, startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';

const keys = { order: makeApiKey(), stock: makeApiKey(), root: makeApiKey() };
const PIVOT = { id: '_commit', contract: 'order.check', pivot: true, after: ['order.reserve'], payload: { untilMs: 0 } };
const SUBMIT = { branches: ['order.reserve', '_commit'] };
const reason = 'the service is gone';
const folder = testFolder();
let service: ScriptedParticipant;
let node: TestCoordinator;

beforeAll(async () => {
  service = await ScriptedParticipant.start();
  node = await startCoordinator(folder, {
    ASSENT_AUTH: 'on',
    ASSENT_API_KEYS: `order:service=${keys.order},stock:service=${keys.stock},root:admin=${keys.root}`,
    ASSENT_PARTICIPANTS: `order=${service.url}`,
  });
  service.key = node.key('order');
});
beforeEach(() => service.on('order.check', 'try', () => ({ status: 425 })));
afterAll(async () => {
  await node.stop();
  await service.stop();
  folder.remove();
});

const as = (name: keyof typeof keys) => ({ 'x-api-key': keys[name] });
const read = async (path: string) => (await send(node.url, 'GET', path, undefined, as('root'))).body;

async function triedOrder(pattern = 'tcc') {
  const gid = randomUUID();
  const start = { gid, name: 'checkout', key: gid, pattern, driver: 'initiator', deadlineMs: 600_000, branches: [] };
  const begun = await node.post('/v1/transactions', start, as('order'));
  const path = `/v1/transactions/${gid}`;
  const post = (command: string, body: object, headers = as('order')) => node.post(`${path}/${command}`, body, headers);
  await post('branches', { contract: 'order.reserve', timeoutMs: 60_000 });
  return {
    gid,
    post,
    token: { [header.joinToken]: String(begun.body.joinToken) },
    timeline: async () => JSON.stringify(await read(`${path}/timeline`)),
    untilStatus: (status: string) => until(`it is ${status}`, async () => (await read(path)).status === status),
  };
}

async function orderWithPivot() {
  const order = await triedOrder();
  expect(await order.post('branches', PIVOT)).toMatchObject({ status: 201 });
  return order;
}

describe('access to the pivot', () => {
  it.each([
    ['stock', 'without', 404],
    ['stock', 'with', 403],
    ['root', 'without', 403],
    ['root', 'with', 403],
  ] as const)('is refused to %s %s the join token, also in a shared request', async (name, hasToken, status) => {
    const { gid, post, token } = await triedOrder();
    const headers = { ...as(name), ...(hasToken === 'with' && token) };
    expect(await post('branches', PIVOT, headers)).toMatchObject({ status });
    const shared = await node.post(SHARED_PATH, { commands: [{ name: 'register', gid, headers, body: JSON.stringify(PIVOT) }] }, as(name));
    expect(shared.body).toMatchObject({ status });

    expect(await post('branches', PIVOT, { ...as('order'), ...token })).toMatchObject({ status: 201 });
    expect(await post('submit', SUBMIT, headers)).toMatchObject({ status });
    expect(await post('submit', SUBMIT)).toMatchObject({ body: { decision: { kind: 'commit' } } });
  });

  it('does not concern an ordinary branch with the same id', async () => {
    const { post, token, untilStatus, timeline } = await triedOrder();
    await post('branches', { id: '_commit', contract: 'order.store', timeoutMs: 60_000 }, { ...as('stock'), ...token });
    await post('submit', SUBMIT, { ...as('stock'), ...token });
    await untilStatus('committed');
    expect(await timeline()).not.toContain('local transaction');
  });
});

it('refuses a pivot in an XA transaction', async () => {
  const { post } = await triedOrder('xa');
  expect(await post('branches', PIVOT)).toMatchObject({ body: { code: 'not_registrable', detail: expect.stringContaining('Only a TCC') } });
});

it('shows a local transaction instead of its contract, also after an erasure', async () => {
  const { post, timeline, untilStatus } = await orderWithPivot();
  expect(await timeline()).toContain('waiting for local transaction of order');
  await post('submit', SUBMIT);
  await untilStatus('committed');
  expect(await timeline()).toContain('local transaction of order committed');
  expect(await post('erase', { reason }, as('root'))).toMatchObject({ status: 200 });
  expect(await timeline()).toContain('local transaction of order committed');
  expect(await timeline()).not.toContain('order.check');
});

it('counts the rollback of the local transaction as an error', async () => {
  const { gid, timeline, untilStatus } = await orderWithPivot();
  service.on('order.check', 'try', () => refusal('rolled_back', 'it did not commit'));
  await untilStatus('aborted');
  expect(await timeline()).toContain('decided: abort (local transaction of order did not commit: rolled_back)');
  expect(await read('/v1/transactions?abortedBy=error')).toMatchObject({ items: [{ gid }] });
  await until('its flow names it', async () => JSON.stringify(await read('/v1/flows')).includes('"step":"local transaction of order"'));
});

it.each([
  ['succeeded', 'committed', 'confirm'],
  ['failed', 'aborted', 'cancel'],
])('is resolved as %s only by force, after a warning', async (outcome, status, op) => {
  const { gid, post, untilStatus } = await orderWithPivot();
  const resolve = (more: object) => post('actions/resolve', { reason, branch: '_commit', op: 'try', outcome, ...more }, as('root'));
  const warning = expect.stringContaining("first look for the order's row");
  expect(await post('actions/abort', { reason, force: true }, as('root'))).toMatchObject({ body: { code: 'past_pivot' } });
  expect(await resolve({})).toMatchObject({ body: { code: 'force_required', detail: warning } });
  expect(await resolve({ force: true, dryRun: true })).toMatchObject({ body: { consequence: warning } });

  expect(await resolve({ force: true })).toMatchObject({ status: 200 });
  await untilStatus(status);
  expect(service.heard(gid)).toEqual(expect.arrayContaining(['order.check seal-try', `order.reserve ${op}`]));
});

it('needs no confirm from its service after a resolution, and refuses a second one', async () => {
  const { gid, post, untilStatus } = await orderWithPivot();
  const resolve = () => post('actions/resolve', { reason, branch: '_commit', op: 'try', outcome: 'succeeded', force: true }, as('root'));
  await resolve();
  await untilStatus('committed');

  expect(await resolve()).toMatchObject({ status: 409 });
  const ofPivot = service.heard(gid).filter((call) => call.startsWith('order.check') && call !== 'order.check try');
  expect(ofPivot).toEqual(['order.check seal-try']);
});

it('is not resolved by a job', async () => {
  const { gid } = await orderWithPivot();
  const job = {
    action: 'resolve',
    reason,
    query: { key: gid },
    parameters: { branch: '_commit', op: 'try', outcome: 'failed', force: true },
  };
  const dryRun = await node.post('/v1/jobs', { ...job, dryRun: true }, as('root'));
  expect(dryRun.body).toMatchObject({ refusals: { past_pivot: { detail: expect.stringContaining('A job cannot resolve') } } });

  const { body } = await node.post('/v1/jobs', job, as('root'));
  await until('its item has failed', async () => JSON.stringify(await read(`/v1/jobs/${String(body.id)}/items`)).includes('past_pivot'));
  expect(await read(`/v1/transactions/${gid}`)).toMatchObject({ status: 'active' });
  expect(service.heard(gid)).not.toContain('order.check seal-try');
});
