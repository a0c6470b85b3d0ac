/** The policy that a start gets if it names none. */
import type { BeginRequest, Engine } from '@assent/engine';
import { header, shippedPolicies } from '@assent/protocol';
import { type ApiHarness, startApi } from '../../../../test/support/coordinator/api-harness.js';
import { scriptedEngine, viewOf } from '../../../../test/support/coordinator/scripted-engine.js';

let api: ApiHarness;
let begun: BeginRequest[];

beforeAll(async () => {
  api = await startApi();
});
afterAll(() => api.app.close());
beforeEach(() => {
  begun = [];
  const begin: Engine['begin'] = async (request) => {
    begun.push(request);
    return { kind: 'accepted', view: viewOf(request) };
  };
  // Every policy has been edited once, and then retired.
  const latestPolicy: Engine['latestPolicy'] = async (name) => {
    return { ...shippedPolicies.find((policy) => policy.name === name)!, version: 2, isRetired: true };
  };
  api.use(scriptedEngine({ begin, latestPolicy }));
});

const list = { branches: [{ contract: 'inventory.deduct' }] };
const byName = { gid: 'g', pattern: 'saga', code: { contract: 'inventory.checkout' } };
const start = (payload: object, headers = {}) => api.app.inject({ method: 'POST', url: '/v1/transactions', payload, headers });

it.each([
  [{ pattern: 'saga', ...list }, 'patient', true],
  [{ pattern: 'saga', deadlineMs: 5_000, ...list }, 'patient', true],
  [byName, 'patient', true],
  [{ pattern: 'tcc', ...list }, 'standard', undefined],
  [{ pattern: 'message', ...list }, 'standard', undefined],
  [{ pattern: 'xa', ...list }, 'xa', undefined],
])('%j gets the latest version of %s, although that is retired', async (body, name, isPolicyUnnamed) => {
  const { statusCode } = await start(body);
  expect(statusCode).toBe(202);
  expect([begun[0]!.definition.policy, begun[0]!.definition.isPolicyUnnamed]).toEqual([{ name, version: 2 }, isPolicyUnnamed]);
});

it('a saga in a shared request gets the same policy', async () => {
  const commands = [{ name: 'begin', body: JSON.stringify(byName) }];
  await api.app.inject({ method: 'POST', url: '/v1/commands', payload: { commands } });
  expect(begun).toMatchObject([{ definition: { policy: { name: 'patient' }, isPolicyUnnamed: true } }]);
});

it('a start that names a retired policy is refused', async () => {
  const response = await start({ ...byName, policy: 'patient' });
  expect(response.json()).toMatchObject({ code: 'policy_retired' });
});

it('a start from a handle repeats a start by name whose saga has adopted the declared limits', async () => {
  await start(byName);
  await start({ ...byName, deadlineMs: 5_000 }, { [header.declared]: 'policy,deadlineMs' });
  const [first, repeated] = begun;
  const adopted = { ...first!.definition, deadlineMs: 5_000 };
  expect(repeated!.earlierHashes!(adopted)).toContain(first!.contentHash);
});
