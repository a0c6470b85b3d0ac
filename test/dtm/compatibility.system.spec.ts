/** Details in which clients and services rely on what dtm does: order, late options, retries, and the form of errors. */
import { answer, type Script } from '../../libs/transport/test/scripted-server.js';
import { until } from '../support/until.js';
import { SUCCESS, Wire } from './support/wire.js';

let wire: Wire;
beforeAll(async () => {
  wire = await Wire.start();
});
afterAll(() => wire.stop());
beforeEach(() => wire.forget());

const waited = { wait_result: true };
const at = (path: string) => `${wire.participant.origin}/${path}`;
const shown = async (gid: string) => (await wire.coordinator.get(`/v1/transactions/${gid}`)).body as unknown as Record<string, unknown>;
const untilShown = (gid: string, text: string) =>
  until(`${gid} shows ${text}`, async () => JSON.stringify(await shown(gid)).includes(text));
const message = (gid: string, ...paths: readonly string[]) => ({
  ...{ gid, trans_type: 'msg', query_prepared: at('ask'), steps: paths.map((path) => ({ action: at(path) })) },
});
const workflow = (gid: string) => ({ gid, trans_type: 'workflow', query_prepared: at('resume'), custom_data: '{"name":"w","data":""}' });
const step = (gid: string, id: string, data = '') => ({
  gid,
  trans_type: 'workflow',
  branch_id: id,
  op: 'action',
  status: 'succeed',
  data,
});

async function prepareBranches(gid: string, type: string, options: object = {}): Promise<object> {
  const transaction = { gid, trans_type: type };
  await wire.post('prepare', { ...transaction, ...options });
  const urls = { confirm: at('end'), cancel: at('end'), url: at('end') };
  for (const id of ['01', '02', '03']) await wire.post('registerBranch', { ...transaction, branch_id: id, ...urls });
  return transaction;
}

it.each([
  ['member', '{"dtmResult":"FAILURE"}'],
  ['text', '{"message":"FAILURE: no funds"}'],
])('FAILURE in any %s of a response aborts the saga, as in dtm', async (gid, body) => {
  wire.script({ pay: answer(200, body) });
  await wire.post('submit', wire.saga(gid, 'pay'));
  await wire.untilStatus(gid, 'failed');
});

it('a saga has the policy that its options describe, and no deadline', async () => {
  await wire.post('submit', { ...wire.saga('plain', 'pay'), ...waited });
  expect(await shown('plain')).toMatchObject({ policy: { name: 'dtm.0.10.3.0' }, deadlineAt: null });
});

it('a response that cannot be decoded is a problem even after ONGOING', async () => {
  const encoded = answer(200, 'x', { 'content-encoding': 'zstd' });
  wire.script({ pay: (response, call) => (wire.calls.length === 1 ? answer(425) : encoded)(response, call) });
  await wire.post('submit', { ...wire.saga('polled', 'pay'), retry_interval: 1 });
  await untilShown('polled', 'ambiguous_answer');
  wire.script({});
  await wire.untilStatus('polled', 'succeed');
});

it.each([
  ['tcc', 'submit', ['03', '02', '01']],
  ['tcc', 'abort', ['03', '02', '01']],
  ['xa', 'submit', ['01', '02', '03']],
  ['xa', 'abort', ['01', '02', '03']],
])('the branches of a %s are ended one by one after %s, which can wait for them', async (type, command, order) => {
  const gid = `${type}-${command}`;
  const events: string[] = [];
  const end: Script = (response) => {
    const branch = wire.calls.at(-1)?.branch ?? '';
    events.push(branch);
    // A round trip, during which a parallel call would arrive.
    void wire.statusOf(gid).then(() => {
      events.push(branch);
      response.end();
    });
  };
  wire.script({ end });
  expect(await wire.post(command, { ...(await prepareBranches(gid, type)), ...waited })).toEqual(SUCCESS);
  expect(events).toEqual(order.flatMap((id) => [id, id]));
});

