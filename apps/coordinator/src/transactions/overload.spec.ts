/** Begins at an overloaded node, over HTTP. */
import { type BeginRequest, type Engine } from '@assent/engine';
import { type ApiHarness, startApi } from '../../../../test/support/coordinator/api-harness.js';
import { scriptedEngine, viewOf } from '../../../../test/support/coordinator/scripted-engine.js';

describe('An overloaded node', () => {
  let api: ApiHarness;
  let url: string;
  /** Gid, participants and deadline of each begin that was judged. */
  let judged: unknown[][];
  let begun: BeginRequest[];

  beforeAll(async () => {
    api = await startApi();
    await api.app.listen(0, '127.0.0.1');
    url = await api.app.getUrl();
  });
  afterAll(() => api.app.close());
  beforeEach(() => {
    judged = [];
    begun = [];
    const refusalOfNew: NonNullable<Engine['admission']>['refusalOfNew'] = async (gid, callees, deadlineMs) => {
      judged.push([gid, callees, deadlineMs]);
      return gid === 'known' ? null : { detail: 'Too much to do.', retryAfterMs: 2_400 };
    };
    const begin: Engine['begin'] = async (request) => {
      begun.push(request);
      return { kind: 'repeated', view: viewOf(request) };
    };
    api.use(scriptedEngine({ admission: { isOverloaded: true, recentRefusals: () => [], refusalOfNew }, begin }));
  });

  const post = async (body: string, path = '/v1/transactions') => {
    const answer = await fetch(url + path, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    expect(answer.headers.get('x-content-type-options')).toBe('nosniff');
    return { status: answer.status, retryAfter: answer.headers.get('retry-after'), body: (await answer.json()) as Record<string, unknown> };
  };
  const order = (more: object) => JSON.stringify({ pattern: 'saga', branches: [{ contract: 'inventory.deduct' }], ...more });

  it('refuses new transactions with 429 and the time to repeat them', async () => {
    const { status, retryAfter, body } = await post(order({ gid: 'new', policy: 'flash-sale' }));
    expect([status, retryAfter, body.code, body.status]).toEqual([429, '3', 'overloaded', 429]);
    expect(judged).toEqual([['new', [{ contract: 'inventory.deduct' }], 10_000]]);
    const branches = [{ id: 'mail', urls: { action: 'https://mail.internal/send', compensate: 'https://mail.internal/undo' } }];
    expect((await post(order({ branches }))).status).toBe(429);
    expect(judged.at(-1)).toEqual([null, [{ urls: branches[0]!.urls }], 30_000]);
    expect(begun).toEqual([]);
  });

  it.each([
    ['no policy as due in 30 seconds', {}, 30_000],
    ['a deadline and no policy by that deadline', { deadlineMs: 5_000 }, 5_000],
    ['the policy patient as never due', { policy: 'patient' }, null],
  ])('judges a saga with %s', async (_what, limits, patienceMs) => {
    await post(order(limits));
    expect(judged).toEqual([[null, [{ contract: 'inventory.deduct' }], patienceMs]]);
  });

  it('judges each start of a shared request by itself', async () => {
    const commands = ['new', 'known'].map((gid) => ({ name: 'begin', body: order({ gid }) }));
    const { body } = await api.app.inject({ method: 'POST', url: '/v1/commands', payload: { commands } });
    const lines = body.trim().split('\n').sort();
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([{ status: 429, retryAfter: '3' }, { status: 200 }]);
    expect(begun).toMatchObject([{ gid: 'known' }]);
  });

  it('answers a repeated begin, with its whole body', async () => {
    const { status, body } = await post(order({ gid: 'known', key: 'x'.repeat(100) }));
    expect([status, body.gid, begun[0]?.businessKey]).toEqual([200, 'known', 'x'.repeat(100)]);
  });

  it('accepts messages, which have no deadline, and explains invalid requests as usual', async () => {
    for (const delay of [{}, { delayMs: 60_000 }])
      expect((await post(order({ pattern: 'message', gid: 'message', ...delay }))).status).toBe(200);
    expect((await post('{"pattern":')).body.code).toBe('not_json');
    expect((await post('null')).body.code).toBe('invalid_request');
    expect((await post(order({ gid: "a' OR ''='" }))).body.code).toBe('invalid_request');
    expect((await post(order({ gid: 7 }))).body.code).toBe('invalid_request');
    expect((await post('{"pattern":"saga","branches":7}')).body.code).toBe('invalid_request');
    expect(judged).toEqual([]);
  });

  it('processes large bodies, which have not arrived at once, as usual', async () => {
    const payload = { text: 'x'.repeat(60_000) };
    const branches = Array.from({ length: 12 }, (_, index) => ({ id: `b${index}`, contract: 'inventory.deduct', payload }));
    expect((await post(order({ gid: 'known', branches }))).status).toBe(200);
    expect(begun[0]?.definition.branches).toHaveLength(12);
  });
});
