/** What the coordinator of a released build has stored and said. Each folder is named after the commit of that build, and never changes. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { sqliteDriver } from '@assent/database/sqlite';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from '../e2e/support/coordinators.js';
import { ScriptedParticipant } from '../e2e/support/scripted-participant.js';
import { until } from '../support/until.js';
import { differences } from './differences.js';

const folders = readdirSync(__dirname).filter((name) => existsSync(join(__dirname, name, 'coordinator.sqlite.gz')));
const unzip = (build: string, file: string) => gunzipSync(readFileSync(join(__dirname, build, file)));

/** Those of the recorded branches. */
const participants = ['probe', 'odd'];
const KEY = `whsec_${Buffer.alloc(32, 'key').toString('base64')}`;

/** Undecided transactions would time out a month after the recording. */
function removeDeadlines(file: string): void {
  const database = new (sqliteDriver())(file);
  database.exec("UPDATE retry_policy SET deadline_ms = NULL WHERE name = 'quick'; UPDATE global_transaction SET due_at = NULL");
  database.close();
}

describe.each(folders)('what the build %s has stored', (build) => {
  let folder: TestFolder;
  let coordinator: TestCoordinator;
  let probe: ScriptedParticipant;

  beforeAll(async () => {
    folder = testFolder();
    probe = await ScriptedParticipant.start();
    probe.key = KEY;
    const file = join(folder.path, 'stored.sqlite');
    writeFileSync(file, unzip(build, 'coordinator.sqlite.gz'));
    removeDeadlines(file);
    coordinator = await startCoordinator(folder, {
      ASSENT_DATABASE_URL: `sqlite:${file}`,
      ASSENT_PARTICIPANTS: participants.map((name) => `${name}=${probe.url}`).join(','),
      ASSENT_PARTICIPANT_KEYS: participants.map((name) => `${name}=${KEY}`).join(','),
    });
  });
  afterAll(async () => {
    await coordinator.stop();
    await probe.stop();
    folder.remove();
  });

  const answers = JSON.parse(unzip(build, 'rest.json.gz').toString()) as Readonly<Record<string, unknown>>;

  it.each(Object.keys(answers))('is shown as before: GET %s', async (path) => {
    const { body } = await coordinator.get(path);
    expect(differences(answers[path], body)).toEqual([]);
  });

  it('goes on: what is parked, paused or open commits, and the audit log is continued', async () => {
    const act = (gid: string, action: string) =>
      coordinator.post(`/v1/transactions/${gid}/actions/${action}`, { reason: 'the probe is back' });
    expect([(await act('parked', 'retry')).status, (await act('parked-forward', 'retry')).status]).toEqual([200, 200]);
    expect((await act('paused', 'resume')).status).toBe(200);
    await act('paused', 'retry');
    expect((await coordinator.post('/v1/transactions/active/submit', { branches: ['a'] })).status).toBeLessThan(300);
    for (const gid of ['parked', 'parked-forward', 'paused', 'active'])
      await until(`${gid} is committed`, async () => (await coordinator.get(`/v1/transactions/${gid}`)).body.status === 'committed');
    expect((await coordinator.get('/v1/audit/verify')).body).toMatchObject({ holds: true });
  });
});
