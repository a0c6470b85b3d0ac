/** Who sees the payloads and results of branches: services their own, viewers field names, operators each on request, which is audited. */
import { randomUUID } from 'node:crypto';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { send, type TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

const keys = { order: makeApiKey(), eve: makeApiKey(), ada: makeApiKey() };

describeOn([coordinatorSqlite, inMatrix(coordinatorServer)], 'payloads and results', (dbms) => {
  const ground = groundOn(dbms);
  let shop: ScriptedParticipant;
  let assent: TestCoordinator;
  const gid = randomUUID();

  const ask = (method: 'GET' | 'POST', path: string, who: keyof typeof keys, body?: object) =>
    send(assent.url, method, `/v1/transactions${path}`, body, { 'x-api-key': keys[who] });

  beforeAll(async () => {
    shop = await ScriptedParticipant.start();
    assent = await ground().start({
      ...{ ASSENT_AUTH: 'on', ASSENT_API_KEYS: `order:service=${keys.order},eve:viewer=${keys.eve},ada:operator=${keys.ada}` },
      ...{ ASSENT_PARTICIPANTS: `payment=${shop.url}`, ASSENT_PLAIN_FIELDS: 'receipt' },
    });
    shop.key = assent.key('payment');
    shop.on('payment.charge', 'action', () => ({ status: 200, body: { receipt: 'r-1', iban: 'DE02' } }));
    const branches = [{ id: 'charge', contract: 'payment.charge', payload: { account: 'ada', amount: 1_200 } }];
    const begun = await ask('POST', '', 'order', { gid, pattern: 'saga', branches, wait: 'final' });
    expect(begun.body).toMatchObject({ status: 'committed', branches: [{ forward: { result: { iban: 'DE02' } } }] });
  });
  afterAll(async () => {
    await assent.stop();
    await shop.stop();
  });

  it('are masked for viewers, except plain fields', async () => {
    for (const path of [`/${gid}`, `/${gid}/wait`, `/${gid}?include=audit`]) {
      const result = { receipt: 'r-1', iban: '***' };
      expect((await ask('GET', path, 'eve')).body).toMatchObject({ branches: [{ forward: { result } }] });
    }
    expect((await ask('GET', `/${gid}`, 'order')).body).toMatchObject({ branches: [{ forward: { result: { iban: 'DE02' } } }] });
  });

  it('are shown to an operator who gives a reason, which the audit log has', async () => {
    const look = { branch: 'charge', reason: 'the customer disputes the amount' };
    expect((await ask('POST', `/${gid}/payloads`, 'eve', look)).status).toBe(403);
    expect((await ask('POST', `/${gid}/payloads`, 'ada', { branch: 'charge' })).body.code).toBe('invalid_request');
    expect((await ask('POST', `/${gid}/payloads`, 'ada', { ...look, branch: 'none' })).body.code).toBe('unknown_branch');
    const { status, body } = await ask('POST', `/${gid}/payloads`, 'ada', look);
    expect([status, body]).toMatchObject([
      200,
      { gid, branch: 'charge', payload: { account: 'ada', amount: 1_200 }, results: { action: { receipt: 'r-1', iban: 'DE02' } } },
    ]);
    const audit = (await ask('GET', `/${gid}?include=audit`, 'eve')).body.audit as unknown as { principal: string }[];
    // The refusal of eve is also audited, a moment later.
    expect(audit.filter(({ principal }) => principal === 'ada')).toEqual([
      expect.objectContaining({
        ...{ id: body.audit, principal: 'ada', action: 'read-payload', reason: look.reason },
        detail: { outcome: 'done', version: expect.any(Number) as unknown, branch: 'charge' },
      }),
    ]);
  });

  it('of a saga as code are masked like those of branches', async () => {
    const saga = randomUUID();
    shop.on('payment.checkout', 'next', () => ({ status: 200, body: { receipt: 'r-2', iban: 'DE03' } }));
    const code = { contract: 'payment.checkout', payload: { card: 'visa-4111' } };
    const begun = await ask('POST', '', 'order', { gid: saga, pattern: 'saga', code, wait: 'final' });
    expect(begun.body).toMatchObject({ status: 'committed', code: { call: { result: { iban: 'DE03' } } } });
    const seen = JSON.stringify((await ask('GET', `/${saga}`, 'eve')).body);
    expect([seen.includes('"iban":"***"'), seen.includes('DE03'), seen.includes('visa')]).toEqual([true, false, false]);
    const { body } = await ask('POST', `/${saga}/payloads`, 'ada', { branch: '_initiator', reason: 'a dispute' });
    expect(body).toMatchObject({ payload: { card: 'visa-4111' }, results: { next: { iban: 'DE03' } } });
  });

  it('are masked in the preview of an action', async () => {
    const open = randomUUID();
    const branches = [{ id: 'charge', contract: 'payment.charge', payload: { account: 'ada' } }];
    shop.on('payment.charge', 'deliver', () => ({ status: 500 }));
    await ask('POST', '', 'order', { gid: open, pattern: 'message', branches, delayMs: 3_600_000 });
    const preview = await ask('POST', `/${open}/actions/pause`, 'ada', { dryRun: true });
    expect(preview.body).toMatchObject({ outcome: 'dry_run', payloads: { charge: { account: '***' } } });
  });
});
