/** Four eyes through a whole coordinator: an action that a rule holds back is done when somebody else agrees, and the audit has both names. */
import { randomUUID } from 'node:crypto';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import { send, type TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

const keys = {
  ...{ root: makeApiKey(), boss: makeApiKey(), ada: makeApiKey(), ben: makeApiKey() },
  ...{ order: makeApiKey(), eve: makeApiKey() },
};

describeOn([inMatrix(coordinatorSqlite), coordinatorServer], 'An action that needs an approval', (dbms) => {
  const ground = groundOn(dbms);
  let shop: ScriptedParticipant;
  let assent: TestCoordinator;

  beforeAll(async () => {
    shop = await ScriptedParticipant.start();
    const roles = { root: 'admin', boss: 'admin', ada: 'operator', ben: 'operator', order: 'service', eve: 'viewer' } as const;
    assent = await ground().start({
      ASSENT_AUTH: 'on',
      ASSENT_API_KEYS: Object.entries(roles)
        .map(([name, role]) => `${name}:${role}=${keys[name as keyof typeof keys]}`)
        .join(','),
      ASSENT_PARTICIPANTS: `inventory=${shop.url}`,
    });
    shop.key = assent.key('inventory');
    const policies = [
      { name: 'parks', deadlineMs: null, forwardAttempts: 1, onExhausted: 'park' },
      { name: 'over', deadlineMs: 1_000, forwardTimeoutMs: 500 },
      { name: 'hasty', deadlineMs: 600_000 },
      { name: 'calm', deadlineMs: null, forwardAttempts: 2, onExhausted: 'park' },
    ];
    for (const policy of policies) expect((await post('/v1/policies', { reason: 'tests', ...policy }, 'root')).status).toBe(201);
    const rule = { action: 'pause', role: 'operator', ttlMs: 60_000 };
    expect((await post('/v1/approval-rules', rule, 'root')).body).toMatchObject({ items: [expect.objectContaining(rule)] });
  });
  afterAll(async () => {
    await assent.stop();
    await shop.stop();
  });

  const post = (path: string, body: object, who: keyof typeof keys) => assent.post(path, body, { 'x-api-key': keys[who] });
  const get = (path: string, who: keyof typeof keys) => send(assent.url, 'GET', path, undefined, { 'x-api-key': keys[who] });

  async function begun(): Promise<string> {
    const gid = randomUUID();
    await post('/v1/transactions', { gid, name: 'gift', pattern: 'tcc', driver: 'initiator', branches: [] }, 'order');
    return gid;
  }

  const demand = (action: string, role = 'operator') => post('/v1/approval-rules', { action, role }, 'root');
  /** Takes a rule away, which needs two admins. */
  async function dropRule(action: string, role = 'operator'): Promise<void> {
    const { status, body } = await post(`/v1/approval-rules/${action}/${role}/remove`, { reason: 'tested' }, 'root');
    expect([status, body.outcome]).toEqual([202, 'approval_requested']);
    expect((await post(`/v1/approvals/${String(body.approval)}/approve`, { comment: 'tested' }, 'boss')).status).toBe(200);
  }

  /** A saga whose first step is parked, and whose second was never sent. */
  async function parked(): Promise<string> {
    const gid = randomUUID();
    shop.on('inventory.deduct', 'action', () => ({ status: 500 }));
    const branches = [
      { id: 'stock', contract: 'inventory.deduct' },
      { id: 'pay', contract: 'inventory.pay', payload: { amount: 10 }, pivot: true },
    ];
    await post('/v1/transactions', { gid, name: 'sale', pattern: 'saga', policy: 'parks', branches }, 'order');
    await until('it is parked', async () =>
      JSON.stringify((await get(`/v1/transactions/${gid}`, 'ben')).body.branches).includes('"parked"'),
    );
    shop.on('inventory.deduct', 'action', () => ({ status: 204 }));
    return gid;
  }
  const act = (gid: string, name: string, body: object, who: keyof typeof keys = 'ada', headers: Record<string, string> = {}) =>
    assent.post(`/v1/transactions/${gid}/actions/${name}`, { reason: 'to see', ...body }, { 'x-api-key': keys[who], ...headers });
  const statusOf = async (gid: string) => (await get(`/v1/transactions/${gid}`, 'ben')).body.status;

  const ask = async (gid: string) => post(`/v1/transactions/${gid}/actions/pause`, { reason: 'the bank calls' }, 'ada');

  it('runs after the approval of a second person, and the audit log names both', async () => {
    const gid = await begun();
    const asked = await ask(gid);
    expect([asked.status, asked.body.outcome]).toEqual([202, 'approval_requested']);
    const approval = `/v1/approvals/${String(asked.body.approval)}`;
    expect((await get(`/v1/transactions/${gid}`, 'ben')).body.paused).toBe(false);

    const own = await post(`${approval}/approve`, { comment: 'it is fine' }, 'ada');
    expect([own.status, own.body.code]).toEqual([403, 'own_request']);

    const shown = await get(approval, 'ben');
    expect(shown.body).toMatchObject({ gid, action: 'pause', requestedBy: 'ada', state: 'pending', now: { preview: expect.anything() } });
    const approved = await post(`${approval}/approve`, { comment: 'I have called back' }, 'ben');
    expect([approved.status, approved.body.state, approved.body.decidedBy]).toEqual([200, 'approved', 'ben']);
    expect((await get(`/v1/transactions/${gid}`, 'ben')).body.paused).toBe(true);

    const audit = JSON.stringify((await get(`/v1/audit?gid=${gid}`, 'ben')).body);
    expect(audit).toContain('"requestedBy":"ada","approvedBy":"ben"');
    expect((await post(`${approval}/approve`, { comment: 'again' }, 'root')).body.code).toBe('approval_not_pending');
  });

  it('runs although the participant was asked again since the request, which changes the version of the transaction', async () => {
    shop.on('inventory.deduct', 'action', () => ({ status: 202, headers: { 'retry-after': '1' } }));
    const gid = randomUUID();
    const branches = [{ id: 'stock', contract: 'inventory.deduct' }];
    await post('/v1/transactions', { gid, name: 'sale', pattern: 'saga', policy: 'calm', branches }, 'order');
    const versionOf = async () => Number((await get(`/v1/transactions/${gid}`, 'ben')).body.version);
    let [asked, version] = [await act(gid, 'pause', {}, 'ada', { 'if-match': '"0"' }), 0];
    expect(asked.body.code).toBe('version_differs');
    while (asked.status === 412) {
      version = await versionOf();
      asked = await act(gid, 'pause', {}, 'ada', { 'if-match': `"${version}"` });
    }
    await until('the participant was asked again', async () => (await versionOf()) > version + 1);
    expect(await post(`/v1/approvals/${String(asked.body.approval)}/approve`, { comment: 'fine' }, 'ben')).toMatchObject({ status: 200 });
    expect((await get(`/v1/transactions/${gid}`, 'ben')).body.paused).toBe(true);
    shop.on('inventory.deduct', 'action', () => ({ status: 204 }));
  });

  it('is requested once per key, however often the request is repeated', async () => {
    const gid = await begun();
    const headers = { 'x-api-key': keys.ada, 'idempotency-key': randomUUID() };
    const again = () => assent.post(`/v1/transactions/${gid}/actions/pause`, { reason: 'the bank calls' }, headers);
    const first = await again();
    expect(await again()).toMatchObject({ status: 202, body: first.body });
    const other = await assent.post(`/v1/transactions/${gid}/actions/pause`, { reason: 'another' }, headers);
    expect(other.body.code).toBe('idempotency_conflict');
    const { items } = (await get('/v1/approvals?state=pending', 'ben')).body as unknown as { items: { gid: string }[] };
    expect(items.filter((item) => item.gid === gid)).toHaveLength(1);
  });

  it('cannot be bypassed by the abort route, which is reserved for the initiator', async () => {
    await post('/v1/approval-rules', { action: 'abort', role: 'operator' }, 'root');
    const gid = await begun();
    const refused = await post(`/v1/transactions/${gid}/abort`, { reason: 'now' }, 'ada');
    expect([refused.status, refused.body.code]).toEqual([409, 'abort_needs_approval']);
    expect((await get(`/v1/transactions/${gid}`, 'ben')).body.status).toBe('active');
    const rows = async () => (await get(`/v1/audit?gid=${gid}`, 'ben')).body.items as unknown as { detail: object }[];
    expect(await rows()).toMatchObject([
      { principal: 'ada', action: 'abort', detail: { outcome: 'refused', code: 'abort_needs_approval' } },
    ]);
    // Of an admin no rule speaks: it is done, and told.
    const { status, body } = await post(`/v1/transactions/${gid}/abort`, { reason: 'the customer called', wait: 'final' }, 'root');
    expect([status, body.status]).toEqual([200, 'aborted']);
    const [done] = await rows();
    expect(done).toMatchObject({ principal: 'root', action: 'abort', reason: 'the customer called', detail: { outcome: 'done' } });
    // A service's own is its command, and nobody else's business.
    const own = await begun();
    expect((await post(`/v1/transactions/${own}/abort`, {}, 'order')).status).toBe(200);
    expect((await get(`/v1/audit?gid=${own}`, 'ben')).body.items).toEqual([]);
    expect((await post(`/v1/transactions/${randomUUID()}/abort`, {}, 'ada')).body.code).toBe('not_found');
    await dropRule('abort');
  });

  it('is not run by a job that is older than the rule', async () => {
    const name = randomUUID();
    await post('/v1/transactions', { gid: randomUUID(), name, pattern: 'tcc', driver: 'initiator', branches: [] }, 'order');
    const job = { action: 'edit-payload', parameters: { branch: 'none', payload: {} }, reason: 'wrong', query: { name } };
    const { body } = await post('/v1/jobs', job, 'ada');
    const path = `/v1/jobs/${String(body.id)}`;
    await until('its one item has failed', async () => ['stopped', 'finished'].includes(String((await get(path, 'ada')).body.state)));
    await post('/v1/approval-rules', { action: 'edit-payload', role: 'operator' }, 'root');
    const retried = await post(`${path}/retry`, { reason: 'again' }, 'ada');
    expect([retried.status, retried.body.code]).toEqual([409, 'job_needs_approval']);
    await dropRule('edit-payload');
  });

  it('shows the payloads to the approver, and is not run with others', async () => {
    await demand('retry');
    const gid = await parked();
    const approval = `/v1/approvals/${String((await act(gid, 'retry', {})).body.approval)}`;
    expect((await get(approval, 'ben')).body).toMatchObject({ now: { preview: { payloads: { pay: { amount: 10 } } } } });
    expect((await act(gid, 'edit-payload', { branch: 'pay', payload: { amount: 9_999 } })).body.outcome).toBe('done');
    expect((await get(approval, 'ben')).body).toMatchObject({ now: { problem: { code: 'version_differs' } } });
    const late = await post(`${approval}/approve`, { comment: 'yes' }, 'ben');
    expect([late.status, late.body.code]).toEqual([412, 'version_differs']);

    const anew = `/v1/approvals/${String((await act(gid, 'retry', {})).body.approval)}`;
    expect((await get(anew, 'ben')).body).toMatchObject({ now: { preview: { payloads: { pay: { amount: 9_999 } } } } });
    expect((await post(`${anew}/approve`, { comment: 'yes' }, 'ben')).body.state).toBe('approved');
    await until('it has ended', async () => (await statusOf(gid)) === 'committed');
    expect(shop.calls.filter((call) => call.gid === gid && call.branch === 'pay').map(({ body }) => body)).toEqual(['{"amount":9999}']);
    await dropRule('retry');
  });

  it('is required for every action that causes or accelerates an abort', async () => {
    await demand('abort');
    const gid = await parked();
    await until('the deadline of the other policy lies behind', async () => {
      const { createdAt } = (await get(`/v1/transactions/${gid}`, 'ben')).body;
      return Date.now() - Date.parse(String(createdAt)) > 1_000;
    });
    const ways = [
      ['change-policy', { policy: 'over' }],
      ['change-policy', { policy: 'hasty' }],
      ['resolve', { branch: 'stock', op: 'action', outcome: 'failed' }],
      ['resolve', { branch: 'stock', op: 'action', outcome: 'failed', force: true }],
    ] as const;
    for (const [name, parameters] of ways) {
      expect((await act(gid, name, { ...parameters, dryRun: true })).body).toMatchObject({ outcome: 'dry_run', needsApproval: true });
      expect((await act(gid, name, parameters)).body).toMatchObject({ action: name, outcome: 'approval_requested' });
    }
    expect(await statusOf(gid)).toBe('active');
    const needApproval = async (who: 'ada' | 'root') =>
      ((await get(`/v1/transactions/${gid}/actions`, who)).body.actions as unknown as { name: string; approval: boolean }[])
        .filter(({ approval }) => approval)
        .map(({ name }) => name);
    expect([await needApproval('ada'), await needApproval('root')]).toEqual([expect.arrayContaining(['abort']), []]);
    expect((await act(gid, 'change-policy', { policy: 'calm' })).body.outcome).toBe('done');

    const job = {
      action: 'resolve',
      parameters: { branch: 'stock', op: 'action', outcome: 'failed' },
      reason: 'all',
      query: { name: 'sale', status: 'active' },
    };
    const { body } = await post('/v1/jobs', job, 'ada');
    const path = `/v1/jobs/${String(body.id)}`;
    await until('the job has stopped', async () => (await get(path, 'ada')).body.state === 'stopped');
    expect((await get(path, 'ada')).body.cause).toContain('abort_needs_approval');
    expect(await statusOf(gid)).toBe('active');
    await dropRule('abort');
  });

  it('runs although the requester has used the id of the request as an idempotency key', async () => {
    const gid = await begun();
    const approval = String((await ask(gid)).body.approval);
    const taken = await act(await begun(), 'retry', {}, 'ada', { 'idempotency-key': approval });
    expect(taken.body.code).toBe('not_parked');
    expect((await post(`/v1/approvals/${approval}/approve`, { comment: 'yes' }, 'ben')).body).toMatchObject({
      outcome: { outcome: 'done' },
    });
    expect((await get(`/v1/transactions/${gid}`, 'ben')).body.paused).toBe(true);
  });

  it('is not run by a job whose owner has lost the key, nor by one that is older than the rule', async () => {
    const name = randomUUID();
    const gids: string[] = [];
    for (let n = 0; n < 12; n += 1) {
      gids.push(randomUUID());
      await post('/v1/transactions', { gid: gids[n], name, pattern: 'tcc', driver: 'initiator', branches: [] }, 'order');
    }
    const { id, key } = (await post('/v1/keys', { principal: 'guest', role: 'operator' }, 'root')).body as { id?: string; key?: string };
    const job = { action: 'resume', reason: 'all', query: { name }, perSecond: 1 };
    await post('/v1/approval-rules', { action: 'resume', role: 'admin' }, 'root');
    expect((await assent.post('/v1/jobs', job, { 'x-api-key': String(key) })).body.code).toBe('job_needs_approval');
    await dropRule('resume', 'admin');
    const { body } = await assent.post('/v1/jobs', job, { 'x-api-key': String(key) });
    const path = `/v1/jobs/${String(body.id)}`;
    await until('it has begun', async () => Number(((await get(path, 'ada')).body.counts as unknown as { repeated: number }).repeated) > 0);
    expect((await post(`/v1/keys/${String(id)}/revoke`, { reason: 'gone' }, 'root')).status).toBe(200);
    await until('it has stopped', async () => (await get(path, 'ada')).body.state === 'stopped');
    expect((await get(path, 'ada')).body).toMatchObject({ principal: 'guest', cause: expect.stringMatching(/^owner_gone: /) as unknown });

    expect((await post(`${path}/retry`, { reason: 'mine now' }, 'ada')).body).toMatchObject({ principal: 'ada' });
    await demand('resume');
    await until('it has stopped again', async () => (await get(path, 'ada')).body.state === 'stopped');
    expect((await get(path, 'ada')).body.cause).toMatch(/^job_needs_approval: /);
    await dropRule('resume');
  });

  it('shows its payload only to roles that may change it', async () => {
    await demand('edit-payload');
    const gid = await parked();
    const secret = { card: 'visa-of-ada' };
    const asked = await act(gid, 'edit-payload', { branch: 'pay', payload: secret });
    const approval = `/v1/approvals/${String(asked.body.approval)}`;
    const job = { action: 'edit-payload', parameters: { branch: 'none', payload: secret }, reason: 'wrong', query: { name: 'nobody' } };
    const jobPath = `/v1/jobs/${String((await post('/v1/jobs', job, 'root')).body.id)}`;
    for (const path of [approval, '/v1/approvals', jobPath, '/v1/jobs']) {
      expect([path, JSON.stringify((await get(path, 'eve')).body).includes('visa-of-ada')]).toEqual([path, false]);
      expect([path, JSON.stringify((await get(path, 'ben')).body).includes('visa-of-ada')]).toEqual([path, true]);
    }
    for (const path of [`/v1/transactions/${gid}?include=attempts,audit`, `/v1/transactions/${gid}/timeline`, '/v1/audit']) {
      expect([path, JSON.stringify((await get(path, 'eve')).body).includes('visa-of-ada')]).toEqual([path, false]);
    }
    await dropRule('edit-payload');
  });

  it('must exist to be named by a rule, so that a typing error is noticed', async () => {
    const { status, body } = await post('/v1/approval-rules', { action: 'resolv', role: 'operator' }, 'root');
    expect([status, body.code, body.pointer]).toEqual([422, 'invalid_request', '/action']);
  });

  it('does not run after a rejection, and needs no approval for an admin without a rule', async () => {
    const gid = await begun();
    const { body } = await ask(gid);
    expect((await post(`/v1/approvals/${String(body.approval)}/reject`, { comment: 'no' }, 'ben')).body.state).toBe('rejected');
    expect((await get(`/v1/transactions/${gid}`, 'ben')).body.paused).toBe(false);
    expect((await post(`/v1/transactions/${gid}/actions/pause`, { reason: 'now' }, 'root')).status).toBe(200);
    expect((await get(`/v1/transactions/${gid}`, 'ben')).body.paused).toBe(true);
  });

  it('does not run if the transaction has changed meanwhile', async () => {
    const gid = await begun();
    const { body } = await ask(gid);
    await post(`/v1/transactions/${gid}/abort`, { wait: 'final' }, 'order');
    const late = await post(`/v1/approvals/${String(body.approval)}/approve`, { comment: 'yes' }, 'ben');
    expect(late.status).toBe(409);
    expect((await get(`/v1/approvals/${String(body.approval)}`, 'ben')).body).toMatchObject({
      state: 'pending',
      now: { problem: { code: late.body.code } },
    });
  });
});
