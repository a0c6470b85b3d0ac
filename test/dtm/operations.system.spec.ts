/** Lists, retries and ends by force over the protocol of dtm, and its form as JSON-RPC. */
import { answer } from '../../libs/transport/test/scripted-server.js';
import { until } from '../support/until.js';
import { SUCCESS, Wire } from './support/wire.js';

let wire: Wire;
beforeAll(async () => {
  wire = await Wire.start();
});
afterAll(() => wire.stop());
beforeEach(() => wire.forget());

const refusal = (message: string) => ({ status: 409, body: { dtm_result: 'FAILURE', message } });

it('a transaction can be stopped by force, and its steps are undone', async () => {
  wire.script({ pay: answer(500) });
  await wire.post('submit', wire.saga('f1', 'stock', 'pay'));
  await until('it is stuck', () => wire.calls.some(({ path }) => path === 'pay'));
  expect(await wire.post('forceStop', { gid: 'f1' })).toEqual(SUCCESS);
  expect(wire.calls.at(-1)?.path).toBe('undo-stock');
  expect(await wire.post('forceStop', { gid: 'f1' })).toEqual(
    refusal('global transaction force stop error. status: failed. error: FAILURE'),
  );
  await wire.post('submit', { ...wire.saga('f2', 'stock'), wait_result: true });
  expect(await wire.post('forceStop', { gid: 'f2' })).toEqual(
    refusal('global transaction force stop error. status: succeed. error: FAILURE'),
  );
});

it('what waits for a retry is called on request, one transaction or all', async () => {
  wire.script({ pay: answer(500) });
  const isWaiting = async (gid: string) => {
    const { branches } = (await wire.coordinator.get(`/v1/transactions/${gid}`)).body as unknown as { branches: { forward: object }[] };
    return 'nextAt' in (branches[0]?.forward ?? {});
  };
  await wire.post('submit', { ...wire.saga('n1', 'pay'), retry_interval: 3_600 });
  await wire.post('submit', { ...wire.saga('n2', 'pay'), retry_interval: 3_600 });
  for (const gid of ['n1', 'n2']) await until(`${gid} waits`, () => isWaiting(gid));
  wire.script({});
  expect(await wire.post('resetNextCronTime', { gid: 'n1' })).toEqual(SUCCESS);
  await wire.untilStatus('n1', 'succeed');
  expect(await wire.statusOf('n2')).toBe('submitted');
  expect(await wire.post('resetNextCronTime', { gid: 'n1' })).toEqual(SUCCESS);
  expect((await wire.post('resetNextCronTime', { gid: 'nowhere' })).status).toBe(500);
  expect(await wire.get('resetCronTime')).toEqual({ status: 200, body: { succeed_count: 1, has_remaining: false } });
  await wire.untilStatus('n2', 'succeed');
});

it('lists are in pages, newest first, and can be filtered', async () => {
  wire.script({ no: answer(409) });
  for (const gid of ['l1', 'l2', 'l3']) await wire.post('submit', { ...wire.saga(gid, 'pay'), wait_result: true });
  await wire.post('submit', { ...wire.saga('l4', 'no'), wait_result: true });
  const page = async (query: string) => {
    const { body } = await wire.get(`all?${query}`);
    return { gids: (body.transactions as { gid: string }[]).map(({ gid }) => gid), next: body.next_position };
  };
  const first = await page('limit=2&transType=saga');
  expect(first.gids).toEqual(['l4', 'l3']);
  expect((await page(`limit=2&transType=saga&position=${String(first.next)}`)).gids).toEqual(['l2', 'l1']);
  expect((await page('status=failed')).gids).toContain('l4');
  expect((await page('status=failed')).gids).not.toContain('l1');
  expect(await page('gid=l1')).toEqual({ gids: ['l1'], next: '' });
  expect(await page('gid=nowhere')).toEqual({ gids: [], next: '' });
  expect((await page(`createTimeStart=${Date.now() + 3_600_000}`)).gids).toEqual([]);
});

it('the metrics are those of the coordinator', async () => {
  const metrics = await fetch(`${wire.url}/../metrics`);
  expect([metrics.status, await metrics.text()]).toEqual([200, expect.stringContaining('assent_')]);
});

describe('JSON-RPC', () => {
  const rpc = async (body: unknown) => {
    const { status, body: answered } = await wire.post('../json-rpc', body);
    expect(status).toBe(200);
    return answered;
  };
  const call = (method: string, params: object = {}) => rpc({ jsonrpc: '2.0', id: 'no-use', method, params });

  it('has the commands as methods', async () => {
    expect(await call('newGid')).toMatchObject({ id: 'no-use', result: { gid: expect.any(String) as string } });
    const done = { jsonrpc: '2.0', id: 'no-use', result: { dtm_result: 'SUCCESS' } };
    expect(await call('submit', { ...wire.saga('j1', 'pay'), wait_result: true })).toEqual(done);
    wire.script({ pay: answer(409) });
    const refused = await call('submit', { ...wire.saga('j2', 'pay'), wait_result: true });
    expect(refused).toMatchObject({ error: { code: -32_901, message: expect.stringMatching(/FAILURE$/) as string } });
  });

  it.each([
    ['no JSON', 'hello', -32_700],
    ['another version', { jsonrpc: '1.0', id: '1', method: 'newGid' }, -32_600],
    ['an unknown method', { jsonrpc: '2.0', id: '1', method: 'toString' }, -32_601],
    ['an invalid request', { jsonrpc: '2.0', id: '1', method: 'registerBranch', params: { gid: 'x' } }, -32_603],
  ])('answers %s with the error of the specification', async (_what, body, code) => {
    expect(await rpc(body)).toMatchObject({ error: { code } });
  });
});
