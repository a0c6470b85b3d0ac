/** One action on many transactions: counted per item, canary first, stopped, retried, and carried on after a crash, each item once. */
import { openTransactionStore } from '@assent/store';
import { v7 as uuidv7 } from 'uuid';
import { type Job, JobTable } from '../../apps/coordinator/src/admin/jobs/job-table.js';
import { anAudit } from '../contract/support/rows.js';
import { coordinatorServer, describeOn, inMatrix, itAgainInMatrix, runsAllDatabases } from '../support/databases.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { CoordinatorProcess } from './support/coordinator-process.js';
import type { Answer, TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, Ground, groundOn } from './support/databases.js';

interface Poster {
  get(path: string): Promise<Answer>;
  post(path: string, body: unknown): Promise<Answer>;
}

/** Transactions that rest, because they wait for their initiator. */
async function rest(assent: Poster, name: string, count: number, policy = 'standard'): Promise<readonly string[]> {
  const gids = Array.from({ length: count }, () => uuidv7());
  const resting = { name, policy, pattern: 'tcc', driver: 'initiator', branches: [] };
  for (let from = 0; from < count; from += 50) {
    const some = gids.slice(from, from + 50);
    await Promise.all(some.map((gid) => assent.post('/v1/transactions', { gid, ...resting })));
  }
  return gids;
}

/** A job that somebody stopped before it had found anything. */
const unfound: Job = {
  ...{ id: uuidv7(), action: 'pause', request: '{"query":{"name":"unfound"},"parameters":{}}', reason: 'a storm', principal: 'ada' },
  ...{ role: 'operator', state: 'stopped', cause: 'stopped by ada', perSecond: 500, total: 0, position: null, canaryEnd: null },
  ...{ createdAtMs: Date.now(), finishedAtMs: Date.now() },
};

const stateOf = async (assent: Poster, id: string) => String((await assent.get(`/v1/jobs/${id}`)).body.state);
const countsOf = async (assent: Poster, id: string) =>
  (await assent.get(`/v1/jobs/${id}`)).body.counts as unknown as Record<string, number>;