describe('options that come after the prepare', () => {
  it.each(['submit', 'abort'])('apply to the calls that follow the %s', async (command) => {
    const gid = `late-${command}`;
    const tcc = await prepareBranches(gid, 'tcc', { branch_headers: { 'x-early': '1', 'x-both': 'old' } });
    await wire.post(command, { ...tcc, ...waited, request_timeout: 20, branch_headers: { 'X-Both': 'new', 'x-late': '2' } });
    expect(wire.participant.calls[2]?.headers).toMatchObject({ 'x-early': '1', 'x-both': 'new', 'x-late': '2' });
    expect(JSON.stringify((await shown(gid)).policy)).toContain('dtm.35.10.20.0');
  });

  it('can make the deliveries of a message concurrent', async () => {
    const held: (() => void)[] = [];
    const together: Script = (response) => {
      held.push(() => void response.end());
      if (held.length === 2) for (const end of held) end();
    };
    wire.script({ a: together, b: together });
    await wire.post('prepare', message('concurrent', 'a', 'b'));
    expect(await wire.post('submit', { ...message('concurrent', 'a', 'b'), concurrent: true, ...waited })).toEqual(SUCCESS);
  });
});

it('the value of a header is sent in UTF-8', async () => {
  expect(await wire.post('submit', { ...wire.saga('city', 'pay'), ...waited, branch_headers: { 'x-city': '北京' } })).toEqual(SUCCESS);
  expect(wire.participant.calls[0]?.headers).toMatchObject({ 'x-city': Buffer.from('北京').toString('latin1') });
});

describe('a workflow', () => {
  it('gets a later deadline with each step', async () => {
    await wire.post('prepareWorkflow', workflow('busy'));
    const first = String((await shown('busy')).deadlineAt);
    let steps = 0;
    await until('the deadline has moved', async () => {
      steps += 1;
      await wire.post('registerBranch', step('busy', String(steps)));
      return String((await shown('busy')).deadlineAt) > first;
    });
  });

  it('that was resumed is not resumed again while it registers steps', async () => {
    wire.script({ resume: answer(504) });
    await wire.post('prepareWorkflow', { ...workflow('resumed'), retry_interval: 3_600, timeout_to_fail: 7_200 });
    await wire.post('resetNextCronTime', { gid: 'resumed' });
    await untilShown('resumed', 'nextAt');
    await wire.post('registerBranch', step('resumed', '01'));
    const { checkBack, deadlineAt } = await shown('resumed');
    expect(checkBack).toMatchObject({ call: { nextAt: deadlineAt } });
  });

  it('keeps a result that is within the limit before it is escaped', async () => {
    await wire.post('prepareWorkflow', workflow('large'));
    const data = '"'.repeat(65_536);
    expect(await wire.post('registerBranch', step('large', '01', data))).toEqual(SUCCESS);
    expect((await wire.post('registerBranch', step('large', '02', `${data}x`))).body.message).toContain('65537 bytes');
    const end = { status: 'succeed', result: Buffer.from(data).toString('base64') };
    expect(await wire.post('submit', { gid: 'large', trans_type: 'workflow', req_extra: end })).toEqual(SUCCESS);
  });

  it('is refused in a form that clients can read, unless its gid exists', async () => {
    const { status, body } = await wire.post('prepareWorkflow', { ...workflow('homeless'), query_prepared: '' });
    expect([status, body.transaction?.status]).toEqual([409, 'failed']);
    expect(body.transaction?.rollback_reason).toContain('A workflow needs a callback URL');
    await wire.post('submit', { ...wire.saga('taken', 'pay'), ...waited });
    expect((await wire.post('prepareWorkflow', workflow('taken'))).body.transaction).toBeUndefined();
  });
});

it.each([500, 425])('the sender of a message that answered %d is asked again on request, but never early', async (status) => {
  const gid = `asked-${status}`;
  wire.script({ ask: answer(status) });
  await wire.post('prepare', { ...message(gid, 'mail'), retry_interval: 3_600, timeout_to_fail: 3_600 });
  await wire.post('resetNextCronTime', { gid });
  expect((await shown(gid)).checkBack).toMatchObject({ call: null });
  await wire.post('abort', { gid });
  await untilShown(gid, 'nextAt');
  wire.script({});
  expect(await wire.post('resetNextCronTime', { gid })).toEqual(SUCCESS);
  await wire.untilStatus(gid, 'succeed');
});

