/** Tags over REST and the command line: who finds what, which transactions inherit them, and what their erasure leaves. */
import { childGidOf, successorGidOf } from '@assent/protocol';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { coordinatorServer, describeOn, inMatrix } from '../support/databases.js';
import { until } from '../support/until.js';
import { send, type TestCoordinator } from './support/coordinators.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';

const keys = { root: makeApiKey(), viewer: makeApiKey(), order: makeApiKey(), billing: makeApiKey() };
type Who = keyof typeof keys;

describeOn([inMatrix(coordinatorSqlite), coordinatorServer], 'tags', (dbms) => {
  const ground = groundOn(dbms);
  let assent: TestCoordinator;
  let shop: ScriptedParticipant;
  const post = (who: Who, path: string, body: object, headers = {}) =>
    assent.post(`/v1/${path}`, body, { 'x-api-key': keys[who], ...headers });
  const get = async (who: Who, path: string) => (await send(assent.url, 'GET', `/v1/${path}`, undefined, { 'x-api-key': keys[who] })).body;
  const cli = (...args: readonly string[]) => runCommand({ ASSENT_URL: assent.url, ASSENT_KEY: keys.root }, ...args);
  const erase = (tag: string, ...flags: readonly string[]) => cli('erase', '--tag', tag, '--reason', 'request 815', ...flags);
  const listed = async (query: string, who: Who = 'viewer') =>
    ((await get(who, `transactions?${query}`)).items as unknown as { gid: string }[]).map(({ gid }) => gid);
  const order = (gid: string, tags: unknown, contract = 'shop.work', who: Who = 'order') =>
    post(who, 'transactions', { gid, tags, pattern: 'saga', branches: [{ contract }], wait: 'final', timeoutMs: 30_000 });
  const open = (gid: string, tags: readonly string[]) =>
    post('order', 'transactions', { gid, tags, pattern: 'tcc', driver: 'initiator', deadlineMs: 600_000, branches: [] });
  const ends = (gid: string) =>
    until(`${gid} has finished`, async () => typeof (await get('root', `transactions/${gid}`)).finishedAt === 'string');

  beforeAll(async () => {
    shop = await ScriptedParticipant.start();
    const roles = `root:admin=${keys.root},viewer:viewer=${keys.viewer},order:service=${keys.order},billing:service=${keys.billing}`;
    assent = await ground().start({ ASSENT_AUTH: 'on', ASSENT_API_KEYS: roles, ASSENT_PARTICIPANTS: `shop=${shop.url}` });
    shop.key = assent.key('shop');
    shop.on('shop.refuse', 'action', () => refusal('SOLD_OUT', 'no tea'));
    shop.on('shop.flow', 'next', ({ body }) => {
      const call = JSON.parse(body) as { history?: object };
      const { payload, journal = [] } = (call.history ?? call) as { payload: { steps?: object; end?: object }; journal?: unknown[] };
      const next = journal.length === 0 && payload.steps ? { steps: payload.steps } : { steps: {}, end: payload.end ?? { result: 1 } };
      return { status: 202, body: { rules: 2, ...next } };
    });
  });
  afterAll(async () => {
    await assent.stop();
    await shop.stop();
  });

  it.each([['a\nb'], [''], ['x'.repeat(129)], ['customer:undefined'], ['a\ud800'], [7]])('refuses the tag %j', async (tag) => {
    expect((await order('invalid', ['fine', tag])).body).toMatchObject({ status: 422, pointer: '/tags/1' });
  });

  it('refuses an empty filter, which would otherwise select everything', async () => {
    expect(await get('viewer', 'transactions?tag=')).toMatchObject({ status: 400 });
    expect((await post('root', 'jobs', { action: 'abort', query: { tag: '' }, reason: 'r' })).status).toBe(400);
    expect((await erase('')).complaint).toContain('/tag');
  });

  it('keeps the first tags of a repeated start, with composed accents and without duplicates', async () => {
    await order('repeated', ['customer:zoë'.normalize('NFD'), 'customer:zoë']);
    expect((await order('repeated', ['other'])).body).toMatchObject({ resumed: true, tags: ['customer:zoë'] });
    expect((await cli('show', 'repeated')).lines).toContain('Tags: customer:zoë');
    expect(await listed('tag=other')).toEqual([]);
  });

  it('shows a service only its own transactions, and a viewer all', async () => {
    await order('kim-1', ['customer:kim'], 'shop.refuse');
    await order('kim-2', ['customer:kim'], 'shop.work', 'billing');
    expect(await listed('find=kim')).toEqual(['kim-2', 'kim-1']);
    expect(await listed('find=kim', 'order')).toEqual(['kim-1']);
    expect(await get('billing', 'transactions?tag=customer:kim')).toMatchObject({
      items: [{ gid: 'kim-2' }],
      counts: { matching: 1, looked: 1 },
    });
    expect((await cli('list', '--tag', 'customer:kim', '--status', 'aborted')).lines.join()).toMatch(/^GID.*\nkim-1 [^\n]*$/);
  });

  it('gives a rerun the tags of its original', async () => {
    await order('failed', ['customer:rex'], 'shop.refuse');
    await cli('rerun', 'failed', '--reason', 'tea is back');
    const { rerunAs } = await get('root', 'transactions/failed');
    expect(await listed('tag=customer:rex')).toEqual([rerunAs, 'failed']);
  });

  it('gives children and successors the tags of their saga, and erases each once', async () => {
    const payload = { steps: { kid: { child: 'shop.flow', payload: {} } }, end: { continueWith: {} } };
    await post('order', 'transactions', { gid: 'plan', tags: ['customer:pia'], pattern: 'saga', code: { contract: 'shop.flow', payload } });
    const family = ['plan', childGidOf('plan', 'kid'), successorGidOf('plan')];
    for (const gid of family) await ends(gid);
    expect((await listed('tag=customer:pia')).sort()).toEqual(family.sort());
    expect((await erase('customer:pia', '--dry-run')).lines).toEqual([expect.stringMatching(/^Nothing was changed.* 3 transactions\.$/)]);
    expect(await erase('customer:pia')).toMatchObject({ code: 0, lines: [expect.stringMatching(/^Erased.* 3 transactions\.$/)] });
  });

  it('selects the transactions of a job, and erases the tag there without widening the job', async () => {
    await open('joe-1', ['customer:joe']);
    await open('bystander', ['customer:sam']);
    const create = () =>
      post('root', 'jobs', { action: 'abort', query: { tag: 'customer:joe' }, reason: 'r' }, { 'idempotency-key': 'joe' });
    const id = String((await create()).body.id);
    await until('the job has finished', async () => (await get('root', `jobs/${id}`)).state === 'finished');
    await ends('joe-1');
    expect(await erase('customer:joe')).toMatchObject({ code: 0, lines: [expect.stringContaining('1 transaction, and the tag in 1 job')] });
    expect(await get('root', `jobs/${id}`)).toMatchObject({ total: 1, query: { tag: 'erased:null' } });
    expect(JSON.stringify([(await create()).body, await get('root', 'audit')])).not.toContain('customer:joe');
    expect(await get('root', 'transactions/bystander')).toMatchObject({ status: 'active' });
  });

  it('erases exactly this tag across pages, goes on after an unfinished transaction, and can be repeated', async () => {
    await open('ada-open', ['customer:ada']);
    for (let from = 0; from < 210; from += 30)
      await Promise.all(Array.from({ length: 30 }, (_, place) => order(`ada-${from + place}`, ['customer:ada', 'sku:tea'])));
    await order('other-ada', ['customer:Ada']);
    const first = await erase('customer:ada');
    expect(first).toMatchObject({ code: 1, lines: [expect.stringContaining('of 210 transactions')] });
    expect(first.complaint).toContain('ada-open is still active');
    expect([await listed('tag=customer:ada'), await listed('tag=sku:tea')]).toEqual([['ada-open'], []]);
    expect(await get('root', 'transactions/ada-7')).not.toHaveProperty('tags');
    expect(await listed('tag=customer:Ada')).toEqual(['other-ada']);

    await post('order', 'transactions/ada-open/abort', { wait: 'final' });
    const second = await erase('customer:ada', '--json');
    expect([second.code, JSON.parse(second.lines.join())]).toMatchObject([0, { transactions: 1, skipped: [] }]);
    expect(await erase('customer:ada')).toMatchObject({ code: 1, lines: [], complaint: expect.stringContaining('Nothing has the tag') });
  });

  it('says that case and spaces count, also when it has found something', async () => {
    for (const [place, id] of ['eve', 'EVE', 'eve '].entries()) await order(`spelled-${place}`, [`customer:${id}`]);
    const answers = [
      await cli('list', '--tag', 'customer:eve'),
      await cli('list', '--find', 'eve'),
      await cli('jobs', 'begin', 'retry', '--tag', 'customer:eve', '--reason', 'r', '--dry-run'),
      await erase('customer:eve', '--json'),
    ];
    for (const answer of answers)
      expect(answer).toMatchObject({ code: 0, complaint: expect.stringMatching(/^Note: case and spaces count/) });
    expect([await listed('tag=customer:EVE'), await listed('tag=customer:eve%20')]).toEqual([['spelled-1'], ['spelled-2']]);
    expect(await erase('customer:eve')).toMatchObject({ code: 1, complaint: expect.stringContaining('case and spaces count') });
  });

  it('warns of a tag that lacks its value, and still finds and erases it', async () => {
    await order('blank', ['customer:']);
    const answers = [await cli('list', '--tag', 'customer:'), await cli('list', '--find', 'customer:'), await erase('customer:')];
    for (const answer of answers) expect(answer).toMatchObject({ code: 0, complaint: expect.stringContaining('"customer:" has no value') });
    expect(await get('root', 'transactions/blank')).not.toHaveProperty('tags');
  });

  it('erases by either a gid or a tag', async () => {
    expect((await erase('customer:kim', 'kim-1')).code).toBe(2);
    expect((await cli('erase', '--reason', 'r')).code).toBe(2);
  });
});
