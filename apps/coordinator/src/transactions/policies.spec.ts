import type { Engine } from '@assent/engine';
import { type ApiHarness, startApi } from '../../../../test/support/coordinator/api-harness.js';
import { emptyStore } from '../../../../test/support/empty-store.js';
import { StoreHandle } from '../rest/handles.js';

describe('/v1/policies', () => {
  let api: ApiHarness;

  beforeAll(async () => {
    api = await startApi();
    api.app.get(StoreHandle).open(await emptyStore());
    api.use({ refreshPolicies: async () => undefined } as unknown as Engine);
  });
  afterAll(() => api.app.close());

  const post = async (path: string, payload: object) =>
    (await api.app.inject({ method: 'POST', url: `/v1/policies${path}`, payload })).json();

  it('keeps the fields that a new version omits', async () => {
    await post('', { name: 'night', reason: 'batches', initialIntervalMs: 300, maxIntervalMs: 60_000 });
    const faster = await post('/night/versions', { reason: 'faster', initialIntervalMs: 200 });
    expect(faster).toMatchObject({ version: 2, initialIntervalMs: 200, maxIntervalMs: 60_000 });
    const shown = (await api.app.inject({ url: '/v1/policies/night' })).json();
    expect(shown.versions).toMatchObject([{ initialIntervalMs: 200 }, { initialIntervalMs: 300 }]);
  });

  it.each(['firstIntervalMs', 'capMs'])('refuses the unknown field %s, and stores nothing', async (field) => {
    const refusal = { status: 422, code: 'invalid_request', detail: expect.stringContaining(field) };
    expect(await post('', { name: 'day', reason: 'batches', [field]: 300 })).toMatchObject(refusal);
    expect(await post('/standard/versions', { reason: 'faster', [field]: 300 })).toMatchObject(refusal);
    expect((await api.app.inject({ url: '/v1/policies/day' })).statusCode).toBe(404);
  });

  it('shows the options of a client of dtm as a policy, which cannot be changed, or named by a request of this API', async () => {
    const name = 'dtm.35.10.3.0';
    const shown = (await api.app.inject({ url: `/v1/policies/${name}` })).json();
    expect(shown).toMatchObject({ name, versions: [{ deadlineMs: 35_000, forwardTimeoutMs: 3_000, initialIntervalMs: 10_000 }] });
    expect(await post('', { name, reason: 'mine' })).toMatchObject({ status: 422, code: 'policy_invalid' });
    expect(await post(`/${name}/versions`, { reason: 'mine' })).toMatchObject({ status: 404 });
  });
});
