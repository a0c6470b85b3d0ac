/** Repair after a bad deployment through a whole coordinator: finding the sagas that a bug has aborted, and running each of them once more. */
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { coordinatorServer, describeOn, inMatrix, itAgainInMatrix, runsAllDatabases } from '../support/databases.js';
import { until } from '../support/until.js';
import { send, type TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';

const ORDERS = Number(process.env.RERUN_ORDERS ?? (runsAllDatabases ? 40 : 20));
const roles = { root: 'admin', ada: 'operator', order: 'service' } as const;
const keys = { root: makeApiKey(), ada: makeApiKey(), order: makeApiKey() };
type Who = keyof typeof keys;

describeOn([coordinatorSqlite, inMatrix(coordinatorServer)], 'Rerunning aborted sagas', (dbms) => {
  const ground = groundOn(dbms);
  let shop: ScriptedParticipant;
  let assent: TestCoordinator;

  beforeAll(async () => {
    shop = await ScriptedParticipant.start();
    const apiKeys = Object.entries(roles).map(([name, role]) => `${name}:${role}=${keys[name as Who]}`);
    assent = await ground().start({ ASSENT_AUTH: 'on', ASSENT_API_KEYS: apiKeys.join(','), ASSENT_PARTICIPANTS: `shop=${shop.url}` });
    shop.key = assent.key('shop');
    // The one attempt must not time out on a busy machine.
    const limits = { deadlineMs: null, forwardAttempts: 1, forwardTimeoutMs: 60_000, onExhausted: 'abort' };
    expect((await post('/v1/policies', { name: 'brief', ...limits, reason: 'tests' })).status).toBe(201);
  });
  afterAll(async () => {
    await assent.stop();
    await shop.stop();
  });
  beforeEach(() => {
    shop.reset();
    shop.on('shop.pay', 'action', ({ body }) => (body.includes('poor') ? refusal('NO_FUNDS', 'no') : { status: 500 }));
  });

  const post = (path: string, body: object, who: Who = 'root') => assent.post(path, body, { 'x-api-key': keys[who] });
  const get = async (path: string, who: Who = 'root') => (await send(assent.url, 'GET', path, undefined, { 'x-api-key': keys[who] })).body;
  const cli = async (...args: string[]) => (await runCommand({ ASSENT_URL: assent.url, ASSENT_KEY: keys.root }, ...args)).lines.join('\n');
  const matching = async (query: string) => ((await get(`/v1/transactions?${query}`)).counts as unknown as { matching: number }).matching;

  async function place(name: string, key: string, gid = key, more: object = {}): Promise<void> {
    const branches = [
      { id: 'mail', contract: 'shop.mail', compensate: 'none' },
      { id: 'pay', contract: 'shop.pay', payload: { key } },
    ];
    const request = { gid, name, key, pattern: 'saga', policy: 'brief', branches, wait: 'final', ...more };
    await post('/v1/transactions', request, 'order');
    await until(`${gid} has aborted`, async () => (await get(`/v1/transactions/${gid}`)).status === 'aborted');
  }

  async function runJob(name: string): Promise<Record<string, unknown>> {
    const parameters = { accept: ['step:mail'] };
    const job = { action: 'rerun', query: { name, abortedBy: 'error,deadline' }, parameters, reason: 'fixed', perSecond: 100 };
    const path = `/v1/jobs/${String((await post('/v1/jobs', job)).body.id)}`;
    await until('the job has ended', async () => (await get(path)).finishedAt !== null);
    return get(path);
  }

  itAgainInMatrix('charges each order once although two jobs run at the same time, and leaves the rejected ones alone', async () => {
    const orders = Array.from({ length: ORDERS }, (_, index) => `order-${index}`);
    for (let from = 0; from < ORDERS; from += 20) await Promise.all(orders.slice(from, from + 20).map((key) => place('checkout', key)));
    for (const [key, gid] of [['order-0', 'placed-twice'], ['poor'], ['erased']]) await place('checkout', key!, gid);
    await post('/v1/transactions/erased/erase', { reason: 'on request' });
    expect([await matching('abortedBy=error,deadline'), await matching('abortedBy=rejection')]).toEqual([ORDERS + 2, 1]);
    shop.reset();
    const jobs = await Promise.all([runJob('checkout'), runJob('checkout')]);
    expect(jobs).toMatchObject(Array(2).fill({ state: 'finished', total: ORDERS + 2, counts: { failed: 1, pending: 0 } }));
    await until('all have committed', async () => (await matching('name=checkout&status=committed')) >= ORDERS);
    expect(await matching('name=checkout')).toBe(2 * ORDERS + 3);
    const charges = new Map(shop.calls.filter(({ branch }) => branch === 'pay').map(({ gid, body }) => [gid, body]));
    expect([...charges.values()].sort()).toEqual(orders.map((key) => JSON.stringify({ key })).sort());
  });

  it('stops after the canary if the bug is still there', async () => {
    await Promise.all(Array.from({ length: 7 }, (_, index) => place('unfixed', `unfixed-${index}`)));
    expect(await runJob('unfixed')).toMatchObject({
      state: 'stopped',
      cause: expect.stringMatching(/failed_again/),
      counts: { pending: 2 },
    });
  });

  it('is previewed, run and shown on the command line, and erasing one saga erases both', async () => {
    await place('gift', 'gift-1');
    shop.reset();
    expect(await cli('list', '--name', 'gift', '--aborted-by', 'error')).toContain('gift-1');
    const rerun = ['rerun', 'gift-1', '--accept', 'step:mail', '--reason', 'fixed'];
    const preview = await cli(...rerun, '--dry-run');
    expect(preview).toContain('and would happen again: mail. The caller may already have been told of the abort.');
    const [, gid = ''] = /runs again as (\S+)\.$/.exec(await cli(...rerun)) ?? [];
    expect(await cli(...rerun)).toContain(`already been rerun as ${gid}`);
    expect(await cli('show', gid)).toContain('It is a rerun of gift-1.');
    await until('it has committed', async () => (await get(`/v1/transactions/${gid}`, 'order')).status === 'committed');
    await post('/v1/transactions/gift-1/erase', { reason: 'on request' });
    expect(await get(`/v1/transactions/${gid}`)).toMatchObject({ erased: true, rerunOf: 'gift-1' });
  });

  it('waits for an approval, after which the creator reaches the new saga by its key', async () => {
    shop.on('shop.refund', 'next', () => ({ status: 500 }));
    await place('refund', 'refund-1', 'refund-1', { branches: [], code: { contract: 'shop.refund' } });
    shop.on('shop.refund', 'next', () => ({ status: 202, body: { steps: { ok: { signal: 'ok' } }, wait: 'any' } }));
    await post('/v1/approval-rules', { action: 'rerun', role: 'operator' });
    expect((await post('/v1/jobs', { action: 'rerun', query: { name: 'refund' }, reason: 'x' }, 'ada')).body.code).toBe(
      'job_needs_approval',
    );
    const asked = await post('/v1/transactions/refund-1/actions/rerun', { reason: 'fixed' }, 'ada');
    expect([asked.body.outcome, await matching('name=refund')]).toEqual(['approval_requested', 1]);
    await post(`/v1/approvals/${String(asked.body.approval)}/approve`, { comment: 'yes' });
    const { gid } = await get('/v1/sagas?saga=shop.refund&key=refund-1', 'order');
    expect((await get('/v1/transactions/refund-1')).rerunAs).toBe(gid);
    const signalled = await post('/v1/signals', { target: { saga: 'shop.refund', key: 'refund-1' }, name: 'ok' }, 'order');
    expect([signalled.status, signalled.body.gid]).toEqual([200, gid]);
  });
});
