import { type BeginRequest } from '@assent/engine';
import { Ajv, type SchemaObject } from 'ajv';
import { startApi } from '../../../../../test/support/coordinator/api-harness.js';
import { scriptedEngine, viewOf } from '../../../../../test/support/coordinator/scripted-engine.js';
import { routes } from '../../features.js';
import { withNullableFields, withoutNulls } from './requests.js';
import { LINE_FORMAT } from './schemas.js';

const bodies = routes.flatMap(({ name, body }) => (body === undefined ? [] : [[name, body as SchemaObject] as const]));

describe('null for an optional field', () => {
  it.each(bodies)('means absent for %s, unless its schema gives it a meaning', (route, schema) => {
    const properties = schema.properties as Readonly<Record<string, SchemaObject>>;
    const required = (schema.required ?? []) as readonly string[];
    const everyFieldNull = Object.fromEntries(Object.keys(properties).map((name) => [name, null]));
    const meansSomething = Object.keys(properties).filter((name) => name === 'expected' || (name === 'deadlineMs' && route !== 'begin'));
    const left = Object.keys(withoutNulls(schema, everyFieldNull) as object);
    expect(left.toSorted()).toEqual([...required, ...meansSomething].toSorted());
  });

  it.each(bodies)('is allowed by the documented schema of %s', (_route, schema) => {
    const shown = withNullableFields(schema);
    const optional = Object.keys(schema.properties as object).filter(
      (name) => !((schema.required ?? []) as readonly string[]).includes(name),
    );
    const validate = new Ajv({ strict: true, allowUnionTypes: true, formats: { [LINE_FORMAT]: true } }).compile({ ...shown, required: [] });
    for (const name of optional) expect([name, validate({ [name]: null })]).toEqual([name, true]);
  });

  it('changes neither the transaction nor its payloads', async () => {
    const { app, use } = await startApi();
    const requests: BeginRequest[] = [];
    const accept = async (request: BeginRequest) => {
      requests.push(request);
      return { kind: 'accepted', view: viewOf(request) } as const;
    };
    use(scriptedEngine({ begin: accept }));
    const begin = async (changes: object) =>
      (await app.inject({ method: 'POST', url: '/v1/transactions', payload: { gid: 'g', pattern: 'saga', branches, ...changes } })).json();
    const payload = { lines: [null], note: null };
    const branches = [{ contract: 'inventory.deduct', payload }, { contract: 'payment.charge' }];
    const unset = { id: null, urls: null, after: null, compensate: null, pivot: null };
    const nothing = { name: null, policy: null, key: null, driver: null, stepwise: null, wait: null, timeoutMs: null };
    await begin({});
    await begin({ ...nothing, branches: branches.map((branch) => ({ payload: null, ...branch, ...unset })) });
    expect(requests[1]).toEqual(requests[0]);
    expect(requests[1]?.definition.branches.map((branch) => branch.payload)).toEqual([JSON.stringify(payload), '{}']);
    expect(await begin({ pattern: null })).toMatchObject({ code: 'invalid_request', pointer: '/pattern' });
    expect(await begin({ nmae: null })).toMatchObject({ code: 'invalid_request', pointer: '/nmae' });
    expect(await begin({ branches: [null] })).toMatchObject({ code: 'invalid_request', pointer: '/branches/0' });
    await app.close();
  });
});
