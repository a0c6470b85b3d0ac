/** Installations whose settings or tables predate a stricter check. Each works, or gets a message that names the remedy. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { childGidOf } from '@assent/protocol';
import { type OpenedStore, openTransactionStore } from '@assent/store';
import { createParticipant } from 'assent/participant/standalone';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { keptLog } from '../../libs/participant/test/support/plain-pools.js';
import { aBegin, Node } from '../contract/support/rows.js';
import { send, startCoordinator, type TestCoordinator, testFolder } from '../e2e/support/coordinators.js';
import { ScriptedParticipant } from '../e2e/support/scripted-participant.js';
import { serveStages, stagedSaga } from '../e2e/support/staged-saga.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { administer } from '../support/postgres-client.js';
import { until } from '../support/until.js';

describeOn(postgres, 'a coordinator', (server) => {
  let database: TestDatabase;
  beforeAll(async () => {
    database = await server.createDatabase();
  });
  afterAll(() => database.drop());

  async function open(variables: Readonly<Record<string, string>> = {}, url = database.url): Promise<OpenedStore> {
    const replaced = jest.replaceProperty(process, 'env', variables);
    const opened = await openTransactionStore({ url, leaseMs: 60_000 }).finally(() => replaced.restore());
    await opened.store.close();
    return opened;
  }

  it('starts with PGSSLMODE=prefer on a server without TLS, unlike with the modes that demand it', async () => {
    expect((await open({ PGSSLMODE: 'prefer' })).dialect).toBe('postgres');
    await expect(open({ PGSSLMODE: 'require' })).rejects.toThrow(/does not support SSL.*PGSSLMODE/);
    await expect(open({ PGSSLMODE: 'prefer', PGCHANNELBINDING: 'require' })).rejects.toThrow('does not support SSL');
    await expect(open({}, `${database.url}?sslmode=prefer`)).rejects.toThrow('does not support SSL');
  });

  it('says so if PGPORT decides the port', async () => {
    const url = new URL(database.url);
    const { port: PGPORT } = url;
    const advice = expect.stringMatching(/PGPORT.*port into the URL/) as string;
    expect((await open({ PGPORT })).advice).not.toContainEqual(advice);
    expect((await open({ PGPORT }, Object.assign(url, { port: '' }).href)).advice).toContainEqual(advice);
  });

  it('accepts an altered table, and names the remedy for one that is not crash-safe', async () => {
    await open();
    await administer(database.url, 'CREATE INDEX ON assent.assent_migration (name); ALTER TABLE assent.assent_migration ADD note text');
    await open();
    await administer(database.url, 'ALTER TABLE assent.transaction_text SET UNLOGGED');
    await expect(open()).rejects.toThrow('Make it a local, logged table again');
    await administer(database.url, 'ALTER TABLE assent.transaction_text SET LOGGED');
  });

  it('names the flag with which "assent restored" deletes transactions in a shared database', async () => {
    const { store } = await openTransactionStore({ url: database.url, leaseMs: 60_000 });
    await (await Node.enter(store)).commit({ begins: [aBegin('undecided', null, { dueAtMs: 1 })] }).finally(() => store.close());
    await administer(database.url, 'CREATE TABLE branch_barrier (gid integer); UPDATE assent.coordinator_node SET seen_at = 1');
    const restored = (...flags: string[]) => runCommand({ ASSENT_DATABASE_URL: database.url }, 'restored', ...flags);
    expect((await restored()).complaint).toContain('--coordinator-only');
    expect((await restored('--coordinator-only')).code).toBe(0);
  });
});

describe('a coordinator in development mode', () => {
  const keys = { order: makeApiKey(), ada: makeApiKey() };
  const [folder, serviceLog, lines] = [testFolder(), keptLog(), [] as string[]];
  const service = createServer((request, response) => flows.listener(request, response));
  let flows: ReturnType<typeof createParticipant>;
  let assent: TestCoordinator;
  let payment: ScriptedParticipant;

  beforeAll(async () => {
    payment = await ScriptedParticipant.start();
    await new Promise<void>((resolve) => service.listen(0, '127.0.0.1', resolve));
    const variables = {
      ASSENT_AUTH: 'on',
      ASSENT_LOG_LEVEL: 'warn',
      ASSENT_API_KEYS: `order:service=${keys.order},ada:operator=${keys.ada}`,
      ASSENT_PARTICIPANTS: `payment=${payment.url},flows=http://127.0.0.1:${(service.address() as AddressInfo).port}`,
    };
    assent = await startCoordinator(folder, variables, 'ready', { write: (line) => void lines.push(line) });
    payment.key = assent.key('payment');
    serveStages(payment);
    flows = createParticipant({ name: 'flows', keys: assent.key('flows'), logger: serviceLog });
    flows.saga('failing', () => Promise.reject(new Error('The card of Ada has expired')));
  });
  afterAll(async () => {
    await assent.stop();
    await Promise.all([payment.stop(), flows.stop()]);
    service.close().closeAllConnections();
    folder.remove();
  });

  const post = (who: keyof typeof keys, path: string, body: object) => assent.post(path, body, { 'x-api-key': keys[who] });
  const read = async (path: string) => JSON.stringify((await send(assent.url, 'GET', path, undefined, { 'x-api-key': keys.ada })).body);

  /** Starts a saga whose child waits for a signal that only `backoffice` may send to the parent. Returns the gid of the child. */
  async function startParent(gid: string): Promise<string> {
    const child = { child: 'payment.staged', payload: { stages: [{ approval: { signal: 'approved' } }] } };
    const saga = stagedSaga(gid, { child }) as { readonly code: object };
    await post('order', '/v1/transactions', { ...saga, code: { ...saga.code, signalsFrom: { approved: ['backoffice'] } } });
    const childGid = childGidOf(gid, 'child');
    await until('the child waits', async () => (await read(`/v1/transactions/${childGid}`)).includes('"waitsFor":[{"kind":"signal"'));
    return childGid;
  }

  it('makes a service say once how to withhold its errors', async () => {
    await post('order', '/v1/transactions', {
      ...stagedSaga('failing'),
      policy: 'standard',
      code: { contract: 'flows.failing', payload: {} },
    });
    await until('two calls have failed', () => serviceLog.lines.filter((line) => line.includes('has expired')).length >= 2);
    expect(serviceLog.lines.filter((line) => line.includes("errorDetails: 'withheld'"))).toHaveLength(1);
  });

  it('says how to let a child continue that a pause has reached', async () => {
    const child = await startParent('paused');
    expect((await post('ada', '/v1/transactions/paused/actions/pause', { reason: 'a check' })).body.changedChildren).toBe(1);
    expect(lines.filter((line) => /also reached.*own gid/.test(line))).toHaveLength(1);
    expect((await post('ada', `/v1/transactions/${child}/actions/resume`, { reason: 'only the parent' })).body.outcome).toBe('done');
  });

  it("tells the creator of a saga why it may not signal the saga's child", async () => {
    const { status, body } = await post('order', `/v1/transactions/${await startParent('signalled')}/signals`, { name: 'approved' });
    expect([status, body.detail]).toEqual([403, expect.stringMatching(/signalsFrom.*Add "order".*inherits/)]);
  });

  it('parks a patient saga at a limit with advice, and lets an operator abort it', async () => {
    const stage = (name: string) => ({
      ...Object.fromEntries(Array.from({ length: 120 }, (_, n) => [`${name}-${n}`, { value: n }])),
      [name]: { contract: 'payment.charge' },
    });
    await post('order', '/v1/transactions', stagedSaga('long', stage('one'), stage('two')));
    await until('the advice is shown', async () => (await read('/v1/now')).includes('saga.continueWith'));
    expect((await post('ada', '/v1/transactions/long/actions/abort', { reason: 'as before' })).body.outcome).toBe('done');
  });
});