describeOn([inMatrix(coordinatorSqlite), coordinatorServer], 'a job', (dbms) => {
  const ground = groundOn(dbms);
  let assent: TestCoordinator;

  beforeAll(async () => {
    const { store, dataSource } = await openTransactionStore({ url: ground().url, leaseMs: 5_000 });
    await new JobTable(dataSource).create(unfound, anAudit(''));
    await store.close();
    assent = await ground().start();
  });
  afterAll(async () => {
    await assent.stop();
  });

  /** Where each item says that the audit tells of it, and whether it does. */
  const auditedOf = async (id: string) => {
    const { items } = (await assent.get(`/v1/jobs/${id}/items`)).body as unknown as {
      items: { gid: string; state: string; audit: string }[];
    };
    return Promise.all(
      items.map(async ({ gid, state, audit }) => {
        const rows = (await assent.get(`/v1/transactions/${gid}?include=audit`)).body.audit as unknown as { id: string }[];
        return [state, rows.some((row) => row.id === audit)];
      }),
    );
  };

  const create = (body: object) => assent.post('/v1/jobs', { action: 'abort', reason: 'clearing up', perSecond: 500, ...body });

  it('runs its action on all matching transactions, and stores each result', async () => {
    const gids = await rest(assent, 'many', 12);
    const query = { status: 'active', name: 'many' };
    const dry = await create({ query, dryRun: true });
    expect(dry).toMatchObject({ status: 200, body: { outcome: 'dry_run', matching: 12 } });
    expect(dry.body.sample).toHaveLength(5);
    const { status, body } = await create({ query });
    expect(status).toBe(201);
    const id = String(body.id);
    await until('it has finished', async () => (await stateOf(assent, id)) === 'finished');
    expect(await countsOf(assent, id)).toMatchObject({ pending: 0, done: 12, failed: 0 });
    const { body: items } = await assent.get(`/v1/jobs/${id}/items?limit=12`);
    expect(items.next).toBeNull();
    expect((items.items as unknown as { gid: string; state: string }[]).map(({ gid }) => gid).toSorted()).toEqual(gids.toSorted());
    const { body: audited } = await assent.get(`/v1/transactions/${gids[0]}?include=audit`);
    expect(audited.audit).toMatchObject([{ action: 'abort', reason: expect.stringContaining(id) as unknown }]);
  });

  it('runs on chosen transactions only', async () => {
    const [first = '', second = '', third = ''] = await rest(assent, 'chosen', 3);
    const query = { gids: [first, third] };
    expect(await create({ query, dryRun: true })).toMatchObject({ status: 200, body: { matching: 2 } });
    const id = String((await create({ query })).body.id);
    await until('it has finished', async () => (await stateOf(assent, id)) === 'finished');
    expect(await countsOf(assent, id)).toMatchObject({ done: 2, failed: 0 });
    expect((await assent.get(`/v1/transactions/${second}`)).body.status).toBe('active');
    const tooMany = Array.from({ length: 201 }, () => uuidv7());
    expect(await create({ query: { gids: tooMany } })).toMatchObject({ status: 422, body: { code: 'invalid_request' } });
  });

  it('stops if one of the first five fails, and continues after a retry', async () => {
    await rest(assent, 'canaries', 8);
    const query = { name: 'canaries' };
    const { body } = await create({ action: 'edit-payload', parameters: { branch: 'stock', payload: {} }, query });
    const id = String(body.id);
    await until('it is stopped', async () => (await stateOf(assent, id)) === 'stopped');
    expect((await assent.get(`/v1/jobs/${id}`)).body).toMatchObject({
      cause: expect.stringMatching(/^canary_failed: .*: unknown_branch$/),
      counts: { failed: 1, pending: 7 },
    });
    expect((await assent.get(`/v1/jobs/${id}/items?state=failed`)).body.items).toMatchObject([{ code: 'unknown_branch' }]);
    expect((await assent.post(`/v1/jobs/${id}/stop`, { reason: 'x' })).body.code).toBe('job_not_running');
    expect((await assent.post(`/v1/jobs/${id}/retry`, { reason: 'once more' })).body).toMatchObject({
      state: 'canary',
      counts: { pending: 8 },
    });
    await until('it is stopped again', async () => (await stateOf(assent, id)) === 'stopped');
  });

  it('reports transactions that have progressed too far, and is not stopped by them, also after a retry', async () => {
    await rest(assent, 'mixed', 5);
    const ended = await rest(assent, 'mixed', 7);
    await Promise.all(ended.map((gid) => assent.post(`/v1/transactions/${gid}/submit`, { branches: [] })));
    const { body } = await create({ query: { name: 'mixed' } });
    const id = String(body.id);
    await until('it has finished', async () => (await stateOf(assent, id)) === 'finished');
    expect(await auditedOf(id)).toEqual([...Array(7).fill(['failed', true]), ...Array(5).fill(['done', true])]);
    expect((await assent.post(`/v1/jobs/${id}/retry`, { reason: 'once more' })).body.state).toBe('canary');
    await until('it has finished again', async () => (await stateOf(assent, id)) === 'finished');
    expect(await countsOf(assent, id)).toMatchObject({ done: 5, failed: 7, pending: 0 });
  });

  it('that was stopped during the search finds the rest after a retry', async () => {
    await rest(assent, 'unfound', 7);
    expect((await assent.post(`/v1/jobs/${unfound.id}/retry`, { reason: 'go on' })).body.state).toBe('collecting');
    await until('it has finished', async () => (await stateOf(assent, unfound.id)) === 'finished');
    expect((await assent.get(`/v1/jobs/${unfound.id}`)).body).toMatchObject({ total: 7, counts: { done: 7, pending: 0 } });
  });

  it('can be stopped, and does not exceed its rate', async () => {
    await rest(assent, 'slow', 40);
    const { body } = await create({ query: { name: 'slow' }, perSecond: 5 });
    const id = String(body.id);
    await until('it is past its canary', async () => ((await countsOf(assent, id)).done ?? 0) > 6);
    expect((await assent.post(`/v1/jobs/${id}/stop`, { reason: 'too soon' })).body).toMatchObject({
      state: 'stopped',
      cause: 'stopped by local',
    });
    const { done = 0, pending = 0 } = await countsOf(assent, id);
    expect(done).toBeLessThan(30);
    expect(done + pending).toBe(40);
  });

  it('is restarted once for concurrent retries', async () => {
    const id = String((await create({ query: { name: 'of nothing' } })).body.id);
    await until('it has finished', async () => (await stateOf(assent, id)) === 'finished');
    const answers = await Promise.all(Array.from({ length: 8 }, () => assent.post(`/v1/jobs/${id}/retry`, { reason: 'go on' })));
    const retried = answers.filter(({ status }) => status === 200);
    const rows = (await assent.get('/v1/audit?limit=100')).body.items as unknown as { action: string; detail: { job?: string } }[];
    expect(rows.filter(({ action, detail }) => action === 'job-retry' && detail.job === id)).toHaveLength(retried.length);
    expect(new Set(answers.map(({ body }) => body.code))).toEqual(new Set([undefined, 'job_running']));
  });

  it('is rejected if it is invalid', async () => {
    const withoutFilter = expect.stringContaining('"/query" must have one of the fields status, attention') as unknown;
    expect((await create({ query: {} })).body).toMatchObject({ code: 'invalid_request', detail: withoutFilter });
    expect((await create({ query: { status: 'asleep' } })).body.code).toBe('invalid_query');
    expect((await create({ query: { name: 'x' }, action: 'fly' })).body.code).toBe('invalid_request');
    expect((await create({ query: { name: 'x' }, parameters: { colour: 1 } })).body.pointer).toBe('/parameters/colour');
    const lacking = await create({ query: { name: 'x' }, action: 'change-policy' });
    expect(lacking.body).toMatchObject({ code: 'invalid_request', pointer: '/parameters', detail: '"/parameters" is missing "policy".' });
    const unknown = await create({ query: { name: 'x' }, action: 'change-policy', parameters: { policy: 'nobody' } });
    expect(unknown).toMatchObject({ status: 422, body: { code: 'unknown_policy', pointer: '/parameters/policy' } });
    expect((await assent.get(`/v1/jobs/${uuidv7()}`)).body.code).toBe('job_not_found');
  });
});

