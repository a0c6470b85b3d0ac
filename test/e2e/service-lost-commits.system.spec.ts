/** A service loses commits: the alarm, `assent recover`, and what reconciliation reports. */
import { Latch } from '../../libs/participant/test/support/latch.js';
import { KEY } from '../../libs/participant/test/support/running-service.js';
import { until } from '../support/until.js';
import { ForgetfulTheatre, Parcel } from './support/forgetful-theatre.js';

const ALARM = 'participant_lost_commits';
const DAY_MS = 86_400_000;

let theatre: ForgetfulTheatre;
const effects = (gid: string) => theatre.service.effects(gid);
const accept = (kind: string) => theatre.post('/v1/findings/accept', { participant: 'theatre', class: kind, reason: 'corrected' });

async function age(gid: string, days: number): Promise<void> {
  await theatre.query('UPDATE global_transaction SET created_at = created_at - ? WHERE gid = ?', [days * DAY_MS, gid]);
  await theatre.service.transactions.run((manager) =>
    manager.query('UPDATE branch_barrier SET begun_at = begun_at - ? WHERE gid = ?', [days * DAY_MS, gid]),
  );
}

beforeEach(async () => {
  theatre = await ForgetfulTheatre.open({ formerly: ['opera'] });
});
afterEach(() => theatre.close());

it('raises the alarm at the next call, and gives a waiting checkout its reservation back only on command', async () => {
  const gid = await theatre.checkout();
  await theatre.lose([gid]);
  await theatre.order('tcc', 'seat');
  await until('Now shows the alarm', async () => (await theatre.problem(ALARM))?.includes('assent recover') === true);
  expect(theatre.alarms(ALARM)).toEqual([expect.stringMatching(`theatre has lost the try of ${gid}, .* at 20.*assent recover`)]);
  await theatre.untilUnrecovered(ALARM, 1);
  await theatre.untilUnrecovered('lost_commits', 0);

  const dryRun = await theatre.command('recover', '--dry-run');
  expect(dryRun).toEqual({ code: 0, output: expect.stringContaining(`${gid}  theatre  seat  try`) });
  expect(await effects(gid)).toEqual([]);
  expect(await theatre.query('SELECT id FROM audit_log UNION SELECT id FROM reconciliation_finding')).toEqual([]);

  await theatre.post('/v1/participants/theatre/pause');
  expect(await theatre.recover()).toEqual({ code: 0, output: expect.stringContaining('1 lost call repeated') });
  await theatre.post('/v1/participants/theatre/resume');
  await theatre.pay(gid);
  await theatre.untilStatus(gid, 'committed');
  expect((await effects(gid)).sort()).toEqual(['action', 'action', 'confirm', 'try']);
  await until('the alarm has ended', async () => (await theatre.problem(ALARM)) === undefined);
  await theatre.untilUnrecovered(ALARM, 0);
});

it('fails a recovery if a service that has shown its records answers 404, and skips one that never has', async () => {
  await theatre.order('tcc', 'seat');
  await theatre.reconcile();
  const noRoute = `${await theatre.service.app.getUrl()}/no-route`;
  await theatre.assent.stop();
  await theatre.start({ ASSENT_PARTICIPANTS: `theatre=${noRoute},mail=${noRoute}` });

  const { code, output } = await theatre.recover();
  expect(output).toContain('theatre was not compared to the end');
  expect(output).toContain('were not compared: mail.');
  expect(code).toBe(1);
});

it('repeats calls in their original order, and no forward call of a branch that was rolled back', async () => {
  const [cancelled, forgotten] = [await theatre.checkout('box'), await theatre.checkout()];
  for (const gid of [cancelled, forgotten]) await theatre.post(`/v1/transactions/${gid}/abort`, { wait: 'final', timeoutMs: 60_000 });
  const buyer = await theatre.order('tcc', 'box');
  await theatre.lose([cancelled], 'cancel');
  await theatre.lose([buyer, forgotten]);

  expect(await theatre.recover()).toMatchObject({ code: 0 });
  expect((await effects(buyer)).sort()).toEqual(['confirm', 'try']);
  expect(await effects(forgotten)).toEqual([]);
});

