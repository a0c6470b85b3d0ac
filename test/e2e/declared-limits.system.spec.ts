/** A start that is repeated after a deployment has changed the policy or the deadline that its saga declares. */
import { AssentClient } from '@assent/client';
import { createParticipant, type Participant, type SagaDefaults } from '@assent/participant/standalone';
import { keptLog, openPlainPool, type PlainPool, type Sql } from '../../libs/participant/test/support/plain-pools.js';
import { KEY, newGid } from '../../libs/participant/test/support/running-service.js';
import { describeOn, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

const HOUR = 3_600_000;
const operatorKey = 'the-key-of-the-operators';

describeOn(postgres, 'a repeated start', (server) => {
  let folder: TestFolder;
  let flows: ScriptedParticipant;
  let coordinator: TestCoordinator;
  let assent: AssentClient;
  let plain: PlainPool;
  let shop: Participant<Sql>;

  beforeAll(async () => {
    folder = testFolder();
    flows = await ScriptedParticipant.start();
    flows.key = KEY;
    coordinator = await startCoordinator(folder, { ASSENT_PARTICIPANTS: `flows=${flows.url}`, ASSENT_PARTICIPANT_KEYS: `flows=${KEY}` });
    assent = new AssentClient({ baseUrl: coordinator.url });
    plain = await openPlainPool(server);
    const link = { urls: [coordinator.url] };
    shop = createParticipant({
      name: 'shop',
      keys: [],
      database: plain.database,
      coordinator: link,
      outbox: { operatorKey },
      logger: keptLog(),
    });
    await shop.start();
  });
  afterAll(async () => {
    await shop.stop();
    await plain.close();
    await assent.close();
    await coordinator.stop();
    await flows.stop();
    folder.remove();
  });

  const deployed = (declared: SagaDefaults) =>
    assent.handle(createParticipant({ name: 'flows', keys: KEY }).saga('order', declared, async (_order: object) => undefined));

  it.each<[SagaDefaults, SagaDefaults]>([
    [{}, { policy: 'standard' }],
    [{ policy: 'standard' }, {}],
    [{ policy: { name: 'patient', version: 1 }, deadlineMs: HOUR }, { deadlineMs: 2 * HOUR }],
    [{ deadlineMs: HOUR }, { policy: 'not-created-yet' }],
  ])('resumes a saga that declared %j and now declares %j, which keeps its own limits', async (before, after) => {
    const { gid, policy, deadlineAtMs } = await deployed(before).run({ id: 1 }, { gid: newGid() });
    expect(await deployed(after).start({ id: 1 }, { gid })).toMatchObject({ resumed: true, policy, deadlineAtMs });
  });

  it('starts one saga if an old and a new instance send it at once', async () => {
    const gid = newGid();
    const results = await Promise.all([{}, { policy: 'standard' }].map((declared) => deployed(declared).run({}, { gid })));
    expect(results.filter(({ resumed }) => resumed)).toHaveLength(1);
  });

  it('resumes by name a saga that has started with its declared limits', async () => {
    const { gid, deadlineAtMs } = await deployed({ policy: 'standard', deadlineMs: HOUR }).start({ id: 1 }, { gid: newGid() });
    const repeated = await assent.handle('flows.order').start({ id: 1 }, { gid });
    expect(repeated).toMatchObject({ resumed: true, policy: { name: 'standard' }, deadlineAtMs });
  });

  it.each([
    ['another payload', (gid: string) => deployed({}).start({ id: 2 }, { gid })],
    ['an explicit policy', (gid: string) => deployed({}).start({ id: 1 }, { gid, policy: 'standard' })],
    ['an explicit deadline', (gid: string) => deployed({}).start({ id: 1 }, { gid, deadlineMs: HOUR })],
  ])('conflicts with %s', async (_what, repeat) => {
    const { gid } = await deployed({ policy: 'patient' }).start({ id: 1 }, { gid: newGid() });
    await expect(repeat(gid)).rejects.toMatchObject({ code: 'gid_conflict' });
  });

  it.each([
    [{}, 'sent'],
    [{ deadlineMs: HOUR }, 'failed'],
  ])('from the outbox, with the options %j, is %s', async (options, state) => {
    const { gid } = await deployed({}).start({}, { gid: newGid() });
    const repeated = deployed({ policy: 'patient', deadlineMs: HOUR }).build({}, { gid, ...options });
    await shop.transaction((tx) => shop.outbox.begin(tx, repeated));
    const headers = { authorization: `Bearer ${operatorKey}` };
    const listed = async () => (await shop.fetch(new Request(`http://localhost/assent/outbox?state=${state}`, { headers }))).text();
    await until(`the start is ${state}`, async () => (await listed()).includes(gid));
  });
});
