/** What `forceStop` cannot stop, and how an operator ends it instead. */
import { answer } from '../../libs/transport/test/scripted-server.js';
import { until } from '../support/until.js';
import { SUCCESS, Wire } from './support/wire.js';

let wire: Wire;
beforeAll(async () => {
  wire = await Wire.start();
});
afterAll(() => wire.stop());
beforeEach(() => wire.forget());

const urlOf = (path: string) => `${wire.participant.origin}/${path}`;
const namingResolve = (status: number) => ({ status, body: { message: expect.stringContaining('assent resolve') as unknown } });
const act = (gid: string, action: string, body: object = {}) =>
  wire.coordinator.post(`/v1/transactions/${gid}/actions/${action}`, { reason: 'the URL is wrong', ...body });
const message = (gid: string) => ({ gid, trans_type: 'msg', steps: [{ action: urlOf('mail') }], payloads: ['{}'] });

it('a prepared message is refused without asking its sender', async () => {
  await wire.post('prepare', { ...message('s1'), query_prepared: urlOf('ask') });
  expect(await wire.post('forceStop', { gid: 's1' })).toMatchObject(namingResolve(409));
  expect([await wire.statusOf('s1'), wire.calls]).toEqual(['prepared', []]);
});

it('a submitted message to a wrong URL is refused, and resolve ends it', async () => {
  wire.script({ mail: answer(404) });
  await wire.post('submit', message('s2'));
  await until('it is stuck', () => wire.calls.length > 0);
  expect(await wire.post('forceStop', { gid: 's2' })).toMatchObject(namingResolve(409));
  const { branches } = (await wire.coordinator.get('/v1/transactions/s2')).body as unknown as { branches: { id: string }[] };
  const resolved = await act('s2', 'resolve', { branch: branches[0]?.id, op: 'deliver', outcome: 'failed', force: true });
  expect(resolved.body).toMatchObject({ transaction: { status: 'committed', mixed: true } });
});

it('a saga whose compensation has a wrong URL keeps aborting, and resolve lets the earlier compensations run', async () => {
  wire.script({ pay: answer(404), 'undo-pay': answer(404) });
  await wire.post('submit', wire.saga('s3', 'stock', 'pay'));
  await until('it is stuck', () => wire.calls.some(({ path }) => path === 'pay'));
  expect(await wire.post('forceStop', { gid: 's3' })).toMatchObject(namingResolve(425));
  const { actions } = (await wire.coordinator.get('/v1/transactions/s3/actions')).body as unknown as { actions: object[] };
  expect(actions).toContainEqual(expect.objectContaining({ name: 'resolve', forceTargets: [{ branch: '02', op: 'compensate' }] }));
  expect((await act('s3', 'resolve', { branch: '02', op: 'compensate', outcome: 'succeeded' })).body.detail).toContain('"force"');
  expect((await act('s3', 'resolve', { branch: '02', op: 'compensate', outcome: 'succeeded', force: true })).status).toBe(200);
  await until('it has ended', async () => (await wire.statusOf('s3')) === 'failed');
  expect(wire.calls.map(({ path }) => path)).toContain('undo-stock');
});

it('the abort of a workflow by an operator does not run it again', async () => {
  await wire.post('prepareWorkflow', { gid: 's4', trans_type: 'workflow', query_prepared: urlOf('resume') });
  const step = { gid: 's4', trans_type: 'workflow', branch_id: '01', op: 'action', status: 'succeed', data: '' };
  expect(await wire.post('registerBranch', step)).toEqual(SUCCESS);
  expect((await act('s4', 'abort', { dryRun: true })).body.consequence).toContain('stay in effect');
  expect((await act('s4', 'abort')).body).toMatchObject({ transaction: { status: 'aborted' } });
  expect(wire.calls.map(({ path }) => path)).not.toContain('resume');
});

it('the abort route of the REST API does not run a workflow again either', async () => {
  await wire.post('prepareWorkflow', { gid: 's5', trans_type: 'workflow', query_prepared: urlOf('resume') });
  expect((await wire.coordinator.post('/v1/transactions/s5/abort', {})).body).toMatchObject({ status: 'aborted' });
  expect(wire.calls.map(({ path }) => path)).not.toContain('resume');
});
