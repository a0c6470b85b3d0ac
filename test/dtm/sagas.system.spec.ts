/** Sagas over the protocol of dtm, request by request. */
import { answer } from '../../libs/transport/test/scripted-server.js';
import { SUCCESS, Wire } from './support/wire.js';

let wire: Wire;
beforeAll(async () => {
  wire = await Wire.start();
});
afterAll(() => wire.stop());
beforeEach(() => wire.forget());

const done = (...calls: readonly string[]) => expect(wire.calls.map(({ path }) => path)).toEqual(calls);

describe('a saga of a client of dtm', () => {
  it('runs its steps in order, whatever the content type and with null for what is not set', async () => {
    const unset = { custom_data: null, query_prepared: null, protocol: null, branch_headers: null, timeout_to_fail: 0, retry_limit: null };
    const saga = { ...wire.saga('s1', 'stock', 'pay'), ...unset, wait_result: true, unheard_of: [{}] };
    expect(await wire.post('submit', saga, { 'content-type': 'text/plain' })).toEqual(SUCCESS);
    done('stock', 'pay');
    expect(wire.calls[1]).toEqual({ path: 'pay', gid: 's1', branch: '02', op: 'action', body: '{"path":"pay"}' });
  });

  it('tells the waiting client why it was rolled back', async () => {
    wire.script({ pay: answer(409, '{"error":"no money"}') });
    const { status, body } = await wire.post('submit', { ...wire.saga('s2', 'stock', 'pay'), wait_result: true });
    expect([status, body.dtm_result, body.message]).toEqual([
      409,
      'FAILURE',
      expect.stringMatching(/return failed: .*no money.* FAILURE$/),
    ]);
    done('stock', 'pay', 'undo-pay', 'undo-stock');
    expect(await wire.post('submit', wire.saga('s2', 'stock', 'pay'))).toMatchObject({
      ...{ status: 409, body: { message: "current status 'failed', cannot sumbmit. FAILURE" } },
    });
  });

  it('runs steps side by side, except for the order that is given', async () => {
    const waiting: (() => void)[] = [];
    const hold = (response: { end(): void }) => {
      waiting.push(() => response.end());
      if (waiting.length === 2) for (const go of waiting) go();
    };
    wire.script({ a: hold, b: hold });
    const custom = JSON.stringify({ concurrent: true, orders: { 2: [0, 1] } });
    expect(await wire.post('submit', { ...wire.saga('s3', 'a', 'b', 'c'), custom_data: custom, wait_result: true })).toEqual(SUCCESS);
    expect(wire.calls.at(-1)?.path).toBe('c');
  });

  it('is rolled back after its limit of retries, or its deadline', async () => {
    wire.script({ pay: answer(500) });
    const limited = await wire.post('submit', { ...wire.saga('s4', 'pay'), retry_limit: 2, wait_result: true });
    expect(limited.body.message).toBe('RetryCount is greater than RetryLimit, RetryLimit: 2 FAILURE');
    done('pay', 'pay', 'pay', 'undo-pay');
    await wire.post('submit', { ...wire.saga('s5', 'pay'), timeout_to_fail: 1 });
    await wire.untilStatus('s5', 'failed');
    expect((await wire.get('query?gid=s5')).body.transaction?.rollback_reason).toBe('Timeout after 1 seconds');
  });

  it('is called at once when it is submitted again while it waits for a retry', async () => {
    wire.script({ pay: answer(500) });
    await wire.post('submit', wire.saga('s6', 'pay'));
    await wire.untilStatus('s6', 'submitted');
    while (wire.calls.length === 0) await new Promise(setImmediate);
    wire.script({});
    // The first attempt may still be in flight at the coordinator.
    while ((await wire.statusOf('s6')) !== 'succeed') expect(await wire.post('submit', wire.saga('s6', 'pay'))).toEqual(SUCCESS);
    done('pay', 'pay');
  });

  it('skips empty URLs, and takes payloads that are empty, no JSON, or in the steps', async () => {
    const [first, second] = wire.saga('s7', 'a', 'b').steps;
    const steps = [{ ...first, compensate: '' }, { action: '' }, { ...second, data: 'old' }];
    expect(await wire.post('submit', { gid: 's7', trans_type: 'saga', steps, payloads: ['no JSON', ''], wait_result: true })).toEqual(
      SUCCESS,
    );
    expect(wire.calls.map(({ path, body }) => [path, body])).toEqual([
      ['a', 'no JSON'],
      ['b', 'old'],
    ]);
    const { coordinator } = wire;
    const payload = { branch: '01', reason: 'to see it' };
    expect((await coordinator.post('/v1/transactions/s7/payloads', payload)).body).toMatchObject({ payload: 'no JSON' });
    expect((await coordinator.post('/v1/transactions/s7/actions/retry', { dryRun: true })).status).toBeLessThan(500);
    for (const path of ['', '/timeline', '/actions']) expect((await coordinator.get(`/v1/transactions/s7${path}`)).status).toBe(200);
  });

  it('is an ordinary transaction, which is found by the gid of its client', async () => {
    const gid = 'order/7 ü';
    await wire.post('submit', { ...wire.saga(gid, 'pay'), wait_result: true });
    expect(wire.calls[0]?.gid).toBe(gid);
    const { items } = (await wire.coordinator.get(`/v1/transactions?key=${encodeURIComponent(gid)}`)).body as unknown as {
      items: object[];
    };
    expect(items).toMatchObject([{ name: 'saga', key: gid, status: 'committed', pattern: 'saga' }]);
    const { transaction, branches } = (await wire.get(`query?gid=${encodeURIComponent(gid)}`)).body;
    expect(transaction).toMatchObject({
      id: 1,
      gid,
      trans_type: 'saga',
      status: 'succeed',
      protocol: 'http',
      options: '{"wait_result":true}',
    });
    expect(Object.values(transaction ?? {})).not.toContain(null);
    const bin_data = Buffer.from('{"path":"pay"}').toString('base64');
    expect(branches).toMatchObject([
      { id: 1, branch_id: '01', op: 'compensate', status: 'prepared' },
      { id: 2, branch_id: '01', op: 'action', status: 'succeed', url: `${wire.participant.origin}/pay`, bin_data },
    ]);
  });

  it.each([
    ['another host', { steps: [{ action: 'http://nowhere.invalid/pay' }] }, 'http://nowhere.invalid is not in ASSENT_DTM_ORIGINS. FAILURE'],
    ['gRPC', { steps: [{ action: 'bank:36790/Bank/Pay' }] }, 'gRPC branches are not called. FAILURE'],
    ['a gid that ends a string in SQL', { gid: "x' OR '1'='1" }, /^A gid has at most 128 characters.* FAILURE$/],
    ['no gid', { gid: null }, 'no gid specified FAILURE'],
    ['an unknown type', { trans_type: 'saga2' }, 'unknown trans type: saga2 FAILURE'],
    ['a header that would be two', { branch_headers: { a: 'b\r\nc: d' } }, 'branch_headers has an invalid header: "a". FAILURE'],
    ['no steps', { steps: [] }, /^The transaction has no branches/],
    ['an order in a circle', { custom_data: '{"concurrent":true,"orders":{"0":[0]}}' }, /FAILURE$/],
  ])('is refused for good with %s', async (_what, wrong, message) => {
    const { status, body } = await wire.post('submit', { ...wire.saga('wrong', 'pay'), ...wrong });
    expect([status, body]).toEqual([409, { dtm_result: 'FAILURE', message: expect.stringMatching(message) as string }]);
    expect(wire.calls).toEqual([]);
  });
});