it('reports waiting and long sagas in a reconciliation, and recovers them and a confirm that lacks its try', async () => {
  const [long, stuck] = [await theatre.checkout(), await theatre.checkout()];
  await theatre.pay(long);
  await theatre.untilStatus(long, 'committed');
  await age(long, 8);
  await theatre.lose([long], 'confirm');
  await theatre.lose([stuck]);
  await theatre.reconcile();
  expect(await theatre.findings()).toEqual({ [long]: 'lost_call', [stuck]: 'lost_call' });
  expect(await theatre.problem('findings')).toContain('assent recover --since');
  await theatre.pay(stuck);
  await until('its confirm is rejected', async () => JSON.stringify(await theatre.show(stuck)).includes('not_prepared'));

  expect(await theatre.recover()).toMatchObject({ code: 0 });
  await theatre.untilStatus(stuck, 'committed');
  expect(await effects(long)).toContain('confirm');
  expect(await theatre.findings()).toEqual({});
});

it('lists what it cannot repeat, pauses the unfinished, and keeps the findings until they are accepted', async () => {
  const soldAgain = await theatre.checkout('box');
  const parcel = await theatre.order('saga', 'parcel');
  const [erased, purged] = [await theatre.order('saga', 'print'), await theatre.order('saga', 'print')];
  await theatre.post(`/v1/transactions/${erased}/erase`);
  await age(purged, 40);
  await theatre.lose([soldAgain, parcel, erased, purged]);
  await theatre.order('tcc', 'box');

  const { code, output } = await theatre.recover();
  expect(code).toBe(1);
  expect(output).toMatch(new RegExp(`${soldAgain}.*SOLD_OUT.\n${parcel}.*another result.*\n${erased}.*erased.*\n${purged}.*purged`));
  expect(output).not.toContain('Accept a lost_call');
  expect(await theatre.show(soldAgain)).toMatchObject({ status: 'active', paused: true });

  await theatre.reconcile();
  const expected = { [soldAgain]: 'not_repeated', [parcel]: 'result_changed', [erased]: 'not_repeated', [purged]: 'not_repeated' };
  expect(await theatre.findings()).toEqual(expected);
  await accept('not_repeated');
  await accept('result_changed');
  await theatre.reconcile();
  expect(await theatre.recover()).toEqual({ code: 0, output: expect.stringContaining('0 lost calls') });
  expect(await theatre.findings()).toEqual({});
  expect(await effects(parcel)).toEqual(['action']);
  expect(await effects(purged)).toEqual([]);
});

it('repeats a listed call once its cause is removed, even if that takes a day', async () => {
  const gid = await theatre.order('tcc', 'box', 'seat');
  await theatre.lose([gid]);
  const rival = await theatre.checkout('box');
  expect(await theatre.recover()).toEqual({ code: 1, output: expect.stringContaining('SOLD_OUT') });
  await theatre.post(`/v1/transactions/${rival}/abort`, { wait: 'final', timeoutMs: 60_000 });
  await theatre.query('UPDATE global_transaction SET finished_at = finished_at - ? WHERE gid = ?', [DAY_MS, gid]);

  expect(await theatre.recover()).toMatchObject({ code: 0 });
  expect((await effects(gid)).sort()).toEqual(['confirm', 'confirm', 'try', 'try']);
  expect(await theatre.findings()).toEqual({});
});

