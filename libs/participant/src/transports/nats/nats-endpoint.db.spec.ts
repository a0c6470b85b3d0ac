/** Serving a participant over NATS: refused calls, distribution among instances, start and stop. */
import { AnswerSignatures } from '@assent/nats';
import { branchSubject, header, writeBranchPacket } from '@assent/protocol';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { Webhook } from 'standardwebhooks';
import { describeOnNats, type NatsServer, startNats } from '../../../../../test/support/nats.js';
import { until } from '../../../../../test/support/until.js';
import { openSqlite } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { ask, runServiceOnNats, send } from '../../../test/support/nats-service.js';
import { buildService, KEY, newGid, overload, type RunningService, runService } from '../../../test/support/running-service.js';
import { Action, type ParticipantOptions, SagaStep } from '../../index.js';

const OTHER_KEY = `whsec_${Buffer.from('some other key, also of 32 bytes').toString('base64')}`;

describeOnNats('a participant over NATS', () => {
  let server: NatsServer;
  let service: RunningService & { readonly connection: NatsConnection };
  let gid: string;

  beforeAll(async () => {
    server = await startNats();
    service = await runServiceOnNats(await openSqlite()(), server.url, { maxBodyBytes: 2_000, maxConcurrentCalls: 3 });
  });
  afterAll(async () => {
    await service.close();
    await server.stop();
  });
  beforeEach(() => {
    gid = newGid();
  });

  it('answers reconciliation calls', async () => {
    await service.call({ gid, op: 'repeat-try' });
    const payload = { branches: [{ gid, branch: 'b' }] };
    const answer = await service.call({ gid: 'reconciliation', contract: 'theatre.reconcile', op: 'check', payload });
    expect(answer).toMatchObject({ status: 200, body: { states: ['held'] } });
  });

  const idOf = (op: string, attempt = 1) => `${gid}/b/theatre:seat/${op}/${attempt}`;

  describe('refuses an altered call', () => {
    it.each([
      ['another gid', { [header.id]: 'someone-else/b/theatre:seat/try/1' }],
      ['another timestamp', { [header.timestamp]: String(Math.floor(Date.now() / 1_000) - 7) }],
      ['another signature', { [header.signature]: new Webhook(KEY).sign('x', new Date(), '{}') }],
      ['another begin', { [header.begun]: '1000' }],
      ['a begin without a signature', { [header.begunSignature]: undefined }],
      ['no id', { [header.id]: undefined }],
      ['no timestamp', { [header.timestamp]: undefined }],
      ['no signature', { [header.signature]: undefined }],
    ])('with %s in its headers', async (_what, headers) => {
      const id = headers[header.id as keyof typeof headers];
      const packet = id === undefined ? undefined : writeBranchPacket(id, branchSubject('theatre.seat', 'try'), '{}');
      const answer = await service.call({ gid, op: 'try', headers, ...(packet !== undefined && { packet }) });
      expect([400, 401]).toContain(answer.status);
      expect(await service.rows(gid)).toEqual([]);
    });

    it.each(['gid', 'branch', 'contract', 'op', 'attempt'])('in the %s of its id', async (field) => {
      const parts = { gid, branch: 'b', contract: 'theatre:seat', op: 'try', attempt: '1' };
      const other = { gid: newGid(), branch: 'c', contract: 'theatre:print', op: 'cancel', attempt: '2' }[field];
      const id = Object.values({ ...parts, [field]: other }).join('/');
      const packet = writeBranchPacket(id, branchSubject('theatre.seat', 'try'), '{}');
      expect((await service.call({ gid, op: 'try', headers: { [header.id]: id }, packet })).status).toBe(401);
      expect(await service.rows(gid)).toEqual([]);
    });

    it.each([
      ['its payload', (id: string, subject: string) => writeBranchPacket(id, subject, '{ }'), 401, 'signature_invalid'],
      ['the id of its packet', (_id: string, subject: string) => writeBranchPacket(idOf('try', 2), subject, '{}'), 400, 'request_invalid'],
      [
        'the pattern of its packet',
        (id: string) => writeBranchPacket(id, branchSubject('theatre.seat', 'cancel'), '{}'),
        400,
        'request_invalid',
      ],
      [
        'a member that was added',
        (id: string, subject: string) => `{"x":1,${writeBranchPacket(id, subject, '{}').slice(1)}`,
        400,
        'request_invalid',
      ],
    ])('in %s', async (_what, write, status, code) => {
      const packet = write(idOf('try'), branchSubject('theatre.seat', 'try'));
      expect(await service.call({ gid, op: 'try', packet })).toMatchObject({ status, body: { code } });
      expect(await service.rows(gid)).toEqual([]);
    });

    it.each([
      ['op', branchSubject('theatre.seat', 'cancel')],
      ['contract', branchSubject('theatre.print', 'try')],
    ])('in the %s of its subject', async (_what, path) => {
      const packet = writeBranchPacket(idOf('try'), path, '{}');
      expect(await service.call({ gid, op: 'try', path, packet })).toMatchObject({ status: 400, body: { code: 'path_mismatch' } });
      expect(await service.rows(gid)).toEqual([]);
    });

    it('that was signed with another key', async () => {
      expect(await service.call({ gid, op: 'try', key: OTHER_KEY })).toMatchObject({ status: 401, body: { code: 'signature_invalid' } });
    });
  });

  describe('handles a replayed call', () => {
    it('with the stored response and no second effect, within five minutes', async () => {
      const answers = [await service.call({ gid, op: 'try', payload: { on: { try: 'result' } } })];
      answers.push(await service.call({ gid, op: 'try', payload: { on: { try: 'result' } } }));
      expect(answers.map(({ body }) => body)).toEqual(Array(2).fill({ ticket: `ticket of ${gid}`, attempt: 1 }));
      expect(await service.effects(gid)).toEqual(['try']);
    });

    it('with a refusal after a rollback, if the call never ran', async () => {
      await service.call({ gid, op: 'cancel' });
      expect(await service.call({ gid, op: 'try' })).toMatchObject({ status: 409, body: { assent: 'rejected', code: 'rolled_back' } });
      expect(await service.effects(gid)).toEqual([]);
    });

    it.each([
      ['later', -6],
      ['dated ahead', 6],
    ])('%s with a refusal', async (_what, minutes) => {
      const at = new Date(Date.now() + minutes * 60_000);
      const headers = {
        [header.timestamp]: String(Math.floor(at.getTime() / 1_000)),
        [header.signature]: new Webhook(KEY).sign(idOf('try'), at, '{}'),
      };
      expect(await service.call({ gid, op: 'try', headers })).toMatchObject({ status: 401, body: { code: 'clock_differs' } });
      expect(await service.rows(gid)).toEqual([]);
    });
  });

  it.each([
    ['an op of another pattern', 404, { contract: 'theatre.seat', op: 'action' }, 'op_unknown'],
    ['bytes beyond its limit', 413, { op: 'try', payload: { seat: 'x'.repeat(2_000) } }, 'body_too_large'],
    ['no begin', 400, { op: 'try', headers: { [header.begun]: undefined } }, 'header_invalid'],
    ['no JSON', 400, { op: 'try', body: '{' }, 'body_not_json'],
    ['a packet of another hand', 400, { op: 'try', packet: 'hello' }, 'request_invalid'],
  ])('responds with an error to %s, which is no refusal', async (_what, status, words, code) => {
    expect(await service.call({ gid, ...words })).toMatchObject({ status, body: { assent: 'unknown', code } });
  });

  it('copies the id of the request to its response, as Nest does', async () => {
    expect(await ask(service.connection, { gid, op: 'try' })).toMatchObject({ id: idOf('try') });
  });

  it('signs its response for the signature that it has verified, whatever other headers the call has', async () => {
    const at = new Date();
    const timestamp = String(Math.floor(at.getTime() / 1_000));
    const [other, verified] = ['v1,AAAA', new Webhook(KEY).sign(idOf('try'), at, '{}')];
    const more = { [header.timestamp]: timestamp, [header.signature]: other, 'Webhook-Signature': verified };
    const reply = await send(service.connection, { gid, op: 'try', headers: more });
    const signatures = new AnswerSignatures([KEY]);
    const isFor = (signature: string) => signatures.isAnswer('participant', { timestamp, signature }, reply);
    expect([isFor(verified), isFor(other)]).toEqual([true, false]);
  });

  it('sends a retry time when it is overloaded', async () => {
    const { refused, served } = await overload(service);
    expect(refused.body).toMatchObject({ assent: 'unknown', code: 'overloaded', retryAfterMs: 1_000 });
    expect(served.map(({ status }) => status)).toEqual([204, 204, 204]);
  });
});

