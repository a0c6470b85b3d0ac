/** The coordinator's database loses commits: the alarm at the start, `assent restored --keep` and `assent recover`. */

import { until } from '../support/until.js';
import { ForgetfulTheatre } from './support/forgetful-theatre.js';

const HOUR_MS = 3_600_000;

let theatre: ForgetfulTheatre;

const register = (gid: string, id: string) =>
  theatre.post(`/v1/transactions/${gid}/branches`, { id, contract: 'theatre.seat', timeoutMs: 60_000 });

async function beginTcc(): Promise<string> {
  const gid = await theatre.begin({ pattern: 'tcc', driver: 'initiator', deadlineMs: HOUR_MS, branches: [] });
  await register(gid, 'first');
  return gid;
}

const resendTimeIn = ({ output }: { readonly output: string }) => Date.parse(/"since": "(.*?)"/.exec(output)?.[1] ?? '');

beforeEach(async () => {
  theatre = await ForgetfulTheatre.open();
  await theatre.order('saga', 'print');
  const isChecked = async () => (await theatre.query("SELECT 1 FROM housekeeping WHERE name LIKE 'checked:%'")).length > 0;
  await until('the service has answered a check', isChecked);
});
afterEach(() => theatre.close());

it('raises the alarm at the start, and all commands go back to its time although traffic has continued', async () => {
  const setBack = await theatre.backUp();
  expect(theatre.alarms('lost_commits')).toEqual([]);
  const gid = await theatre.order('saga', 'print');
  await setBack();
  await theatre.query('UPDATE coordinator_node SET seen_at = seen_at - ?', [3 * HOUR_MS]);
  const lossAtMs = Date.now() - 3 * HOUR_MS;
  await theatre.start();
  expect(theatre.alarms('lost_commits')).toEqual([expect.stringMatching(`${gid}.*assent restored --keep`)]);
  expect(await theatre.problem('lost_commits')).toContain('assent restored --keep');
  await theatre.untilUnrecovered('lost_commits', 1);
  await theatre.order('saga', 'print');

  expect(resendTimeIn(await theatre.command('recover', '--dry-run'))).toBeLessThan(lossAtMs);
  await theatre.assent.stop();
  await theatre.query("UPDATE coordinator_node SET state = 'alive', seen_at = ?", [Date.now() + HOUR_MS]);
  expect(await theatre.command('restored', '--keep')).toEqual({ code: 1, output: expect.stringContaining('Stop all coordinators') });
  await theatre.query('UPDATE coordinator_node SET seen_at = ?', [Date.now() - 10_000]);
  expect(resendTimeIn(await theatre.command('restored', '--keep'))).toBeLessThan(lossAtMs);
  await theatre.query("UPDATE coordinator_node SET state = 'stopped'");
  expect(resendTimeIn(await theatre.command('restored'))).toBeLessThan(lossAtMs);
  await theatre.start();
  expect(theatre.alarms('lost_commits')).toHaveLength(1);
  await theatre.untilUnrecovered('lost_commits', 0);
});

it('raises the alarm again for a second loss after a recovered one', async () => {
  for (let loss = 1; loss <= 2; loss += 1) {
    const setBack = await theatre.backUp();
    const before = theatre.alarms('lost_commits').length;
    await theatre.order('saga', 'print');
    await setBack();
    await theatre.start();
    expect(theatre.alarms('lost_commits')).toHaveLength(before + 1);
    await theatre.recover();
    await theatre.untilUnrecovered('lost_commits', 0);
  }
});

it('names another coordinator as a cause of the alarm, and is quiet once its advice is followed', async () => {
  await theatre.assent.stop();
  await theatre.start({ ASSENT_DATABASE_URL: `sqlite:${theatre.file}.other` });
  await theatre.order('saga', 'print');
  await theatre.assent.stop();
  await theatre.start();
  const advice = /a coordinator with another database.*ASSENT_RECONCILE_EXCEPT, which turns off/;
  expect(theatre.alarms('lost_commits')).toEqual([expect.stringMatching(advice)]);
  expect(await theatre.problem('lost_commits')).toMatch(advice);

  await theatre.assent.stop();
  await theatre.start({ ASSENT_RECONCILE_EXCEPT: 'theatre' });
  expect(await theatre.recover()).toMatchObject({ code: 0 });
  await theatre.untilUnrecovered('lost_commits', 0);
  expect(theatre.alarms('lost_commits')).toHaveLength(1);
});

