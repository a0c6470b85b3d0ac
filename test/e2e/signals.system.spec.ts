/** Signals, immediate polls and exact results through a whole coordinator with access control, on every database. */
import { randomUUID } from 'node:crypto';
import { routes } from '../../apps/coordinator/src/features.js';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import { signedAnnouncement } from './support/announcer.js';
import { send, type TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';
import { type ScriptedAnswer, ScriptedParticipant } from './support/scripted-participant.js';

const keys = { root: makeApiKey(), order: makeApiKey(), backoffice: makeApiKey(), billing: makeApiKey(), eye: makeApiKey() };
const roles = { root: 'admin', order: 'service', backoffice: 'service', billing: 'service', eye: 'viewer' };
type Caller = keyof typeof keys;

const as = (caller: Caller) => ({ authorization: `Bearer ${keys[caller]}` });

/** Names the steps in its payload, and returns their outcomes. */
function checkout(body: string): ScriptedAnswer {
  const { payload, steps, journal } = JSON.parse(body) as {
    payload: object;
    steps: Record<string, { refused?: object }>;
    journal: string[];
  };
  if (journal.length === 0) return { status: 202, body: { steps: payload, progress: { stage: 'approval' } } };
  const refused = journal.find((id) => steps[id]!.refused !== undefined);
  return refused === undefined ? { status: 200, body: steps } : { status: 409, body: { ...steps[refused]!.refused, step: refused } };
}

describeOn([coordinatorSqlite, inMatrix(coordinatorServer)], 'A saga with a journal', (dbms) => {
  const ground = groundOn(dbms);
  let participant: ScriptedParticipant;
  let assent: TestCoordinator;
  const KEY = `whsec_${Buffer.alloc(32, 5).toString('base64')}`;

  beforeAll(async () => {
    participant = await ScriptedParticipant.start();
    participant.key = KEY;
    participant.on('order.checkout', 'next', ({ body }) => checkout(body));
    assent = await ground().start({
      ASSENT_PARTICIPANTS: `order=${participant.url},inventory=${participant.url}`,
      ASSENT_PARTICIPANT_KEYS: `order=${KEY},inventory=${KEY}`,
      ASSENT_AUTH: 'on',
      ASSENT_API_KEYS: Object.entries(keys)
        .map(([name, key]) => `${name}:${roles[name as Caller]}=${key}`)
        .join(','),
    });
  });
  afterAll(async () => {
    await assent.stop();
    await participant.stop();
  });

  const get = async (gid: string, caller: Caller = 'order') =>
    (await send(assent.url, 'GET', `/v1/transactions/${gid}`, undefined, as(caller))).body;
  const signal = (gid: string, caller: Caller, body: object, headers = {}) =>
    assent.post(`/v1/transactions/${gid}/signals`, body, { ...as(caller), ...headers });

  async function begin(more: object = {}, steps: object = { wait: { signal: 'approved' } }, caller: Caller = 'order') {
    const code = { contract: 'order.checkout', payload: steps, signalsFrom: { approved: ['backoffice'] } };
    const { body } = await assent.post('/v1/transactions', { gid: randomUUID(), pattern: 'saga', code, ...more }, as(caller));
    return Object.assign(body, { gid: String(body.gid) });
  }

  it('shows what it waits for, and takes a signal from a listed sender, who learns only gid and status', async () => {
    const { gid } = await begin();
    await until('it waits', async () => (await get(gid)).progress !== undefined);
    expect(await get(gid)).toMatchObject({ progress: { stage: 'approval' }, waitsFor: [{ kind: 'signal', name: 'approved' }] });
    await signal(gid, 'order', { name: 'note' });
    const sent = await signal(gid, 'backoffice', { name: 'approved', payload: { by: 'ada' }, wait: 'final', timeoutMs: 50_000 });
    expect([sent.status, sent.body]).toEqual([200, { gid, status: 'committed' }]);
    expect(await get(gid)).toMatchObject({
      code: { call: { result: { wait: { result: { by: 'ada' } } } } },
      unreadSignals: [{ name: 'note', by: 'order' }],
    });
    expect(await get(gid, 'eye')).toMatchObject({ progress: { stage: '***' }, code: { signals: [{}, { payload: { by: '***' } }] } });
    const { body } = await signal(gid, 'backoffice', { name: 'approved', payload: { by: 'bob' } });
    expect([body.code, body.transaction]).toEqual(['content_differs', undefined]);
  });

  it('takes a signal from nobody else, not even with a join token', async () => {
    const { gid, joinToken } = await begin();
    const responses = await Promise.all([
      signal(gid, 'billing', { name: 'approved' }),
      signal(gid, 'billing', { name: 'note' }, { 'assent-join-token': String(joinToken) }),
      signal(gid, 'backoffice', { name: 'note' }),
      signal(gid, 'backoffice', { name: 'constructor' }),
      signal(gid, 'order', { name: 'approved' }),
      signal(gid, 'root', { name: 'note' }),
    ]);
    expect(responses.map(({ status }) => status)).toEqual([404, 404, 404, 404, 403, 403]);
    expect((await get(gid)).unreadSignals).toEqual([]);
  });

  it('is found by function, key and creator, unless two unfinished ones match', async () => {
    const key = randomUUID();
    const byKey = (caller: Caller, target: object = {}) => {
      const body = {
        target: { saga: 'order.checkout', key, createdBy: 'order', ...target },
        name: 'approved',
        wait: 'final',
        timeoutMs: 50_000,
      };
      return assent.post('/v1/signals', body, as(caller));
    };
    const [older, newer] = [await begin({ key }), await begin({ key })];
    await begin({ key }, undefined, 'billing');
    const refused = [
      await byKey('backoffice'),
      await byKey('billing'),
      await byKey('backoffice', { saga: 'order.refund' }),
      await byKey('backoffice', { createdBy: undefined }),
    ];
    expect(refused.map(({ body }) => body.code)).toEqual(['key_ambiguous', 'not_found', 'not_found', 'not_found']);
    await assent.post(`/v1/transactions/${older.gid}/abort`, { wait: 'final', timeoutMs: 50_000 }, as('order'));
    expect((await byKey('backoffice')).body).toEqual({ gid: newer.gid, status: 'committed' });
  });

  it('receives the signals of the examples in the API reference', async () => {
    participant.on('inventory.takeBack', 'next', () => ({ status: 202, body: { steps: { wait: { signal: 'never' } } } }));
    const examples = routes.flatMap(({ name, example }) => (name.startsWith('signal') ? example : [])).join('\n');
    for (const [, path, body] of examples.matchAll(/localhost:4100(\S+) [^']*'[^']*'[^']*'([^']*)'/g))
      await assent.post(path!, JSON.parse(body!), as('order'));
    expect((await get('return-8')).unreadSignals).toMatchObject([{ id: 'approved' }, { id: 'parcel-1' }]);
  });

  it('gives its function the results {} and null as they are, and shows the step that it did not catch', async () => {
    for (const [name, body] of Object.entries({ empty: '{}', none: 'null' }))
      participant.on(`order.${name}`, 'action', () => ({ status: 200, body }));
    participant.on('order.soldOut', 'action', () => ({ status: 409, body: { code: 'SOLD_OUT' } }));
    const steps = { a: { contract: 'order.empty' }, b: { contract: 'order.none' }, c: { contract: 'order.silent' } };
    const waiting = { wait: 'final', timeoutMs: 50_000, deadlineMs: 86_400_000 };
    const { code, createdAt, deadlineAt } = await begin(waiting, steps);
    expect(code).toHaveProperty('call.result', { a: { result: {} }, b: { result: null }, c: {} });
    expect(Date.parse(String(deadlineAt)) - Date.parse(String(createdAt))).toBe(86_400_000);
    expect((await begin(waiting, { tea: { contract: 'order.soldOut' } })).decision).toMatchObject({
      reason: { branch: '_initiator', step: 'tea' },
    });
  });

  it('polls a pending step when its own participant asks for it', async () => {
    const slow = { name: 'slow-polls', reason: 'tests', deadlineMs: null, pollIntervalMs: 3_600_000 };
    expect((await assent.post('/v1/policies', slow, as('root'))).status).toBe(201);
    participant.on('order.pay', 'action', ({ attempt }) => ({ status: attempt === 1 ? 202 : 204 }));
    const { gid } = await begin({ policy: 'slow-polls' }, { pay: { contract: 'order.pay' } });
    await until('the step is pending', async () => JSON.stringify((await get(gid)).branches).includes('"pending"'));
    const poll = async (name: string, key = KEY) => {
      const { body, headers } = signedAnnouncement(key, { participant: name, gid, branch: 'pay' });
      return (await assent.post('/v1/polls', body, headers)).status;
    };
    const { version } = await get(gid);
    expect([await poll('order', `whsec_${Buffer.alloc(32, 6).toString('base64')}`), await poll('inventory')]).toEqual([401, 200]);
    expect((await get(gid)).version).toBe(version);
    expect(await poll('order')).toBe(200);
    await until('it is committed', async () => (await get(gid)).status === 'committed');
  });
});
