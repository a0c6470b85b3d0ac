/** The command `assent` against a whole coordinator, as operators use it. */
import { randomUUID } from 'node:crypto';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';

const keys = { root: makeApiKey(), ada: makeApiKey(), ben: makeApiKey(), order: makeApiKey() };
const roles = { root: 'admin', ada: 'operator', ben: 'operator', order: 'service' };

describe('The command assent', () => {
  let folder: TestFolder;
  let shop: ScriptedParticipant;
  let assent: TestCoordinator;

  beforeAll(async () => {
    folder = testFolder();
    shop = await ScriptedParticipant.start();
    assent = await startCoordinator(folder, {
      ASSENT_AUTH: 'on',
      ASSENT_API_KEYS: Object.entries(keys)
        .map(([name, key]) => `${name}:${roles[name as keyof typeof roles]}=${key}`)
        .join(','),
      ASSENT_PARTICIPANTS: `shop=${shop.url}`,
    });
    shop.key = assent.key('shop');
    await as('root', '/v1/policies', { name: 'parks', reason: 'tests', deadlineMs: null, forwardAttempts: 1, onExhausted: 'park' });
  });
  afterAll(async () => {
    await assent.stop();
    await shop.stop();
    folder.remove();
  });
  afterEach(() => shop.reset());

  const as = (who: keyof typeof keys, path: string, body: object) => assent.post(path, body, { 'x-api-key': keys[who] });
  const run = (who: keyof typeof keys, ...args: readonly string[]) =>
    runCommand({ ASSENT_URL: assent.url, ASSENT_KEY: keys[who] }, ...args);

  /** A saga whose step is parked. */
  async function parked(): Promise<string> {
    const gid = randomUUID();
    shop.on('shop.deduct', 'action', () => ({ status: 500 }));
    const branches = [{ contract: 'shop.deduct', payload: {} }];
    await as('order', '/v1/transactions', { gid, name: 'sale', key: `order-${gid}`, pattern: 'saga', policy: 'parks', branches });
    await until('it is parked', async () => (await run('ada', 'list', '--key', `order-${gid}`)).lines.join().includes('parked shop'));
    shop.reset();
    return gid;
  }

  it('shows why a transaction is stuck and what is possible, and repairs it', async () => {
    const gid = await parked();
    const shown = (await run('ada', 'show', gid)).lines.join('\n');
    expect(shown).toContain(`assent retry ${gid} --reason ...`);
    expect(shown).toContain(`assent resolve ${gid} --branch shop.deduct --op action --outcome ... --reason ...`);
    // As `jq` prints it without `-r`, in a file from Windows.
    expect((await run('ada', 'show', `"${gid}"\r`)).lines.join('\n')).toBe(shown);
    expect(shown).toMatch(/^shop\.deduct +action unknown/m);
    expect(shown).toMatch(/^NOT POSSIBLE +BECAUSE\n.*resume/m);
    for (const action of [['retry'], ['resolve', '--op', 'action', '--outcome', 'failed']]) {
      const misspelled = await run('ada', ...action, gid, '--branch', 'shop.Deduct', '--reason', 'x');
      expect([misspelled.code, misspelled.complaint]).toEqual([1, expect.stringContaining('has no branch "shop.Deduct"')]);
    }
    const dryRun = await run('ada', 'retry', gid, '--reason', 'the shop is back', '--dry-run');
    expect([dryRun.code, dryRun.lines.join()]).toEqual([0, expect.stringContaining('Nothing was changed')]);
    expect(shop.heard(gid)).toEqual([]);
    expect(await run('ada', 'retry', gid, '--reason', 'the shop is back')).toMatchObject({ code: 0 });
    await until('it commits', async () => (await run('ada', 'list', '--status', 'committed', '--json')).lines.join().includes(gid));
    const late = await run('ada', 'pause', gid, '--reason', 'too late');
    expect([late.code, late.complaint]).toEqual([1, expect.stringContaining('The transaction has finished (already_final)')]);
    const outdated = await run('ada', 'retry', gid, '--reason', 'x', '--if-version', '1');
    expect(outdated.complaint).toContain('Look at it again with "assent show"');
  });

  it('hands an action that needs an approval to a second person', async () => {
    await as('root', '/v1/approval-rules', { action: 'abort', role: 'operator' });
    const gid = await parked();
    const asked = (await run('ada', 'abort', gid, '--reason', 'the customer has called')).lines.join('\n');
    expect(asked).toContain('A second person must approve this');
    const [, approve = ''] = /^ {2}assent (approvals approve \S+) --comment/m.exec(asked) ?? [];
    expect((await run('ben', ...approve.replace('approve ', 'show ').split(' '))).lines.join()).toContain('ada requests: abort');
    const own = await run('ada', ...approve.split(' '), '--comment', 'yes');
    expect([own.code, own.complaint]).toEqual([1, expect.stringContaining('You cannot approve your own request')]);
    expect((await run('ben', ...approve.split(' '), '--comment', 'yes')).lines.join()).toContain('Approved: abort');
    const show = approve.replace('approve ', 'show ').split(' ');
    expect((await run('ada', ...show)).lines).toContain('It was approved by ben: yes');
    await until('it aborts', async () => (await run('ada', 'list', '--status', 'aborted')).lines.join().includes(gid));
  });

  it('repairs many transactions by a job', async () => {
    const gid = await parked();
    const begin = ['jobs', 'begin', 'retry', '--attention', 'parked', '--key', `order-${gid}`, '--reason', 'the shop is back'];
    expect((await run('ada', ...begin, '--dry-run')).lines.join('\n')).toContain('match: 1');
    const begun = (await run('ada', ...begin)).lines.join();
    const id = /^Job (\S+) has started/.exec(begun)?.[1] ?? '';
    await until('the job has finished', async () => (await run('ada', 'jobs', 'show', id)).lines.join().includes('finished'));
    expect((await run('ada', 'jobs', 'list')).lines.join()).toContain(id);
    const stopped = await run('ada', 'jobs', 'stop', id, '--reason', 'too late');
    expect([stopped.code, stopped.complaint]).toEqual([1, expect.stringContaining('The job is not running (job_not_running)')]);
  });

  it('stops retrying many transactions if the first ones are parked again', async () => {
    const gids = [await parked(), await parked()];
    shop.on('shop.deduct', 'action', () => ({ status: 500 }));
    const begun = await run('ada', 'jobs', 'begin', 'retry', '--attention', 'parked', '--reason', 'maybe it is back');
    const id = /^Job (\S+) has started/.exec(begun.lines.join())?.[1] ?? '';
    const shown = async () => (await run('ada', 'jobs', 'show', id)).lines.join('\n');
    await until('the job has stopped', async () => (await shown()).includes('stopped: canary_failed'));
    expect(await shown()).toContain('It was retried, but shop failed again: http_500.');
    shop.reset();
    await run('ada', 'jobs', 'retry', id, '--reason', 'now it is');
    await until('the job has finished', async () => (await shown()).includes('finished'));
    const committed = async () => (await run('ada', 'list', '--status', 'committed')).lines.join();
    for (const gid of gids) await until('it commits', async () => (await committed()).includes(gid));
  });

  it('says that no participant has the name for which nothing was found', async () => {
    const hint = 'No participant has the name "Shop". There are: shop';
    expect((await run('ada', 'list', '--participant', 'Shop', '--status', 'active, aborting')).complaint).toContain(hint);
    const job = ['jobs', 'begin', 'retry', '--attention', 'parked', '--reason', 'x', '--dry-run', '--participant'];
    expect((await run('ada', ...job, 'Shop')).complaint).toContain(hint);
    expect((await run('ada', 'list', '--participant', 'shop', '--name', 'nothing')).complaint).toBe('');
  });

  it('shows services their own transactions, without the actions of operators', async () => {
    const gid = randomUUID();
    shop.on('shop.deduct', 'action', () => refusal('SOLD_OUT', 'the tea is sold out'));
    const branches = [{ contract: 'shop.deduct', payload: {} }];
    await as('order', '/v1/transactions', { gid, pattern: 'saga', branches, wait: 'final' });
    const { code, lines } = await run('order', 'show', gid);
    expect([code, lines.join('\n')]).toEqual([0, expect.stringContaining('SOLD_OUT')]);
    expect(lines.join('\n')).not.toContain('POSSIBLE NOW');
  });

  it('says what to do with an unknown key, without a coordinator, and at another server', async () => {
    const complaintAt = async (url: string) => {
      const { code, complaint } = await runCommand({ ASSENT_URL: url, ASSENT_KEY: 'assent_wrong' }, 'list');
      expect(code).toBe(1);
      return complaint;
    };
    expect(await complaintAt(assent.url)).toContain('Ask an admin for a new key');
    expect(await complaintAt('http://127.0.0.1:9')).toContain('Start a coordinator');
    expect(await complaintAt(shop.url)).toContain('not as a coordinator does');
    expect(await runCommand({ ASSENT_URL: 'localhost' }, 'list')).toMatchObject({ code: 2 });
  });
});
