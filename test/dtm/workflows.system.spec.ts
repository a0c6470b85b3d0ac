/** Workflows of dtm's clients, request by request. */
import { answer } from '../../libs/transport/test/scripted-server.js';
import { until } from '../support/until.js';
import { SUCCESS, Wire } from './support/wire.js';

let wire: Wire;
beforeAll(async () => {
  wire = await Wire.start();
});
afterAll(() => wire.stop());
beforeEach(() => wire.forget());

const base64 = (text: string) => Buffer.from(text).toString('base64');
const workflow = (gid: string, more: object = {}) => ({
  ...{ gid, trans_type: 'workflow', protocol: 'http', query_prepared: `${wire.participant.origin}/resume?shop=1` },
  ...{ custom_data: JSON.stringify({ name: 'checkout', data: base64('{"order":7}') }), ...more },
});
const step = (gid: string, branch_id: string, data: string) => ({
  ...{ gid, trans_type: 'workflow', branch_id, op: 'action', status: 'succeed', data },
});
const end = (gid: string, status: string, more: object = {}) => ({ gid, trans_type: 'workflow', req_extra: { status, ...more } });
const prepared = (gid: string, status: string, more: object = {}) => ({
  status: 200,
  body: { transaction: { gid, status, rollback_reason: '', result: '', ...more }, progresses: [] },
});

it('a workflow that begins again gets the progress that it has registered', async () => {
  expect(await wire.post('prepareWorkflow', workflow('w1'))).toEqual(prepared('w1', 'prepared'));
  for (const data of ['{"seat":"4a"}', '{"seat":"4a"}']) expect(await wire.post('registerBranch', step('w1', '01', data))).toEqual(SUCCESS);
  const progress = { branch_id: '01', op: 'action', status: 'succeed', bin_data: base64('{"seat":"4a"}') };
  expect((await wire.post('prepareWorkflow', workflow('w1'))).body.progresses).toEqual([progress]);
  expect(await wire.post('submit', end('w1', 'succeed', { result: base64('done') }))).toEqual(SUCCESS);
  expect((await wire.post('prepareWorkflow', workflow('w1'))).body).toEqual({
    ...{ transaction: { gid: 'w1', status: 'succeed', rollback_reason: '', result: base64('done') }, progresses: [progress] },
  });
  expect((await wire.get('query?gid=w1')).body).toMatchObject({ transaction: { trans_type: 'workflow' }, branches: [progress] });
  expect(wire.calls).toEqual([]);
  expect((await wire.post('registerBranch', step('w1', '02', '{}'))).status).toBe(409);
});

it('a workflow that fails is rolled back at once, without being asked', async () => {
  await wire.post('prepareWorkflow', workflow('w2'));
  expect(await wire.post('submit', end('w2', 'failed', { rollback_reason: 'sold out FAILURE' }))).toEqual(SUCCESS);
  expect(await wire.post('prepareWorkflow', workflow('w2'))).toEqual(prepared('w2', 'failed', { rollback_reason: 'sold out FAILURE' }));
  expect((await wire.post('submit', end('w2', 'succeed'))).body.message).toBe("current status 'failed', cannot sumbmit. FAILURE");
  expect((await wire.post('submit', end('w2', 'ended'))).status).toBe(500);
  await wire.post('prepareWorkflow', workflow('w3'));
  expect(await wire.post('abort', { gid: 'w3', trans_type: 'workflow' })).toEqual(SUCCESS);
  expect(await wire.statusOf('w3')).toBe('failed');
  expect(wire.calls).toEqual([]);
});

it('a workflow that has fallen silent is begun again with its input, and decides by itself', async () => {
  wire.script({ resume: answer(500) });
  await wire.post('prepareWorkflow', workflow('w4', { timeout_to_fail: 1, retry_interval: 1 }));
  await until('it is begun again', () => wire.calls.length > 0);
  expect(wire.calls[0]).toEqual({ path: 'resume', gid: 'w4', branch: '00', op: 'checkout', body: '{"order":7}' });
  // Its answer alone decides nothing.
  wire.script({ resume: answer(200) });
  const before = wire.calls.length;
  await until('it is begun once more', () => wire.calls.length > before + 1);
  expect(await wire.statusOf('w4')).toBe('prepared');
  await wire.post('submit', end('w4', 'succeed'));
  expect(await wire.statusOf('w4')).toBe('succeed');
});

it('a workflow is begun again on request', async () => {
  await wire.post('prepareWorkflow', workflow('w5'));
  expect(await wire.post('resetNextCronTime', { gid: 'w5' })).toEqual(SUCCESS);
  await until('it is begun again', () => wire.calls.length > 0);
  expect(await wire.post('forceStop', { gid: 'w5' })).toEqual(SUCCESS);
});
