/** Four eyes for the repair of findings, through a whole coordinator with a real participant. */
import { v7 as uuidv7 } from 'uuid';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { KEY, type RunningService, runService } from '../../libs/participant/test/support/running-service.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import { send, type TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';

const roles = { root: 'admin', ada: 'operator', ben: 'operator', order: 'service', eve: 'viewer' } as const;
type Name = keyof typeof roles;
const names = Object.keys(roles) as Name[];
const keys = Object.fromEntries(names.map((name) => [name, makeApiKey()])) as Record<Name, string>;

describeOn([coordinatorSqlite, inMatrix(coordinatorServer)], 'the repair of findings', (dbms) => {
  const ground = groundOn(dbms);
  let theatre: RunningService;
  let assent: TestCoordinator;

  beforeAll(async () => {
    theatre = await runService(await openSqlite()(), { keys: [KEY] });
    assent = await ground().start({
      ASSENT_AUTH: 'on',
      ASSENT_API_KEYS: names.map((name) => `${name}:${roles[name]}=${keys[name]}`).join(','),
      ASSENT_PARTICIPANTS: `theatre=${await theatre.app.getUrl()}`,
      ASSENT_PARTICIPANT_KEYS: `theatre=${KEY}`,
    });
  });
  afterAll(async () => {
    await assent.stop();
    await theatre.close();
  });

  const post = (path: string, body: object, who: Name) => assent.post(path, body, { 'x-api-key': keys[who] });
  const get = (path: string, who: Name) => send(assent.url, 'GET', path, undefined, { 'x-api-key': keys[who] });

  it('is approved by another person, who sees what it repeats', async () => {
    const gid = uuidv7();
    const branches = [{ id: 'ticket', contract: 'theatre.print', payload: { seat: 'Loge 7' } }];
    expect((await post('/v1/transactions', { gid, pattern: 'saga', branches, wait: 'final', timeoutMs: 60_000 }, 'order')).status).toBe(
      200,
    );
    await theatre.dataSource.query('DELETE FROM branch_barrier WHERE gid = ?', [gid]);
    const begun = await post('/v1/reconciliations', { to: new Date(Date.now() + 60_000).toISOString() }, 'ada');
    const run = `/v1/reconciliations/${String(begun.body.id)}`;
    await until('it has finished', async () => (await get(run, 'eve')).body.state === 'finished');
    expect((await get(run, 'eve')).body).toMatchObject({ findings: { missing: 1 }, participants: [{ compared: 1, listed: 0 }] });

    await post('/v1/approval-rules', { action: 'repair', role: 'operator' }, 'root');
    const asked = await post(`${run}/repair`, { class: 'missing', reason: 'it was restored' }, 'ada');
    expect([asked.status, asked.body.outcome]).toEqual([202, 'approval_requested']);
    const approval = `/v1/approvals/${String(asked.body.approval)}`;
    const now = { preview: { findings: 1, first: [{ gid, operations: ['action'] }], payloads: { [`${gid}/ticket`]: { seat: 'Loge 7' } } } };
    expect((await get(approval, 'ben')).body).toMatchObject({ now });
    for (const path of [approval, '/v1/approvals']) expect(JSON.stringify((await get(path, 'eve')).body)).not.toContain('Loge 7');

    expect((await post(`${approval}/approve`, { comment: 'mine' }, 'ada')).body.code).toBe('own_request');
    expect((await post(`${approval}/approve`, { comment: 'yes' }, 'ben')).body).toMatchObject({ outcome: { outcome: 'done' } });
    const repaired = { state: 'finished', repaired: 1, principal: 'ada', approvedBy: 'ben' };
    await until('it is repaired', async () => JSON.stringify((await get(run, 'eve')).body.repairs).includes('"finished"'));
    expect((await get(run, 'eve')).body.repairs).toEqual([expect.objectContaining(repaired)]);
    expect(await theatre.effects(gid)).toEqual(['action', 'action']);
  });

  it('has the same rule and roles if a recovery does it, whose dry run needs no approval', async () => {
    const gid = uuidv7();
    const branches = [{ id: 'ticket', contract: 'theatre.print' }];
    await post('/v1/transactions', { gid, pattern: 'saga', branches, wait: 'final', timeoutMs: 60_000 }, 'order');
    await theatre.dataSource.query('DELETE FROM branch_barrier WHERE gid = ?', [gid]);
    await post('/v1/approval-rules', { action: 'repair', role: 'operator' }, 'root');
    expect((await post('/v1/recovery', { dryRun: true }, 'eve')).status).toBe(403);
    expect((await post('/v1/recovery', { dryRun: true }, 'ada')).status).toBe(201);

    const asked = await post('/v1/recovery', { reason: 'a failover' }, 'ada');
    expect([asked.status, asked.body.outcome]).toEqual([202, 'approval_requested']);
    const approval = `/v1/approvals/${String(asked.body.approval)}`;
    expect((await get(approval, 'ben')).body).toMatchObject({ now: { preview: { consequence: expect.stringContaining('Repeats') } } });
    const { id } = (await post(`${approval}/approve`, { comment: 'yes' }, 'ben')).body.outcome as unknown as { id: string };
    await until('it has finished', async () => (await get(`/v1/recovery/${id}`, 'eve')).body.state === 'finished');
    const audited = { action: 'recover', principal: 'ada', reason: 'a failover', detail: { approvedBy: 'ben', operations: ['action'] } };
    expect((await get(`/v1/audit?gid=${gid}`, 'root')).body.items).toMatchObject([audited]);
  });
});