it('does not refund a listed saga that has shipped, although its deadline has passed', async () => {
  await theatre.post('/v1/participants/theatre/pause');
  const branches = [
    { id: 'charge', contract: 'theatre.print' },
    { id: 'ship', contract: 'theatre.curtain', pivot: true },
  ];
  const gid = await theatre.begin({ pattern: 'saga', deadlineMs: HOUR_MS, branches });
  const setBack = await theatre.backUp();
  await theatre.post('/v1/participants/theatre/resume');
  await theatre.untilStatus(gid, 'committed');
  await setBack();
  await theatre.query('UPDATE global_transaction SET created_at = created_at - ?, due_at = 1 WHERE gid = ?', [2 * HOUR_MS, gid]);

  const first = await theatre.command('restored', '--keep');
  expect(first.output).not.toContain('wait for a lock');
  expect(await theatre.command('restored', '--keep')).toEqual({ code: 0, output: first.output });
  await theatre.start();
  await theatre.post('/v1/participants/theatre/resume');
  expect(await theatre.recover()).toEqual({ code: 0, output: expect.stringContaining('1 held transaction resumed') });
  await theatre.untilStatus(gid, 'committed');
  expect(await theatre.service.effects(gid)).toEqual(['action', 'action']);
  expect(await theatre.problem('lost_commits')).toBeUndefined();
});

it('resumes or commits what the records allow, and names the rest', async () => {
  const [waiting, signalled, resent] = [await theatre.checkout(), await theatre.checkout(), await theatre.checkout()];
  const [pausedBefore, inline] = [await theatre.checkout(), await theatre.checkout('seat', { hasInlineStep: true })];
  const [confirmed, grown] = [await beginTcc(), await beginTcc()];
  expect(await theatre.command('pause', pausedBefore, '--reason', 'suspected fraud')).toMatchObject({ code: 0 });
  const setBack = await theatre.backUp();
  for (const gid of [signalled, resent]) await theatre.pay(gid);
  await theatre.post(`/v1/transactions/${confirmed}/submit`, { branches: ['first'] });
  for (const gid of [signalled, resent, confirmed]) await theatre.untilStatus(gid, 'committed');
  await register(grown, 'second');
  const [unknownDone, unknownReserved] = [await theatre.order('saga', 'print'), await theatre.checkout()];
  await setBack();
  await theatre.command('restored', '--keep');
  await theatre.start();
  await theatre.pay(resent);

  await theatre.command('recover', '--dry-run');
  expect(await theatre.show(confirmed)).toMatchObject({ status: 'active', paused: true });
  const { code, output } = await theatre.recover();
  expect(code).toBe(1);
  expect(output).toMatch(new RegExp(`${signalled}.*waits for a signal.*theatre has ship done`));
  expect(output).toMatch(new RegExp(`${grown}.*theatre has second reserved`));
  expect(output).toMatch(new RegExp(`${unknownReserved}.*Reserved.*${unknownDone}.*Done`, 's'));
  for (const gid of [resent, confirmed]) await theatre.untilStatus(gid, 'committed');
  expect(await theatre.show(waiting)).toMatchObject({ status: 'active', paused: false });
  const left = [signalled, pausedBefore, inline, grown];
  for (const gid of left) expect(await theatre.show(gid)).toMatchObject({ status: 'active', paused: true });
  await theatre.reconcile();
  const named = Object.fromEntries(left.map((gid) => [gid, 'left_paused']));
  expect(await theatre.findings()).toEqual({ ...named, [unknownDone]: 'unknown', [unknownReserved]: 'unknown' });
});