it('retry_limit counts ONGOING', async () => {
  wire.script({ pay: answer(425) });
  await wire.post('submit', { ...wire.saga('counted', 'pay'), retry_limit: 2, retry_interval: 3_600 });
  await wire.untilStatus('counted', 'failed');
  expect(wire.calls.map(({ path }) => path)).toEqual(['pay', 'pay', 'pay', 'undo-pay']);
});

it('retry_limit leaves the interval of compensations alone', async () => {
  wire.script({ pay: answer(409), 'undo-pay': answer(500, 'Lock wait timeout') });
  await wire.post('submit', { ...wire.saga('limited', 'pay'), retry_limit: 2, retry_interval: 3_600 });
  await untilShown('limited', 'http_500');
  const { createdAt, branches } = (await shown('limited')) as { createdAt: string; branches: { end: { nextAt: string } }[] };
  expect(Date.parse(branches[0]?.end.nextAt ?? '') - Date.parse(createdAt)).toBeGreaterThan(2_800_000);
  await untilShown('limited', 'Lock wait timeout');
});

it('a delay beyond all dates delays the message', async () => {
  await wire.post('submit', { ...message('never', 'mail'), custom_data: '{"delay":1e400}' });
  expect((await shown('never')).decision).toMatchObject({ notBefore: expect.stringMatching(/^3\d{3}-/) as string });
});

it.each([
  ['no steps', () => [], 'Add at least one step'],
  ['a password', () => [{ action: at('pay').replace('//', '//me:pw@') }], 'Authorization in branch_headers'],
  ['a registry', () => [{ action: 'nacos://bank/pay' }], 'service discovery'],
])('a saga with %s is refused with advice for its client', async (_what, steps, advice) => {
  expect((await wire.post('submit', { gid: 'advised', trans_type: 'saga', steps: steps() })).body.message).toContain(advice);
});

it('a request may begin with a byte order mark', async () => {
  expect(await wire.post('submit', `\uFEFF${JSON.stringify({ ...wire.saga('marked', 'pay'), ...waited })}`)).toEqual(SUCCESS);
});

it('branches are shown with the gid of their client', async () => {
  await wire.post('submit', { ...wire.saga('order/7', 'pay'), ...waited });
  expect((await wire.get('query?gid=order/7')).body.branches).toMatchObject([{ gid: 'order/7' }, { gid: 'order/7' }]);
});

it.each(['', 'cat=topics', 'key=news'])('queryKV?%s lists the topics', async (query) => {
  await wire.get(`subscribe?topic=news&url=${at('mail')}`);
  expect((await wire.get(`queryKV?${query}`)).body.kv).toMatchObject([{ k: 'news' }]);
});

it('an unknown type is reported before a missing gid', async () => {
  const { body } = await wire.post('../json-rpc', { jsonrpc: '2.0', id: '1', method: 'registerBranch', params: { trans_type: 'x' } });
  expect(body.error).toMatchObject({ code: -32_603 });
});

it('the limits that an operator has set hold', async () => {
  const own = await Wire.start({ ASSENT_MAX_BRANCHES: '1', ASSENT_MAX_WAIT_MS: '1000' });
  try {
    const register = async (id: string) => (await own.post('registerBranch', { gid: 't', trans_type: 'tcc', branch_id: id })).status;
    await own.post('prepare', { gid: 't', trans_type: 'tcc' });
    expect([await register('01'), await register('01'), await register('02')]).toEqual([200, 200, 409]);
    own.script({ pay: answer(425) });
    expect((await own.post('submit', { ...own.saga('s', 'pay'), request_timeout: 3_600, ...waited })).status).toBe(425);
  } finally {
    await own.stop();
  }
});

it('ping follows the readiness of the node', async () => {
  const own = await Wire.start();
  try {
    expect((await own.get('../ping')).status).toBe(200);
    await own.coordinator.coordinator.leave(0);
    expect((await own.get('../ping')).status).toBe(503);
  } finally {
    await own.stop();
  }
});