/** Both sizes exceed a page of 200. The smaller job is slower, so that it still runs when the kill comes. */
const large = runsAllDatabases ? { count: 1_000, perSecond: 1_000, killedAfter: 200 } : { count: 250, perSecond: 50, killedAfter: 20 };

describeOn(coordinatorServer, 'a job of hundreds of transactions whose coordinator is killed while it runs', () => {
  itAgainInMatrix('is continued by the next node, and each transaction is handled once', async () => {
    const ground = await Ground.onServer();
    const port = await freePort();
    const environment = { ...ground.environment, ASSENT_LOG_LEVEL: 'silent', ASSENT_LEASE_MS: '2000' };
    const first = CoordinatorProcess.spawn(ground.folder, port, environment);
    await first.ready();
    // The deadline must not end them while a slow machine works through them.
    expect((await first.post('/v1/policies', { name: 'slow', reason: 'tests', deadlineMs: 3_600_000 })).status).toBe(201);
    const gids = await rest(first, 'hundreds', large.count, 'slow');
    const query = { name: 'hundreds' };
    const { body } = await first.post('/v1/jobs', { action: 'pause', query, reason: 'a storm', perSecond: large.perSecond });
    const id = String(body.id);
    await until('some are done', async () => ((await countsOf(first, id)).done ?? 0) > large.killedAfter);
    first.signal('SIGKILL');
    await first.ended;
    const second = CoordinatorProcess.spawn(ground.folder, port, environment);
    await second.ready();
    expect((await countsOf(second, id)).pending).toBeGreaterThan(0);
    await until('it has finished', async () => (await stateOf(second, id)) === 'finished', { withinMs: 240_000 });
    expect(await countsOf(second, id)).toMatchObject({ pending: 0, done: large.count, repeated: 0, failed: 0 });
    const ends = new Map<string, number>();
    for (const gid of gids) {
      const { body: shown } = await second.get(`/v1/transactions/${gid}?include=audit`);
      const end = `version ${shown.version}, paused ${shown.paused}, audited ${(shown.audit as unknown as unknown[]).length}`;
      ends.set(end, (ends.get(end) ?? 0) + 1);
    }
    expect([...ends]).toEqual([['version 2, paused true, audited 1', large.count]]);
    second.signal('SIGTERM');
    expect(await second.ended).toBe(0);
    await ground.clear();
  });
});
