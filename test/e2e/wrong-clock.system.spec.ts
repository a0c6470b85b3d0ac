/** A coordinator on a machine whose clock is wrong, such as a virtual machine that was restored: it works by the clock of the database. */
import { SynchronizedClock } from '../../apps/coordinator/src/rest/handles.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';

const DAY_MS = 86_400_000;
/** A node's estimate of the database clock can be off by the duration of a query, which is long if the database stalls. */
const TOLERANCE_MS = 60_000;

/** The creation time that a UUIDv7 contains. */
const timeIn = (id: unknown) => new Date(Number.parseInt(String(id).replace('-', '').slice(0, 12), 16)).toISOString();

describe.each([
  ['ahead', 40],
  ['behind', -40],
])('A coordinator whose clock is 40 days %s', (_side, days) => {
  const folder = testFolder();
  const rightNow = Date.now.bind(Date);
  const startedMs = rightNow();
  const isNow = (time: unknown) =>
    Date.parse(String(time)) >= startedMs - TOLERANCE_MS && Date.parse(String(time)) <= rightNow() + TOLERANCE_MS;
  const saga = { name: 'order', pattern: 'saga', branches: [{ id: 'pay', contract: 'payment.charge', payload: {} }] };
  const environment = { ASSENT_PARTICIPANTS: 'payment=http://127.0.0.1:9' };
  let assent: TestCoordinator;

  beforeAll(async () => {
    const right = await startCoordinator(folder, environment);
    expect((await right.post('/v1/participants/payment/pause', { reason: 'first' })).status).toBe(200);
    await right.stop();
    jest.spyOn(Date, 'now').mockImplementation(() => rightNow() + days * DAY_MS);
    assent = await startCoordinator(folder, environment);
  });
  afterAll(async () => {
    await assent.stop();
    jest.restoreAllMocks();
    folder.remove();
  });

  it('begins a transaction for which the caller has sent no gid', async () => {
    const { status, body } = await assent.post('/v1/transactions', saga);
    expect(status).toBe(202);
    expect(isNow(timeIn(body.gid))).toBe(true);
  });

  it('gives jobs their times at once, and lists their age whatever the clock of the caller says', async () => {
    const { body } = await assent.post('/v1/jobs', { action: 'retry', query: { attention: 'parked' }, reason: 'a test' });
    expect(isNow(body.createdAt)).toBe(true);
    const path = `/v1/jobs/${String(body.id)}`;
    await until('the job has ended', async () => (await assent.get(path)).body.finishedAt !== null);
    expect(isNow((await assent.get(path)).body.finishedAt)).toBe(true);
    for (const command of [['list'], ['show', String(body.id)]]) {
      const { lines } = await runCommand({ ASSENT_URL: assent.url }, 'jobs', ...command);
      expect(lines.join('\n')).toMatch(/ \d+ m?s +a test/);
    }
  });

  it('sorts and dates the entries of the audit log by the clock of the database', async () => {
    expect((await assent.post('/v1/participants/payment/resume', { reason: 'second' })).status).toBe(200);
    expect((await assent.post('/v1/approval-rules', { action: 'force', role: 'operator' })).status).toBe(200);
    const items = (await assent.get('/v1/audit')).body.items as unknown as readonly { id: string; at: string; action: string }[];
    const actions = items.map(({ action }) => action);
    expect(actions.at(0)).toBe('approval_demanded');
    expect(actions).toContain('participant_resume');
    expect(items.filter(({ id, at }) => !isNow(timeIn(id)) || !isNow(at))).toEqual([]);
    expect(actions.at(-1)).toBe('participant_pause');
  });

  it('keeps the order of audit entries if the engine and the admin API estimate the clock differently', async () => {
    const estimate = jest.spyOn(SynchronizedClock.prototype, 'nowMs').mockImplementation(() => rightNow() - 30_000);
    await assent.post('/v1/participants/payment/pause', { reason: 'third' });
    await assent.post('/v1/approval-rules', { action: 'settle', role: 'operator' });
    await assent.post('/v1/participants/payment/resume', { reason: 'fourth' });
    estimate.mockRestore();
    const items = (await assent.get('/v1/audit?limit=3')).body.items as unknown as readonly { at: string; action: string }[];
    expect(items.map(({ action }) => action)).toEqual(['participant_resume', 'approval_demanded', 'participant_pause']);
    expect(items.toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at))).toEqual(items);
  });
});