describe('the port for clients of dtm', () => {
  it('answers what clients ask first', async () => {
    expect((await wire.get('newGid')).body).toEqual({ dtm_result: 'SUCCESS', gid: expect.stringMatching(/^[0-9a-f-]{36}$/) as string });
    expect((await wire.get('version')).body).toEqual({ version: 'v1.19.0' });
    expect(await wire.get('../ping')).toEqual({ status: 200, body: { msg: 'pong' } });
    expect(await wire.get('query?gid=unheard-of')).toEqual({ status: 200, body: { transaction: null, branches: [] } });
    expect(await wire.get('query')).toEqual({ status: 500, body: { message: 'no gid specified' } });
    expect((await wire.get('nothing')).status).toBe(404);
    expect(await wire.post('submit', '{')).toEqual({ status: 500, body: { message: 'The body is not JSON.' } });
    expect((await wire.post('submit', '// order\n{}')).body.message).toContain('in place of a value; JSON does not allow comments');
  });

  it('is closed to pages of browsers', async () => {
    const pages: readonly Readonly<Record<string, string>>[] = [{ origin: 'http://shop.example' }, { 'sec-fetch-site': 'same-origin' }];
    for (const headers of pages) {
      expect((await wire.post('submit', wire.saga('page', 'pay'), headers)).status).toBe(403);
      expect((await wire.get('newGid', headers)).status).toBe(403);
    }
  });
});
