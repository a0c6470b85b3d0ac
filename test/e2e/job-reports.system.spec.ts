/** Jobs say what they have not done, and keep the order of a lock. */
import { openTransactionStore } from '@assent/store';
import { type Job, JobTable } from '../../apps/coordinator/src/admin/jobs/job-table.js';
import { anAudit } from '../contract/support/rows.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import { BrokenShop, historyIn, type Report, requests } from './support/broken-shop.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';

/** Gids whose alphabetical order is not that of their arrival. */
const idsOf = (name: string, count: number) => Array.from({ length: count }, (_, index) => `${name}-${(index * 7) % 10}-${index}`);
const codesOf = ({ items }: Report) => items.map(({ state, code = state }) => code);

/** A stored job that was stopped before its search, and collects the newest saga first. */
const stored: Job = {
  ...{ id: 'stored', action: 'rerun', request: '{"query":{"name":"stored"},"parameters":{}}', reason: 'fixed', principal: 'ada' },
  ...{ role: 'operator', state: 'stopped', cause: 'stopped by ada', perSecond: 500, total: 0, position: null, canaryEnd: null },
  ...{ createdAtMs: Date.now(), finishedAtMs: Date.now() },
};

describeOn([inMatrix(coordinatorSqlite), coordinatorServer], 'A job', (dbms) => {
  const ground = groundOn(dbms);
  let shop: BrokenShop;
  beforeAll(async () => {
    const { store, dataSource } = await openTransactionStore({ url: ground().url, leaseMs: 5_000 });
    await new JobTable(dataSource).create(stored, anAudit(''));
    await store.close();
    shop = await BrokenShop.start(ground());
  });
  afterAll(() => shop.stop());
  beforeEach(() => {
    shop.isBroken = true;
    shop.service.calls.length = 0;
  });

  const cli = (...args: string[]) => runCommand({ ASSENT_URL: shop.assent.url }, ...args);
  const get = async (gid: string) => (await shop.assent.get(`/v1/transactions/${gid}`)).body;
  const approve = (gid: string) => shop.assent.post(`/v1/transactions/${gid}/actions/signal`, { name: 'approval', reason: 'fine' });
  const dryRun = async (job: object) => (await shop.assent.post('/v1/jobs', { ...job, reason: 'look', dryRun: true })).body;
  const start = (gid: string, contract: string) =>
    shop.assent.post('/v1/transactions', { gid, name: gid, pattern: 'saga', policy: 'brief', branches: [], code: { contract } });

  it('is refused, like its dry run, if a filter is null', async () => {
    const job = { action: 'abort', query: { name: 'nobody', key: null, gids: null }, reason: 'cancelled', perSecond: null };
    const refusal = { code: 'invalid_request', detail: expect.stringContaining('key, gids') };
    expect(await dryRun(job)).toMatchObject(refusal);
    expect(await shop.assent.post('/v1/jobs', job)).toMatchObject({ status: 422, body: { ...refusal, pointer: '/query/key' } });
    expect(await dryRun({ ...job, query: { name: 'nobody' } })).toMatchObject({ outcome: 'dry_run' });
  });

  it.each([
    ['--status', 'active', 'aborted'],
    ['--aborted-by', 'error', 'deadline'],
  ])('prints the combined list of a repeated %s on standard error', async (flag, first, second) => {
    const begin = ['jobs', 'begin', 'abort', '--name', 'nobody', '--reason', 'cancelled', '--dry-run'];
    const repeated = await cli(...begin, flag, first, flag, second);
    expect(repeated.complaint).toContain(`combined into ${flag} ${first},${second}`);
    const listed = await cli(...begin, flag, `${first},${second}`);
    expect(listed.complaint).not.toContain('combined');
  });

  it('counts the doubts of its whole selection in a dry run, which stays valid when they are accepted', async () => {
    const ids = idsOf('counted', 8);
    for (const [index, id] of ids.entries()) await shop.place({ id, first: index < 6 ? undefined : 'gift' }, { name: 'counted' });
    const begin = ['jobs', 'begin', 'rerun', '--name', 'counted', '--aborted-by', 'error', '--aborted-by', 'deadline', '--reason', 'fixed'];
    const { lines, complaint } = await cli(...begin, '--accept', '', '--dry-run');
    expect(lines.join('\n')).toContain('Examined all 8. Expected: 6 started, 0 with nothing to do, 2 failed.');
    expect(lines.join('\n')).toMatch(new RegExp(`step:shop.gift/voucher +2 +no +${ids[6]}`));
    expect(complaint).not.toContain('Warning');
    await shop.place({ id: 'counted-late' }, { name: 'counted' });
    shop.isBroken = false;
    const selection = /--selection (\S+)/.exec(complaint)![1]!;
    const begun = await cli(...begin, '--accept', 'step:shop.gift/*', '--accept', 'lock', '--selection', selection, '--json');
    const { items } = await shop.reportOf((JSON.parse(begun.lines.join()) as Report).id);
    expect(items).toMatchObject(ids.map((gid) => ({ gid, state: 'done' })));
    await shop.settle('counted');
  });

  it('runs nothing in doubt without accept, and only the corrected attempt once its step is accepted', async () => {
    for (const id of ['mistyped', 'corrected']) await shop.place({ id, first: 'mail' }, { name: 'twice', key: 'order-7' });
    shop.isBroken = false;
    expect(codesOf(await shop.rerun('twice'))).toEqual(['rerun_in_doubt', 'rerun_in_doubt']);
    expect(shop.effectsOf('pay')).toEqual([]);

    const begun = await cli('jobs', 'begin', 'rerun', '--name', 'twice', '--accept', 'step:mail', '--reason', 'fixed', '--json');
    const job = await shop.reportOf((JSON.parse(begun.lines.join()) as Report).id);
    await shop.settle('twice');
    expect(shop.effectsOf('pay')).toEqual(['corrected']);
    const shown = (await cli('jobs', 'show', job.id)).lines.join('\n');
    expect(shown).toMatch(/1 started, 0 with nothing to do, 1 failed.*mistyped +rerun_in_doubt.*accept: key/s);
    const single = await cli('rerun', 'mistyped', '--accept', 'key', '--accept', 'step:mail', '--reason', 'separate', '--dry-run');
    expect(single.lines.join()).toContain('Doubts: key, step:mail');
  });

  it('of an older version is continued from old to new', async () => {
    for (const id of idsOf('stored', 4)) await shop.place({ id }, { name: 'stored', lock: { name: 'stored', ifHeld: 'wait' } });
    shop.isBroken = false;
    await shop.retry(stored);
    await shop.settle('stored');
    expect(shop.effectsOf('pay')).toEqual(idsOf('stored', 4));
  });

  it('refuses a word that can be no doubt', async () => {
    const refused = await dryRun({ action: 'rerun', query: { name: 'x' }, parameters: { accept: ['mail'] } });
    expect(refused).toMatchObject({ code: 'invalid_request', detail: expect.stringContaining('step:ID') });
  });

  it('tries five sagas that start, and those that abort again keep their place in the next job', async () => {
    const lock = { name: 'again', ifHeld: 'wait' };
    for (const id of idsOf('skipped', 6)) await shop.place({ id, first: 'mail' }, { name: 'again' });
    for (const id of idsOf('again', 7)) await shop.place({ id }, { name: 'again', lock });
    for (const accept of [['key'], []])
      await dryRun({ action: 'rerun', query: { name: 'again', abortedBy: 'error' }, parameters: { accept } });
    const stopped = await shop.rerun('again', []);
    expect(stopped).toMatchObject({ state: 'stopped', cause: expect.stringContaining('failed_again'), counts: { pending: 2 } });
    shop.isBroken = false;
    await shop.rerun('again', []);
    expect(shop.effectsOf('pay')).toEqual(idsOf('again', 7));
  });

  it('still lists a rerun that has aborted again after a retry', async () => {
    await shop.place({ id: 'relapse' }, { name: 'relapse' });
    const stopped = await shop.rerun('relapse', []);
    const retried = await shop.retry(stopped);
    expect(retried).toMatchObject({ state: 'finished', items: [{ state: 'failed', detail: expect.stringContaining('Rerun that one') }] });
  });

  it('starts nothing while a rejecting lock is held, and runs chosen sagas in order after a retry', async () => {
    const guarded = { name: 'guard', lock: { name: 'guard', ifHeld: 'reject' } };
    const gids = idsOf('guard', 4);
    for (const id of gids) await shop.place({ id }, guarded);
    await shop.begin({ id: 'checkout', first: 'approval' }, guarded);
    shop.isBroken = false;
    const job = await shop.job({ action: 'rerun', query: { gids }, parameters: { accept: [] } });
    expect(codesOf(job)).toEqual(Array(4).fill('lock_held'));
    await shop.assent.post('/v1/transactions/checkout/abort', { reason: 'cancelled', wait: 'final' });
    await shop.retry(job);
    await shop.settle('guard');
    expect(shop.effectsOf('pay')).toEqual(gids);
  });

  it('lets the others queue behind a rerun that keeps its lock, and an abort reaches the rerun', async () => {
    const locked = { name: 'slow', lock: { name: 'slow', ifHeld: 'wait' } };
    await shop.begin({ id: 'holder', first: 'approval' }, locked);
    await approve('holder');
    for (const id of idsOf('slow', 2)) await shop.place({ id }, locked);
    shop.isBroken = false;
    const job = await shop.job({ action: 'rerun', query: { name: 'slow' }, parameters: { accept: ['signal:approval'] } });
    expect([codesOf(job), shop.effectsOf('pay')]).toEqual([['done', 'done', 'done'], []]);
    const abortJob = { action: 'abort', query: { gids: ['holder'] } };
    expect(await dryRun(abortJob)).toMatchObject({ expected: { failed: 1 } });
    expect(await shop.job(abortJob)).toMatchObject({ state: 'finished', items: [{ state: 'failed', code: 'already_rerun' }] });
    const aborted = await shop.assent.post('/v1/transactions/holder/abort', { reason: 'cancelled' });
    expect(aborted.body.rerunOf).toBe('holder');
    await shop.settle('slow');
    expect(await dryRun(abortJob)).toMatchObject({ expected: { repeated: 1 } });
    expect(shop.effectsOf('pay')).toEqual(idsOf('slow', 2));
    expect((await shop.assent.post('/v1/transactions/slow-0-0/abort', { reason: 'too late' })).status).toBe(409);
  }, 180_000);

  async function queueUp(name: string): Promise<void> {
    const locked = { name, lock: { name, ifHeld: 'wait' } };
    shop.isBroken = false;
    await shop.begin({ id: name, first: 'approval' }, locked);
    for (const id of idsOf(name, 9)) await shop.begin({ id }, locked);
  }

  it('resumes the waiters of a lock in their order, and is not stopped by an older saga that has finished', async () => {
    await queueUp('paused');
    await shop.job({ action: 'pause', query: { gids: idsOf('paused', 9) } });
    const signalled = await shop.job({ action: 'signal', query: { gids: ['paused-0-0'] }, parameters: { name: 'note' } });
    expect(signalled.items).toMatchObject([{ state: 'done', code: 'paused' }]);
    await approve('paused');
    await until('the lock is free', async () => (await get('paused')).status === 'committed');
    const job = { action: 'resume', query: { name: 'paused' } };
    expect(await dryRun(job)).toMatchObject({ expected: { failed: 1 }, refusals: { already_final: { count: 1, example: 'paused' } } });
    expect(await shop.job(job)).toMatchObject({ state: 'finished', counts: { done: 9, failed: 1 } });
    await shop.settle('paused');
    expect(shop.effectsOf('pay')).toEqual(['paused', ...idsOf('paused', 9)]);
  });

  it('aborts the waiters of a lock before its holder, so that none of them starts', async () => {
    await queueUp('doomed');
    const job = await shop.job({ action: 'abort', query: { gids: ['doomed', ...idsOf('doomed', 9)] } });
    expect(job.counts.done).toBe(10);
    expect(shop.service.calls.filter(({ gid }) => gid !== 'doomed')).toEqual([]);
  });

  it('aborts the holder of a lock last even if it is newer than a waiter', async () => {
    const locked = { name: 'passed', lock: { name: 'passed', ifHeld: 'wait' } };
    const act = (action: string) => shop.assent.post(`/v1/transactions/overtaken/actions/${action}`, { reason: 'review' });
    for (const id of ['ahead', 'overtaken', 'overtaker']) await shop.begin({ id, first: 'approval' }, locked);
    await act('pause');
    await approve('ahead');
    await until('the newest holds the lock', async () => shop.service.calls.some(({ gid }) => gid === 'overtaker'));
    await act('resume');
    const { items } = await shop.job({ action: 'abort', query: { name: 'passed', status: 'active' } });
    expect(items.map(({ gid }) => gid)).toEqual(['overtaken', 'overtaker']);
    expect(shop.service.calls.filter(({ gid }) => gid === 'overtaken')).toEqual([]);
  });

  it('lists a saga that has continued as failed, instead of waiting for it', async () => {
    shop.service.on('shop.month', 'next', ({ gid }) =>
      gid === 'month' ? { status: 202, body: { steps: {}, rules: 2, end: { continueWith: {} } } } : requests({ go: { signal: 'go' } }),
    );
    await start('month', 'shop.month');
    await until('it has continued', async () => (await get('month')).finishedAt !== null);
    const job = await shop.job({ action: 'pause', query: { name: 'month' } });
    expect([job.state, codesOf(job)]).toEqual(['finished', ['done', 'handing_over']]);
  });

  it('wakes a child once if it selects the parent too', async () => {
    shop.service.on('shop.parent', 'next', () => requests({ child: { child: 'shop.sleeper' } }));
    shop.service.on('shop.sleeper', 'next', (call) => requests({ [`nap-${Object.keys(historyIn(call).steps).length}`]: { sleepMs: 1e8 } }));
    await start('parent', 'shop.parent');
    await shop.assent.get('/v1/transactions/parent/wait?until=suspended');
    const child = shop.service.calls.find(({ contract }) => contract === 'shop.sleeper')!.gid;
    const job = await shop.job({ action: 'wake', query: { gids: ['parent', child] }, parameters: { children: true } });
    expect(codesOf(job)).toEqual(['with_parent', 'done']);
    const { body } = await shop.assent.get(`/v1/transactions/${child}/wait?until=suspended`);
    expect(body.waitsFor).toMatchObject([{ id: 'nap-1' }]);
  });
});
