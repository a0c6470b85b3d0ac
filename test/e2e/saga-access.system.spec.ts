/** Who may send a signal to a saga as code, and who may see its results. */
import { AssentClient } from '@assent/client';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { until } from '../support/until.js';
import { send, startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';
import { serveStages } from './support/staged-saga.js';

const roles = { order: 'service', backoffice: 'service', stranger: 'service', ada: 'operator', eve: 'viewer', root: 'admin' };
type Name = keyof typeof roles;

const keys = new Map(Object.keys(roles).map((name) => [name, makeApiKey()]));
const clients: AssentClient[] = [];
const folder = testFolder();
let assent: TestCoordinator;
let payment: ScriptedParticipant;

beforeAll(async () => {
  payment = await ScriptedParticipant.start();
  assent = await startCoordinator(folder, {
    ASSENT_AUTH: 'on',
    ASSENT_API_KEYS: [...keys].map(([name, key]) => `${name}:${roles[name as Name]}=${key}`).join(','),
    ASSENT_PARTICIPANTS: `payment=${payment.url}`,
    ASSENT_PLAIN_FIELDS: 'currency',
  });
  payment.key = assent.key('payment');
  serveStages(payment);
  payment.on('payment.charge', 'action', () => ({ status: 200, body: { card: 'visa-of-ada', currency: 'NOK' } }));
});

afterAll(async () => {
  for (const client of clients) await client.close();
  await assent.stop();
  await payment.stop();
  folder.remove();
});

const post = (path: string, body: object, who: Name) => assent.post(path, body, { 'x-api-key': keys.get(who)! });
const read = async (path: string, who: Name) =>
  JSON.stringify((await send(assent.url, 'GET', path, undefined, { 'x-api-key': keys.get(who)! })).body);

function clientOf(who: Name): AssentClient {
  const client = new AssentClient({ baseUrl: assent.url, key: keys.get(who)! });
  clients.push(client);
  return client;
}

/** Starts a saga that charges a card and then waits for the signal `approved`, which only `backoffice` may send. */
async function startWaiting(key: string): Promise<string> {
  const stages = [{ charge: { contract: 'payment.charge' } }, { approval: { signal: 'approved' } }];
  const { gid } = await clientOf('order')
    .saga('trip', { key })
    .code('payment.staged', { stages }, { signalsFrom: { approved: ['backoffice'] } })
    .run();
  await until('the saga waits', async () => (await read(`/v1/transactions/${gid}`, 'ada')).includes('"approval"'));
  return gid;
}

it('takes a signal in "signalsFrom" only from the listed principals, and other signals only from the creator', async () => {
  const gid = await startWaiting('trip-1');
  const [order, backoffice, stranger] = [clientOf('order'), clientOf('backoffice'), clientOf('stranger')];
  const target = { saga: 'payment.staged', key: 'trip-1', createdBy: 'order' };
  await expect(order.signal(gid, 'approved')).rejects.toMatchObject({ code: 'forbidden' });
  await expect(stranger.signal(target, 'approved')).rejects.toMatchObject({ code: 'not_found' });
  await expect(backoffice.signal(gid, 'note')).rejects.toMatchObject({ code: 'not_found' });
  expect(await order.signal(gid, 'note')).toEqual({ gid, status: 'active' });
  expect(await backoffice.signal(target, 'approved', {}, { wait: 'final', timeoutMs: 60_000 })).toEqual({ gid, status: 'committed' });
});

it('masks results for viewers in the previews and the outcome of an approval request', async () => {
  const gid = await startWaiting('trip-2');
  await post('/v1/approval-rules', { action: 'pause', role: 'operator' }, 'root');
  const { body } = await post(`/v1/transactions/${gid}/actions/pause`, { reason: 'the bank calls' }, 'ada');
  const approval = `/v1/approvals/${String(body.approval)}`;
  const expectMasked = async () => {
    for (const path of [approval, '/v1/approvals']) {
      const shown = await read(path, 'eve');
      expect(shown).toContain('{"card":"***","currency":"NOK"}');
      expect(shown).not.toContain('visa-of-ada');
      expect(await read(path, 'ada')).toContain('visa-of-ada');
    }
  };
  await expectMasked();
  expect((await post(`${approval}/approve`, { comment: 'confirmed' }, 'root')).status).toBe(200);
  await expectMasked();
  for (const path of [`/v1/audit?gid=${gid}`, `/v1/transactions/${gid}/timeline`, `/v1/transactions/${gid}?include=attempts,audit`])
    expect(await read(path, 'eve')).not.toContain('visa-of-ada');
});