it('leaves the calls that it has withheld to no repair, and warns against accepting them', async () => {
  const reserved = await theatre.order('tcc', 'box', 'seat');
  await theatre.lose([reserved], 'confirm');
  await theatre.service.transactions.run(async (manager) => {
    for (const table of ['branch_barrier', 'effect']) await manager.query(`DELETE FROM ${table} WHERE branch = 'box'`);
  });
  const unpaid = await theatre.checkout('box');
  await theatre.pay(unpaid);
  await theatre.untilStatus(unpaid, 'committed');
  await theatre.lose([unpaid]);
  await theatre.order('tcc', 'box');
  expect(await theatre.recover()).toEqual({ code: 1, output: expect.stringContaining('Accept a lost_call only if it must never be') });

  const run = await theatre.reconcile();
  for (const kind of ['unconfirmed', 'missing']) {
    const repair = theatre.post(`/v1/reconciliations/${run}/repair`, { class: kind, reason: 'a test' });
    await expect(repair).rejects.toThrow('nothing_to_repair');
  }
  expect(await effects(reserved)).toEqual(['try']);
  expect(await effects(unpaid)).toEqual([]);

  await accept('not_repeated');
  expect(await theatre.recover()).toMatchObject({ code: 0 });
  expect((await effects(reserved)).sort()).toEqual(['confirm', 'try']);
  expect(await effects(unpaid)).toEqual(['action', 'action']);
});

it('reclassifies a lost call that no recovery has seen, once its outcome can be compared', async () => {
  const gid = await theatre.order('tcc', 'seat');
  await theatre.lose([gid], 'confirm');
  await age(gid, 8);
  await theatre.reconcile();
  expect(await theatre.findings()).toEqual({ [gid]: 'lost_call' });
  await age(gid, -8);
  await theatre.reconcile();
  expect(await theatre.findings()).toEqual({ [gid]: 'unconfirmed' });
});

it('notices a changed result although the coordinator stopped before the response', async () => {
  const gid = await theatre.order('saga', 'parcel');
  await theatre.lose([gid]);
  const [step, latch] = [theatre.service.app.get(Parcel), new Latch()];
  step.beforeCommit = () => latch.opened;
  await theatre.post('/v1/recovery');
  await until('the call is repeated', () => step.packed === 2);
  await theatre.assent.stop();
  latch.open();
  await theatre.start();

  expect(await theatre.recover()).toEqual({ code: 1, output: expect.stringMatching(`${gid}.*result_changed`) });
  expect(await effects(gid)).toEqual(['action']);
});

it('shows one missing branch in Now, and logs that its repair has changed the result', async () => {
  await theatre.lose([await theatre.order('saga', 'parcel')]);
  const run = await theatre.reconcile();
  expect(await theatre.problem('findings')).toContain('1 missing');
  await theatre.post(`/v1/reconciliations/${run}/repair`, { class: 'missing', reason: 'a test' });
  await until('the change is logged', () => theatre.log.some(({ code }) => code === 'result_changed'));
});

it('repeats the calls that a service acknowledged under its former name', async () => {
  await theatre.assent.stop();
  await theatre.start({ ASSENT_PARTICIPANTS: `opera=${await theatre.service.app.getUrl()}`, ASSENT_PARTICIPANT_KEYS: `opera=${KEY}` });
  const gid = await theatre.begin({ pattern: 'saga', branches: [{ id: 'a', contract: 'opera.print' }], wait: 'final', timeoutMs: 60_000 });
  await theatre.assent.stop();
  await theatre.start();
  await theatre.lose([gid]);

  expect(await theatre.recover()).toMatchObject({ code: 0 });
  expect(await effects(gid)).toEqual(['action']);
});

it('repeats nothing and raises no alarm on a healthy system under traffic', async () => {
  let isOver = false;
  const customer = async (place: string) => {
    while (!isOver) await theatre.order('tcc', ...new Set(['seat', place]));
  };
  await theatre.checkout();
  const traffic = Promise.all(['seat', 'box', 'box'].map(customer));
  await theatre.order('saga', 'print');
  const result = await theatre.recover();
  isOver = true;
  await traffic;
  expect(result).toEqual({ code: 0, output: expect.stringContaining('0 lost calls') });
  expect(theatre.alarms(ALARM)).toEqual([]);
});

it('refuses a recovery without a reason, or with a time that is invalid or in the future', async () => {
  expect(await theatre.command('recover')).toMatchObject({ code: 2 });
  for (const body of [{}, { dryRun: true, since: 'yesterday' }, { dryRun: true, since: '2999-01-01T00:00:00Z' }]) {
    expect((await theatre.assent.post('/v1/recovery', body)).body.code).toBe('invalid_request');
  }
});