describeOnNats('a participant during restarts', () => {
  let server: NatsServer;
  let caller: NatsConnection;
  let gid: string;

  beforeEach(async () => {
    server = await startNats();
    caller = await connect({ servers: server.url, maxReconnectAttempts: -1, reconnectTimeWait: 20, reconnectJitter: 1 });
    gid = newGid();
  });
  afterEach(async () => {
    await caller.close();
    await server.stop();
  });

  const open = async (options: Partial<ParticipantOptions> = {}) =>
    runService(await openSqlite()(), { nats: { servers: server.url }, ...options });

  it('can be served over HTTP and NATS with one barrier', async () => {
    const service = await open();
    expect((await service.call({ gid, op: 'try' })).status).toBe(204);
    expect(await ask(caller, { gid, op: 'try', attempt: 2 })).toEqual({ id: expect.any(String), isDisposed: true });
    await ask(caller, { gid, op: 'cancel' });
    expect(await service.call({ gid, op: 'confirm' })).toMatchObject({ status: 409, body: { code: 'already_rolled_back' } });
    expect(await service.effects(gid)).toEqual(['try', 'cancel']);
    await service.close();
  });

  it('responds only over NATS if HTTP is off', async () => {
    const service = await open({ http: 'off' });
    expect((await service.call({ gid, op: 'try' })).status).toBe(404);
    expect(await ask(caller, { gid, op: 'try' })).not.toHaveProperty('err');
    await service.close();
  });

  it('distributes calls among its instances', async () => {
    const services = [await open(), await open()];
    const gids = Array.from({ length: 60 }, newGid);
    await Promise.all(gids.map((one) => ask(caller, { gid: one, op: 'try' })));
    const seen = services.map(({ stage }) => stage.seen.length);
    expect([seen.reduce((sum, count) => sum + count), Math.min(...seen) > 5]).toEqual([60, true]);
    for (const service of services) await service.close();
  });

  it('completes calls in progress at shutdown, and another instance serves the next call', async () => {
    const leaving = await open();
    const latch = new Latch();
    leaving.stage.latches.set(`${gid}/try`, latch);
    const running = ask(caller, { gid, op: 'try', payload: { on: { try: 'hold' } } });
    await until('the try is in its handler', () => leaving.stage.seen.length === 1);
    const staying = await open();
    const closed = leaving.close();
    await until('calls go elsewhere', async () => {
      await ask(caller, { gid: newGid(), op: 'try' });
      return staying.stage.seen.length > 5;
    });
    latch.open();
    expect(await running).not.toHaveProperty('err');
    await closed;
    await staying.close();
  });

  it('starts while NATS is unavailable, and serves calls when it is available, also after a crash', async () => {
    await server.kill();
    const service = await open();
    const isServed = async () => (await ask(caller, { gid: newGid(), op: 'try' }, 300).catch(() => null)) !== null;
    await server.restart();
    await until('it is served', isServed);
    await server.kill();
    await server.restart();
    await until('it is served again', isServed);
    await service.close();
  });

  it('stops at once if NATS was never available', async () => {
    await server.kill();
    const service = await open();
    const begun = performance.now();
    await service.close();
    expect(performance.now() - begun).toBeLessThan(30_000);
  });

  it.each([
    ['theatre', 'theatre.a..b', 'a part of its name is empty'],
    ['tx', 'tx.reserve', 'assent.tx is reserved for events'],
  ])('does not start as "%s" with the contract "%s", which is no valid subject', async (name, contract, why) => {
    @SagaStep(contract, { compensate: 'none' })
    class Hollow {
      @Action()
      run(): void {}
    }
    const database = await openSqlite()();
    const app = await buildService(database, { name, nats: { servers: server.url } }, [Hollow]);
    await expect(app.init()).rejects.toThrow(`The contract "${contract}" cannot be served over NATS, because ${why}`);
    await app.close();
    await database.drop();
  });
});