it('ends a TCC transaction as a whole once its unknown reservation is registered again', async () => {
  const [halfConfirmed, undecided] = [await beginTcc(), await beginTcc()];
  const both = [halfConfirmed, undecided];
  const setBack = await theatre.backUp();
  for (const gid of both) await register(gid, 'second');
  await theatre.post(`/v1/transactions/${halfConfirmed}/submit`, { branches: ['first', 'second'], wait: 'final', timeoutMs: 60_000 });
  await setBack();
  await theatre.service.transactions.run(async (manager) => {
    for (const table of ['branch_barrier', 'effect'])
      await manager.query(`DELETE FROM ${table} WHERE branch = 'second' AND op = 'confirm'`);
  });
  await theatre.command('restored', '--keep');
  await theatre.start();
  expect((await theatre.recover()).output).toMatch(/Register that before you abort.*theatre has first done, theatre has second reserved/);

  for (const gid of both) await theatre.post(`/v1/transactions/${gid}/branches`, { id: 'second', contract: 'theatre.seat', run: 'self' });
  expect(await theatre.recover()).toMatchObject({ code: 0 });
  await theatre.post(`/v1/transactions/${undecided}/abort`, { wait: 'final', timeoutMs: 60_000 });
  await theatre.untilStatus(halfConfirmed, 'committed');
  expect((await theatre.service.effects(halfConfirmed)).sort()).toEqual(['confirm', 'confirm', 'try', 'try']);
  expect((await theatre.service.effects(undecided)).sort()).toEqual(['cancel', 'cancel', 'try', 'try']);
  expect(await theatre.findings()).toEqual({});
});

it('tells the operator not to wait for messages that need the lock of a held saga', async () => {
  const code = { contract: 'theatre.checkout', payload: { place: 'seat' } };
  await theatre.begin({ pattern: 'saga', code, lock: 'row-1', wait: 'suspended', timeoutMs: 60_000 });
  await theatre.assent.stop();
  expect((await theatre.command('restored', '--keep')).output).toContain('Do not wait for messages that wait for a lock');
  await theatre.start();
});

it('does not ship a checkout whose abort was lost, and names one that shipped before the operator reacted', async () => {
  const [waiting, shipped] = [await theatre.checkout(), await theatre.checkout()];
  const setBack = await theatre.backUp();
  for (const gid of [waiting, shipped]) await theatre.post(`/v1/transactions/${gid}/abort`, { wait: 'final', timeoutMs: 60_000 });
  await setBack();
  await theatre.start();
  await theatre.pay(shipped);
  await theatre.untilStatus(shipped, 'committing');
  await theatre.assent.stop();
  await theatre.command('restored', '--keep');
  await theatre.start();
  await theatre.pay(waiting);

  for (const { code, output } of [await theatre.command('recover', '--dry-run'), await theatre.recover()]) {
    expect(code).toBe(1);
    for (const gid of [waiting, shipped]) expect(output).toMatch(new RegExp(`${gid}.*has rolled it back`));
    expect(output).not.toContain('held transaction');
  }
  await theatre.post('/v1/findings/accept', { participant: 'theatre', class: 'not_repeated', reason: 'checked' });
  expect((await theatre.recover()).output).toMatch(/Abort those .* then resume all/);
  expect(await theatre.show(waiting)).toMatchObject({ status: 'active', paused: true });
  for (const action of ['abort', 'resume'])
    expect(await theatre.command(action, waiting, '--reason', 'it was cancelled')).toMatchObject({ code: 0 });
  await theatre.untilStatus(waiting, 'aborted');
  expect(await theatre.service.effects(waiting)).toEqual(['try', 'cancel']);
});

it('names the effects of transactions that were aborted before the operator reacted', async () => {
  const gid = await beginTcc();
  const empty = await theatre.begin({ pattern: 'tcc', driver: 'initiator', deadlineMs: HOUR_MS, branches: [] });
  const setBack = await theatre.backUp();
  await register(empty, 'first');
  await theatre.post(`/v1/transactions/${gid}/submit`, { branches: ['first'], wait: 'final', timeoutMs: 60_000 });
  await setBack();
  await theatre.start();
  for (const one of [gid, empty]) await theatre.post(`/v1/transactions/${one}/abort`, {});

  expect(await theatre.recover()).toEqual({ code: 1, output: expect.stringMatching(`${empty}.*unknown.*\n${gid}.*contradiction`) });
});
