/** Messages, XA and the decisions that participants ask for, through a whole coordinator and a scripted participant. */
import { randomUUID } from 'node:crypto';
import { AnswerSignatures } from '@assent/nats';
import type { RecentResponse } from '@assent/protocol';
import { connect } from '@nats-io/transport-node';
import { Webhook } from 'standardwebhooks';
import { CoordinatorLink } from '../../libs/participant/src/core/coordinator/link.js';
import { requestOver } from '../../libs/participant/src/transports/nats/branch-server.js';
import { type NatsServer, natsIsInstalled, startNats } from '../support/nats.js';
import { until } from '../support/until.js';
import { signedAnnouncement } from './support/announcer.js';
import { type Answer, startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';

const KEY = `whsec_${Buffer.alloc(32, 3).toString('base64')}`;
const OTHER_KEY = `whsec_${Buffer.alloc(32, 4).toString('base64')}`;

let folder: TestFolder;
let participant: ScriptedParticipant;
let nats: NatsServer | null;
let assent: TestCoordinator;

beforeAll(async () => {
  folder = testFolder();
  nats = natsIsInstalled() ? await startNats() : null;
  participant = await ScriptedParticipant.start();
  participant.key = KEY;
  const names = ['shop', 'mail', 'bank'];
  assent = await startCoordinator(folder, {
    // Coordinators listen for participants over NATS if they call one there.
    ASSENT_PARTICIPANTS: [...names.map((name) => `${name}=${participant.url}`), ...(nats === null ? [] : ['van=nats:'])].join(','),
    ASSENT_PARTICIPANT_KEYS: names.map((name) => `${name}=${KEY}`).join(','),
    ...(nats !== null && { ASSENT_NATS_URL: nats.url }),
  });
});
afterAll(async () => {
  await assent.stop();
  await participant.stop();
  await nats?.stop();
  folder.remove();
});
beforeEach(() => participant.reset());

const begin = (body: object) => assent.post('/v1/transactions', body);
const act = (gid: string, name: string, parameters: object = {}) =>
  assent.post(`/v1/transactions/${gid}/actions/${name}`, { reason: 'test', ...parameters });

describe('A message', () => {
  const message = (more: object = {}) => ({ gid: randomUUID(), pattern: 'message', branches: [{ contract: 'mail.send' }], ...more });

  it('is committed when it is accepted, and delivered', async () => {
    const { gid, ...rest } = message();
    expect(await begin({ gid, ...rest })).toMatchObject({ status: 202, body: { status: 'committing', deadlineAt: null } });
    await until('delivered', async () => (await assent.get(`/v1/transactions/${gid}`)).body.status === 'committed');
    expect(participant.heard(gid)).toEqual(['mail.send deliver']);
  });

  it('is delivered early only by an operator who retries it alone', async () => {
    const { gid, ...rest } = message({ delayMs: 600_000 });
    expect((await begin({ gid, ...rest })).body.decision).toHaveProperty('notBefore');
    expect((await assent.get(`/v1/transactions/${gid}/timeline`)).body.headline).toMatch(/delayed until/);
    expect((await act(gid, 'retry', { branch: 'mail.send' })).body).toMatchObject({ code: 'not_parked' });
    expect(participant.heard(gid)).toEqual([]);
    expect((await act(gid, 'retry')).status).toBe(200);
    await until('delivered', () => participant.heard(gid).length === 1);
  });

  it('is committed by the answer of its initiator, although an abort was requested', async () => {
    const { gid, ...rest } = message({ driver: 'initiator', checkBack: { contract: 'shop.sold' } });
    participant.on('shop.sold', 'check', () => ({ status: 200 }));
    await begin({ gid, ...rest });
    const aborted = await assent.post(`/v1/transactions/${gid}/abort`, { wait: 'final' });
    expect(aborted).toMatchObject({ status: 200, body: { status: 'committed' } });
    expect(participant.heard(gid)).toEqual(['shop.sold check', 'mail.send deliver']);
  });

  it('is aborted when its initiator answers no', async () => {
    const { gid, ...rest } = message({ driver: 'initiator', checkBack: { contract: 'shop.sold' } });
    participant.on('shop.sold', 'check', () => refusal('NOT_SOLD', ''));
    await begin({ gid, ...rest });
    const aborted = await assent.post(`/v1/transactions/${gid}/abort`, { wait: 'final' });
    expect(aborted.body).toMatchObject({ status: 'aborted', decision: { reason: { code: 'NOT_SOLD' } } });
  });
});

describe('A participant with old barrier rows', () => {
  it('learns which of their transactions are unfinished or have just finished, if it signs the request', async () => {
    const [finished, running] = [randomUUID(), randomUUID()];
    participant.on('bank.debit', 'action', ({ gid }) => ({ status: gid === finished ? 204 : 202 }));
    await begin({ gid: finished, pattern: 'saga', branches: [{ contract: 'bank.debit' }], wait: 'final' });
    await begin({ gid: running, pattern: 'saga', branches: [{ contract: 'bank.debit' }] });
    const request = { participant: 'bank', gids: [finished, running, randomUUID()], cutoffMs: Date.now() + 86_400_000 };
    const { body, headers } = signedAnnouncement(KEY, request);
    const response = (await assent.post('/v1/recent-transactions', body, headers)).body as unknown as RecentResponse;
    expect(response.recent.toSorted()).toEqual([finished, running].toSorted());
    const signed = { ...headers, 'webhook-signature': response.signature };
    new Webhook(KEY).verify(JSON.stringify({ recent: response.recent }), signed, { jsonParse: false });
    expect((await assent.post('/v1/recent-transactions', { ...body, cutoffMs: 0 }, headers)).status).toBe(401);
  });
});

describe('A participant with prepared XA branches', () => {
  const branches = [{ contract: 'bank.debit' }];
  const ask = async (about: readonly object[], key = KEY): Promise<Answer> => {
    const { body, headers } = signedAnnouncement(key, { participant: 'bank', branches: about });
    return assent.post('/v1/decisions', body, headers);
  };

  it('gets the durable decisions on its own branches', async () => {
    const [committed, aborted, undecided] = [randomUUID(), randomUUID(), randomUUID()];
    participant.on('bank.debit', 'prepare', ({ gid }) =>
      gid === committed ? { status: 204 } : gid === aborted ? refusal('NO', '') : { status: 202 },
    );
    expect((await begin({ gid: committed, pattern: 'xa', branches, wait: 'final' })).body.policy).toMatchObject({ name: 'xa' });
    await begin({ gid: aborted, pattern: 'xa', branches, wait: 'decided' });
    await begin({ gid: undecided, pattern: 'xa', branches, policy: 'standard' });
    const own = [committed, aborted, undecided, randomUUID()].map((gid) => ({ gid, branch: 'bank.debit' }));
    const { body: request, headers } = signedAnnouncement(KEY, {
      participant: 'bank',
      branches: [...own, { gid: committed, branch: 'mail.send' }],
    });
    const { status, body } = await assent.post('/v1/decisions', request, headers);
    expect([status, body.decisions]).toEqual([200, ['commit', 'abort', 'undecided', 'unknown', 'unknown']]);
    const signed = { ...headers, 'webhook-signature': String(body.signature) };
    new Webhook(KEY).verify(JSON.stringify({ decisions: body.decisions }), signed, { jsonParse: false });
  });

  it('gets none on those of another one, which are no orphans of it', async () => {
    const gid = randomUUID();
    await begin({ gid, pattern: 'xa', branches, wait: 'final' });
    const { body, headers } = signedAnnouncement(KEY, { participant: 'mail', branches: [{ gid, branch: 'bank.debit' }] });
    expect((await assent.post('/v1/decisions', body, headers)).body.decisions).toEqual(['unknown']);
    expect((await assent.get('/v1/participants/mail')).body).toMatchObject({ orphans: [] });
  });

  (natsIsInstalled() ? it : it.skip)('gets them over NATS, too', async () => {
    const gid = randomUUID();
    await begin({ gid, pattern: 'xa', branches, wait: 'final' });
    const connection = await connect({ servers: nats?.url ?? '' });
    const askWith = (signingKey: string) => {
      const signatures = new AnswerSignatures([signingKey]);
      const overNats = (request: Parameters<typeof requestOver>[1]) => requestOver(connection, request, signatures);
      const link = new CoordinatorLink({ coordinator: undefined, signingKey, overNats });
      const route = { path: '', subject: 'assent.registry.decisions', kind: 'decisions' };
      const about = [gid, randomUUID()].map((one) => ({ gid: one, branch: 'bank.debit' }));
      return link.sendSigned(route, { participant: 'bank', branches: about }, signingKey === KEY ? 30_000 : 500, (answer) => answer);
    };
    expect(await askWith(KEY)).toMatchObject({ status: 200, body: { decisions: ['commit', 'unknown'] }, isSigned: true });
    await expect(askWith(OTHER_KEY)).rejects.toThrow(/no answer|not signed/);
    await connection.close();
  });

  it('must not end branches that an operator has resolved, and shows them', async () => {
    const gid = randomUUID();
    participant.on('bank.debit', 'commit', () => ({ status: 500 }));
    const policy = await assent.post('/v1/policies', { name: 'brief', reason: 'test', deadlineMs: 60_000, endAttempts: 1 });
    expect(policy.status).toBe(201);
    await begin({ gid, pattern: 'xa', policy: 'brief', branches, wait: 'decided' });
    const isParked = async () => JSON.stringify((await assent.get(`/v1/transactions/${gid}`)).body).includes('"attention":"parked"');
    await until('parked', isParked);
    expect((await act(gid, 'resolve', { branch: 'bank.debit', op: 'commit', outcome: 'succeeded', force: true })).status).toBe(200);
    expect((await ask([{ gid, branch: 'bank.debit' }])).body.decisions).toEqual(['by_hand']);
    const { orphans } = (await assent.get('/v1/participants/bank')).body as unknown as { readonly orphans: readonly object[] };
    expect(orphans).toContainEqual({ gid, branch: 'bank.debit', reason: 'by_hand', since: expect.any(String) });
  });

  it('is refused with another key', async () => {
    expect(await ask([{ gid: 'g', branch: 'b' }], OTHER_KEY)).toMatchObject({ status: 401, body: { code: 'announcement_not_signed' } });
  });
});
