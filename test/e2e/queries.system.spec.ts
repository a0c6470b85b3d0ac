/** Looking for transactions and into them, over HTTP, as somebody does who was woken at night. */
import { v7 as uuidv7 } from 'uuid';
import { until } from '../support/until.js';
import { type Answer, startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { refusal, ScriptedParticipant } from './support/scripted-participant.js';
import { copyTransaction } from './support/stored.js';

describe("an operator's search", () => {
  let folder: TestFolder;
  let shop: ScriptedParticipant;
  let bank: ScriptedParticipant;
  let assent: TestCoordinator;

  beforeAll(async () => {
    folder = testFolder();
    shop = await ScriptedParticipant.start();
    bank = await ScriptedParticipant.start();
    assent = await startCoordinator(folder, { ASSENT_PARTICIPANTS: `inventory=${shop.url},payment=${bank.url}` });
    shop.key = assent.key('inventory');
    bank.key = assent.key('payment');
  });
  afterAll(async () => {
    await assent.stop();
    await shop.stop();
    await bank.stop();
    folder.remove();
  });
  beforeEach(() => {
    shop.reset();
    bank.reset();
  });

  const begin = (key: string, more: object = {}) =>
    assent.post('/v1/transactions', {
      ...{ gid: uuidv7(), name: 'checkout', pattern: 'tcc', key },
      branches: [{ contract: 'inventory.reserve' }, { contract: 'payment.freeze' }],
      ...more,
    });
  const list = (query: string) => assent.get(`/v1/transactions?${query}`);
  const gidsOf = (answer: Answer) => (answer.body.items as unknown as { gid: string }[]).map(({ gid }) => gid);
  const gidOf = (answer: Answer) => String(answer.body.gid);

  it('finds the aborted transaction behind thousands of committed ones on the first page', async () => {
    shop.on('inventory.reserve', 'try', () => refusal('SOLD_OUT', 'No tea'));
    const aborted = gidOf(await begin('rare', { name: 'rare', wait: 'final' }));
    shop.reset();
    const committed = gidOf(await begin('frequent', { name: 'frequent', wait: 'final' }));
    const copies = await copyTransaction(folder, committed, 9_000);
    for (const query of [
      'status=aborted',
      'status=aborting,aborted&name=rare',
      'name=rare',
      'code=SOLD_OUT',
      'status=active,aborting,aborted',
    ]) {
      expect([query, gidsOf(await list(query))]).toEqual([query, [aborted]]);
    }
    await copies.remove();
  });

  it('shows failed calls with time, duration and cause, in order', async () => {
    let calls = 0;
    bank.on('payment.freeze', 'try', () => {
      calls += 1;
      return calls === 1 ? { status: 503 } : { status: 204 };
    });
    const gid = gidOf(await begin('d', { wait: 'final' }));
    const detail = await assent.get(`/v1/transactions/${gid}?include=attempts,audit`);
    expect(detail.body).toMatchObject({
      status: 'committed',
      attempts: [
        { branch: 'payment.freeze', op: 'try', attempt: 1, outcome: 'unknown', code: 'http_503', at: expect.any(String) as unknown },
      ],
      audit: [],
    });
    const { body: timeline } = await assent.get(`/v1/transactions/${gid}/timeline`);
    const words = (timeline.entries as unknown as { words: string }[]).map((entry) => entry.words.replace(/ in \d+ ms.*/, ''));
    // The two branches run concurrently, so only the order within each of them is certain.
    expect(words.filter((line) => !line.startsWith('inventory'))).toEqual([
      'accepted (deadline 30 s, policy standard v1)',
      'payment.freeze try attempt 1 unknown',
      'payment.freeze try succeeded',
      'decided: commit',
      'payment.freeze confirm succeeded',
      'committed',
    ]);
    expect(words.filter((line) => !line.startsWith('payment')).slice(1)).toEqual([
      'inventory.reserve try succeeded',
      'decided: commit',
      'inventory.reserve confirm succeeded',
      'committed',
    ]);
  });

  /** Its participant does not answer any more from here on: nothing of it may be asked in what follows. */
  const abortingSaga = [
    { contract: 'payment.freeze', after: [] },
    { contract: 'inventory.reserve', after: ['payment.freeze'] },
  ];

  it('finds the cause in two calls if a participant is down', async () => {
    bank.on('payment.freeze', 'compensate', () => ({ status: 'none' }));
    shop.on('inventory.reserve', 'action', () => ({ status: 409, body: { code: 'OUT_OF_STOCK', message: 'tea is sold out' } }));
    const policy = { name: 'patient', version: 1 };
    const gids = await Promise.all(
      ['a', 'b', 'c'].map(async (key) => gidOf(await begin(key, { pattern: 'saga', policy, branches: abortingSaga }))),
    );
    await until('all of them wait', async () => gidsOf(await list('attention=any')).length === 3, { withinMs: 30_000 });
    const { body } = await list('attention=any&participant=payment');
    expect(gidsOf({ body } as Answer).toSorted()).toEqual(gids.toSorted());
    expect(body.counts).toMatchObject({
      matching: 3,
      scope: 'all',
      byStatus: { aborting: 3 },
    });
    const groups = (body.counts as unknown as { attention: { participant: string; count: number }[] }).attention;
    expect(groups.reduce((sum, { participant, count }) => sum + (participant === 'payment' ? count : 0), 0)).toBe(3);
    const timeline = await assent.get(`/v1/transactions/${gids[0]}/timeline`);
    expect(timeline.body.headline).toMatch(
      /^ABORT decided [\d:]{8} \(inventory.reserve rejected: OUT_OF_STOCK: tea is sold out\); 1 of 2 undone; waiting for payment.compensate, attempt \d+/,
    );
    expect(timeline.body.summary).toMatchObject({
      decision: { kind: 'abort', reason: { branch: 'inventory.reserve', code: 'OUT_OF_STOCK' } },
      ...{ done: 1, total: 2, remaining: ['payment.freeze'] },
      waits: [{ branch: 'payment.freeze', participant: 'payment' }],
    });
  });

  it('shows how far each branch is, why a transaction was aborted, and what is called next', async () => {
    bank.on('payment.freeze', 'compensate', () => ({ status: 503 }));
    shop.on('inventory.reserve', 'action', () => refusal('SOLD_OUT', 'No tea'));
    const name = uuidv7();
    const gids = [
      gidOf(await begin('first', { name, pattern: 'saga', branches: abortingSaga, wait: 'decided' })),
      gidOf(await begin('second', { name, wait: 'final' })),
    ];
    const query = `name=${name}&order=oldest&counts=no`;
    const nextCall = async () => (await list(query)).body.items as unknown as { nextAt: string | null }[];
    await until('the compensation is to be repeated', async () => (await nextCall())[0]?.nextAt !== null, { withinMs: 30_000 });
    const { body } = await list(query);
    expect(body).not.toHaveProperty('counts');
    expect(gidsOf({ body } as Answer)).toEqual(gids);
    expect(body.items).toMatchObject([
      {
        status: 'aborting',
        decision: { kind: 'abort', code: 'SOLD_OUT' },
        branches: [
          { id: 'payment.freeze', participant: 'payment', outcome: 'succeeded', end: expect.any(String) as unknown },
          { id: 'inventory.reserve', participant: 'inventory', outcome: 'rejected' },
        ],
      },
      {
        status: 'committed',
        decision: { kind: 'commit', code: null },
        nextAt: null,
        branches: [{ end: 'succeeded' }, { end: 'succeeded' }],
      },
    ]);
  });

  it('finds a transaction by whatever names it', async () => {
    const traceId = uuidv7().replaceAll('-', '');
    const key = uuidv7();
    const gid = gidOf(await begin(key, { wait: 'final' }));
    const traced = uuidv7();
    const headers = { traceparent: `00-${traceId}-00f067aa0ba902b7-01` };
    await assent.post('/v1/transactions', { gid: traced, pattern: 'tcc', branches: [{ contract: 'inventory.reserve' }] }, headers);
    const names = [gid, gid.slice(0, 30), key, gid.replaceAll('-', ''), traceId];
    const found = await Promise.all(names.map(async (name) => gidsOf(await list(`find=${name}`))));
    expect(found).toEqual([[gid], [gid], [gid], [gid], [traced]]);
  });

  it('finds a transaction by what was copied from elsewhere: in upper case, with quotes, blanks or a line end', async () => {
    const key = uuidv7();
    const gid = gidOf(await begin(key, { wait: 'final' }));
    const upper = gid.toUpperCase();
    const copied = [upper, upper.slice(0, 30), upper.replaceAll('-', ''), `"${gid}",`, ` ${gid}\r\n`, `(${upper})`, `"${key}"`];
    const found = await Promise.all(copied.map(async (text) => gidsOf(await list(`find=${encodeURIComponent(text)}`))));
    expect(found).toEqual(copied.map(() => [gid]));
    await assent.post(`/v1/transactions/${gid}/actions/pause`, { reason: 'too late' });
    const { body } = await assent.get(`/v1/audit?gid=${encodeURIComponent(`"${upper}"`)}`);
    expect(body.items).toMatchObject([{ gid, action: 'pause' }]);
  });

  it('finds keys by prefix and in any case, whole keys first, on pages of every size', async () => {
    const gids: string[] = [];
    for (const key of ['INV-2026-4', 'Inv-2026-41', 'INV-2026-42', 'INV-2026-5']) gids.push(gidOf(await begin(key, { wait: 'final' })));
    for (const limit of [1, 2, 3, 50]) {
      let page = await list(`find=inv-2026-4&limit=${limit}`);
      const found = gidsOf(page);
      while (page.body.next !== null) {
        page = await list(`find=inv-2026-4&limit=${limit}&cursor=${String(page.body.next)}`);
        found.push(...gidsOf(page));
      }
      expect(found).toEqual(gids.slice(0, 3));
    }
    expect(gidsOf(await list(`find=${encodeURIComponent('"inv-2026-5",')}`))).toEqual([gids[3]]);
    for (const query of ['key=INV-2026', 'key=inv-2026-4', 'find=INV%25', 'find=INV_']) expect(gidsOf(await list(query))).toEqual([]);
  });

  it('finds the audit entries of a gid that ends with a dot, and not those of the gid without it', async () => {
    const gid = gidOf(await begin(uuidv7(), { wait: 'final' }));
    const dotted = gidOf(await begin(uuidv7(), { gid: `${gid}.`, wait: 'final' }));
    for (const one of [gid, dotted]) await assent.post(`/v1/transactions/${one}/actions/pause`, { reason: 'too late' });
    expect(gidsOf(await assent.get(`/v1/audit?gid=${dotted}`))).toEqual([dotted]);
  });

  it('takes the same times in all lists', async () => {
    for (const from of ['2026-11-22', '2026-11-22T08:00:00+01:00', '2026-11-22T08:00:00.123456Z'])
      for (const path of ['transactions', 'audit'])
        expect([from, (await assent.get(`/v1/${path}?from=${from}`)).status]).toEqual([from, 200]);
  });

  it('continues from page to page by the cursor alone', async () => {
    const name = uuidv7();
    for (const key of ['1', '2', '3', '4', '5']) await begin(key, { name });
    const keys: (string | null)[] = [];
    let cursor: string | null = '';
    while (cursor !== null) {
      const { body }: Answer = await list(`name=${name}&limit=2${cursor === '' ? '' : `&cursor=${cursor}`}`);
      keys.push(...(body.items as unknown as { key: string }[]).map(({ key }) => key));
      expect('counts' in body).toBe(cursor === '');
      cursor = body.next as unknown as string | null;
    }
    expect(keys).toEqual(['5', '4', '3', '2', '1']);
  });

  it.each([
    ['status=asleep', 'status'],
    ['attention=now', 'attention'],
    ['limit=0', 'limit'],
    ['limit=9999', 'limit'],
    ['cursor=xx', 'cursor'],
    ['from=yesterday', 'from'],
    ['from=2026-13-01', 'from'],
    ['to=2026-02-30T00:00:00Z', 'to'],
    ['name=%00', 'name'],
    ['key=', 'key'],
    ['colour=red', 'colour'],
  ])('rejects the query %s and names the parameter', async (query, parameter) => {
    const answer = await list(query);
    expect(answer).toMatchObject({
      status: 400,
      body: { code: 'invalid_query', detail: expect.stringContaining(`"${parameter}"`) as unknown },
    });
  });

  it('reveals nothing about unknown transactions', async () => {
    expect((await assent.get(`/v1/transactions/${uuidv7()}/timeline`)).body.code).toBe('not_found');
    expect((await assent.get(`/v1/transactions/${uuidv7()}?include=attempts`)).body.code).toBe('not_found');
    expect((await assent.get(`/v1/transactions/${uuidv7()}?include=payloads`)).body.code).toBe('invalid_query');
    expect((await list('key=nobody')).body).toMatchObject({ items: [], next: null });
  });
});
