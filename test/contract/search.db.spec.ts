/** Looking for transactions: what each filter finds, page by page, on every adapter. */
import {
  type BeginRow,
  everyTransaction,
  MAX_LISTED_IMAGE,
  type SearchFilter,
  type SearchPosition,
  type SearchRequest,
} from '@assent/engine';
import { aBegin, anAttention, anImage, anUpdate, BEGUN_AT_MS, Node } from './support/rows.js';
import { describeEveryStore } from './support/stores.js';

const definitionOf = (...contracts: readonly string[]) =>
  JSON.stringify({ branches: contracts.map((contract) => ({ id: contract, endpoint: { contract } })) });

describeEveryStore('a search', (under) => {
  let node: Node;
  beforeEach(async () => {
    node = await Node.enter(under().store);
  });

  const begin = (rows: readonly BeginRow[]) => node.commit({ begins: rows });
  const find = async (
    filter: Partial<SearchFilter>,
    after: SearchPosition | null = null,
    limit = 100,
    order: SearchRequest['order'] = 'newest',
  ) => {
    const page = await under().search.page({ filter: { ...everyTransaction, ...filter }, order, after, limit });
    return { gids: page.items.map(({ gid }) => gid), next: page.next, page };
  };
  const found = async (filter: Partial<SearchFilter>) => (await find(filter)).gids;

  it('finds transactions by the exact name of their own lock', async () => {
    const name = 'account/"Zoë" 🔑 100%\\';
    const lock = (text: string) => ({ name: text, ifHeld: 'wait' });
    const branches = [{ id: 'kid', isDetached: true, lock: lock(name) }];
    const definitions = {
      holder: { branches: [], lock: { ...lock(name), acquiredAtMs: 1 } },
      both: { branches, lock: lock(name) },
      parent: { branches, lock: lock('other') },
      longer: { branches: [], lock: lock(`${name} `) },
      upper: { branches: [], lock: lock(name.toUpperCase()) },
      quoted: { branches: [{ payload: JSON.stringify({ lock: lock(name) }) }] },
    };
    await begin(Object.entries(definitions).map(([gid, definition]) => aBegin(gid, null, { definition: JSON.stringify(definition) })));
    expect((await found({ lock: name })).toSorted()).toEqual(['both', 'holder']);
    expect(await found({ lock: 'account/' })).toEqual([]);
  });

  it('returns a transaction with its state and its attention rows', async () => {
    const begun = aBegin('g', null, { name: "it's \u2603", businessKey: 'order-7', createdBy: 'örtlich', status: 'active', paused: true });
    const attention = [anAttention({ code: 'http_500' }), anAttention({ branch: '', kind: 'paused', code: 'paused', participant: '' })];
    await node.commit({ begins: [begun], attention: [{ gid: 'g', rows: attention }] });
    const { page } = await find({});
    expect(page.items).toEqual([
      {
        gid: 'g',
        status: 'active',
        pattern: 'saga',
        name: "it's \u2603",
        businessKey: 'order-7',
        createdBy: 'örtlich',
        mixed: false,
        paused: true,
        version: 1,
        createdAtMs: BEGUN_AT_MS,
        finishedAtMs: null,
        definition: '{"branches":[]}',
        progress: '',
        branchesLeftOut: null,
        attention: expect.arrayContaining(attention) as unknown,
      },
    ]);
    expect(Math.abs(page.asOfMs - Date.now())).toBeLessThan(60_000);
  });

  it('returns attention rows of single transactions, and nothing for the others', async () => {
    const attention = [anAttention({ kind: 'waiting', code: 'breaker_open' }), anAttention({ branch: 'b', code: 'http_500' })];
    await node.commit({ begins: [aBegin('g', null), aBegin('h', null)], attention: [{ gid: 'g', rows: attention }] });
    const found = await under().search.attentionOf(['g', 'h', 'nobody']);
    expect([...found.keys()]).toEqual(['g']);
    expect(found.get('g')?.toSorted((a, b) => a.branch.localeCompare(b.branch))).toEqual(
      attention.toSorted((a, b) => a.branch.localeCompare(b.branch)),
    );
    expect(await under().search.attentionOf([])).toEqual(new Map());
  });

  it('returns pages from newest to oldest, without gaps or duplicates, even with equal begin times', async () => {
    const gids = Array.from({ length: 23 }, (_, index) => `g${String(index).padStart(2, '0')}`);
    await begin(gids.map((gid, index) => aBegin(gid, null, { createdAtMs: BEGUN_AT_MS + Math.floor(index / 10) })));
    const seen: string[] = [];
    let after: SearchPosition | null = null;
    do {
      const { gids: page, next } = await find({}, after, 5);
      seen.push(...page);
      after = next;
    } while (after !== null);
    expect(seen).toEqual(gids.toReversed());
  });

  it('returns pages from oldest to newest', async () => {
    const gids = Array.from({ length: 12 }, (_, index) => `g${String(index).padStart(2, '0')}`);
    await node.commit({
      begins: gids.map((gid, index) => aBegin(gid, null, { createdAtMs: BEGUN_AT_MS + Math.floor(index / 5) })),
      attention: gids.map((gid) => ({ gid, rows: [anAttention()] })),
    });
    for (const filter of [{}, { attention: 'any' }] as const) {
      const seen: string[] = [];
      let after: SearchPosition | null = null;
      do {
        const { gids: page, next } = await find(filter, after, 5, 'oldest');
        seen.push(...page);
        after = next;
      } while (after !== null);
      expect(seen).toEqual(gids);
    }
  });

  it('leaves out images that are too long for a list, and counts their branches', async () => {
    const definition = JSON.stringify({ branches: [{ id: 'a', payload: 'x'.repeat(MAX_LISTED_IMAGE) }, { id: 'b' }] });
    await begin([aBegin('long', null, { definition }), aBegin('short', null)]);
    const { page } = await find({});
    expect(page.items).toMatchObject([
      { gid: 'short', definition: '{"branches":[]}', branchesLeftOut: null },
      { gid: 'long', definition: '', progress: '', branchesLeftOut: 2 },
    ]);
  });

  it('filters by status, pattern, name, business key and creator', async () => {
    await begin([
      aBegin('a', null),
      aBegin('b', null, { status: 'aborted', pattern: 'tcc' }),
      aBegin('c', null, { status: 'committed', name: 'transfer', businessKey: 'k', createdBy: 'order' }),
    ]);
    expect(await found({ statuses: ['aborted', 'committed'] })).toEqual(['c', 'b']);
    expect(await found({ pattern: 'tcc' })).toEqual(['b']);
    expect(await found({ name: 'transfer' })).toEqual(['c']);
    expect(await found({ businessKey: 'k' })).toEqual(['c']);
    expect(await found({ businessKey: 'K' })).toEqual([]);
    expect([await found({ businessKey: 'k ' }), await found({ name: 'transfer ' }), await found({ createdBy: 'order ' })]).toEqual([
      [],
      [],
      [],
    ]);
    expect(await found({ createdBy: 'order', statuses: ['active'] })).toEqual([]);
  });

  it('filters by begin time, including the start and excluding the end', async () => {
    await begin([1, 2, 3, 4].map((ms) => aBegin(`g${ms}`, null, { createdAtMs: BEGUN_AT_MS + ms, businessKey: 'k' })));
    const within = { createdFromMs: BEGUN_AT_MS + 2, createdBeforeMs: BEGUN_AT_MS + 4 };
    expect(await found(within)).toEqual(['g3', 'g2']);
    expect(await found({ ...within, businessKey: 'k' })).toEqual(['g3', 'g2']);
  });

  it('filters by the participant of a branch, and by the code of a call or decision', async () => {
    const progress = '{"decision":{"atMs":1,"reason":{"branch":"charge","code":"NO_MONEY","message":"none"}}}';
    await begin([
      aBegin('a', null, { definition: definitionOf('inventory.reserve', 'payment.freeze'), status: 'aborted', progress }),
      aBegin('b', null, { definition: definitionOf('inventory.reserve') }),
      aBegin('c', null, { definition: '{"branches":[{"id":"m","endpoint":{"urls":{"action":"https://mail.internal/send"}}}]}' }),
    ]);
    const payload = JSON.stringify({ back: 'https://payment/done', contract: 'payment.x' });
    await begin([aBegin('d', null, { definition: JSON.stringify({ branches: [{ endpoint: { contract: 'shop.x' }, payload }] }) })]);
    expect(await found({ participant: 'payment' })).toEqual(['a']);
    expect(await found({ participant: 'inventory' })).toEqual(['b', 'a']);
    expect(await found({ participant: 'pay' })).toEqual([]);
    expect(await found({ participant: 'mail.internal' })).toEqual(['c']);
    expect(await found({ errorCode: 'NO_MONEY' })).toEqual(['a']);
    expect(await found({ errorCode: 'NO' })).toEqual([]);
  });

  it('filters by attention: kind, participant and cause', async () => {
    await node.commit({
      begins: ['a', 'b', 'c', 'd'].map((gid) => aBegin(gid, null)),
      attention: [
        { gid: 'a', rows: [anAttention({ kind: 'retrying', code: 'timeout', participant: 'payment', op: 'cancel' })] },
        { gid: 'c', rows: [anAttention({ kind: 'waiting', code: 'dispatch_paused' })] },
        { gid: 'b', rows: [anAttention({ cause: 'http_500' }), anAttention({ branch: 'charge', participant: 'payment' })] },
        { gid: 'd', rows: [anAttention({ branch: '', kind: 'paused', code: 'paused', participant: '' })] },
      ],
    });
    expect(await found({ attention: 'any' })).toEqual(['d', 'c', 'b', 'a']);
    expect(await found({ attention: 'parked' })).toEqual(['b']);
    expect(await found({ attention: 'any', participant: 'payment' })).toEqual(['b', 'a']);
    expect(await found({ attention: 'any', participant: 'payment', errorCode: 'timeout' })).toEqual(['a']);
    expect(await found({ attention: 'any', createdFromMs: BEGUN_AT_MS + 1 })).toEqual([]);
    expect(await found({ attention: 'any', op: 'cancel' })).toEqual(['a']);
    expect(await found({ attention: 'any', cause: 'http_500' })).toEqual(['b']);
    expect(await found({ attention: 'any', recovery: 'automatic' })).toEqual(['a']);
    expect(await found({ attention: 'any', recovery: 'manual' })).toEqual(['d', 'c', 'b']);
    const first = await find({ attention: 'any' }, null, 2);
    expect(first.gids).toEqual(['d', 'c']);
    expect(await find({ attention: 'any' }, first.next, 2)).toMatchObject({ gids: ['b', 'a'], next: null });
  });

  it('takes failures that no retry cures for those that need an operator', async () => {
    const failures = { x: ['action', 'result_not_kept'], y: ['next', 'http_500'], z: ['action', 'http_500'] } as const;
    await node.commit({
      begins: Object.keys(failures).map((gid) => aBegin(gid, null)),
      attention: Object.entries(failures).map(([gid, [op, code]]) => ({ gid, rows: [anAttention({ kind: 'retrying', op, code })] })),
    });
    expect(await found({ attention: 'retrying', recovery: 'manual' })).toEqual(['y', 'x']);
    expect(await found({ attention: 'retrying', recovery: 'automatic' })).toEqual(['z']);
  });

  it('finds transactions by gid, the beginning of a gid, business key and the trace of their caller', async () => {
    const trace = '4bf92f3577b34da6a3ce929d0e0e4736';
    const definition = JSON.stringify({ branches: [], trace: `00-${trace}-00f067aa0ba902b7-01` });
    await begin([
      aBegin('0199c2a0-1', null, { businessKey: 'order-7' }),
      aBegin('0199c2a0-2', null, { businessKey: '0199c2a0-1' }),
      aBegin('0199c2b0-3', null, { businessKey: 'order-77', definition }),
    ]);
    const named = (text: string, ...gids: readonly string[]) => found({ term: { gids: [text, ...gids], businessKey: text } });
    expect(await named('0199c2a0')).toEqual(['0199c2a0-2', '0199c2a0-1']);
    expect(await named('0199c2a0-1')).toEqual(['0199c2a0-2', '0199c2a0-1']);
    expect(await named('order-7')).toEqual(['0199c2a0-1']);
    expect(await named('0199c2a')).toEqual([]);
    expect(await named('x', '0199c2b0-3')).toEqual(['0199c2b0-3']);
    expect(await found({ traceId: trace })).toEqual(['0199c2b0-3']);
    expect(await found({ term: { gids: ['0199c2a0'], businessKey: '' }, createdBeforeMs: BEGUN_AT_MS })).toEqual([]);
  });

  describe('by business key', () => {
    const beginWithKeys = (keys: readonly string[]) => begin(keys.map((businessKey, at) => aBegin(`g${at}`, null, { businessKey })));
    const keysOf = async (filter: Partial<SearchFilter>) => (await find(filter)).page.items.map(({ businessKey }) => businessKey).sort();
    const whole = (businessKey: string) => ({ term: { gids: [], businessKey } });
    const prefix = (businessKey: string) => ({ term: { gids: [], businessKey, isKeyPrefix: true as const } });

    it('finds whole keys and prefixes in any case, while the key filter stays exact', async () => {
      await beginWithKeys(['ORD-7', 'ord-7', 'oRd-7', 'Ord-71', 'ORD-7 ', 'ORD-8', 'ORD', 'OR', 'OSD-7', 'Or_-7', 'ÖRD-7', 'xord-7']);
      expect(await keysOf(whole('orD-7'))).toEqual(['ORD-7', 'oRd-7', 'ord-7']);
      expect(await keysOf(prefix('orD-7'))).toEqual(['ORD-7 ', 'Ord-71']);
      expect(await keysOf(whole('ord-7 '))).toEqual(['ORD-7 ']);
      expect(await keysOf(prefix('ord-7 '))).toEqual([]);
      expect(await keysOf({ businessKey: 'ord-7' })).toEqual(['ord-7']);
      expect(await keysOf({ businessKey: 'ord' })).toEqual([]);
    });

    it('ignores the case of letters beyond ASCII, but not their accents', async () => {
      await beginWithKeys(['MÜLLER-1', 'Muller-1', 'ЗАКАЗ-1', 'οδος-1', 'İZMİR-1', 'straße-1', 'a😀😀', '注文-1']);
      const prefixes = ['müller', 'заказ', 'ΟΔΟΣ', 'izmir', 'STRAßE', 'A😀', '注文'];
      expect(await Promise.all(prefixes.map((text) => keysOf(prefix(text))))).toEqual(
        ['MÜLLER-1', 'ЗАКАЗ-1', 'οδος-1', 'İZMİR-1', 'straße-1', 'a😀😀', '注文-1'].map((key) => [key]),
      );
    });

    it('takes the wildcards of SQL for ordinary characters', async () => {
      await beginWithKeys(['a%b1', 'a_b1', 'a\\b1', 'a*b1', 'axb1']);
      for (const sign of '%_\\*') expect(await keysOf(prefix(`A${sign}B`))).toEqual([`a${sign}b1`]);
      expect(await keysOf(prefix('%'))).toEqual([]);
    });

    it('finds every spelling among keys that mix upper and lower case', async () => {
      const spell = (bits: number) => [...'abcdef'].map((letter, at) => (bits & (1 << at) ? letter.toUpperCase() : letter)).join('');
      const keys = Array.from({ length: 64 }, (_, bits) => `${spell(bits)}1`);
      await beginWithKeys([...keys, ...keys.map((key) => key.replace(/f/i, 'g'))]);
      expect(await keysOf(prefix('abcdef'))).toEqual(keys.toSorted());
    });

    it.each(['oldest', 'newest'] as const)('pages through the matches of a prefix by key, %s first', async (order) => {
      await beginWithKeys(['K-1', 'K-2', 'K-2', 'K-2', 'k-0', 'k-3', 'L-1']);
      const gids: string[] = [];
      let after: SearchPosition | null = null;
      do {
        const page = await find(prefix('k-'), after, 2, order);
        gids.push(...page.gids);
        after = page.next;
      } while (after !== null);
      expect(order === 'oldest' ? gids : gids.toReversed()).toEqual(['g0', 'g1', 'g2', 'g3', 'g4', 'g5']);
    });
  });

  it('finds chosen transactions, page by page', async () => {
    await begin(['a', 'b', 'c', 'd'].map((gid) => aBegin(gid, null, { status: gid === 'b' ? 'committed' : 'active' })));
    const gids = ['a', 'b', 'd', 'missing'];
    const first = await find({ gids }, null, 2);
    expect(first).toMatchObject({ gids: ['d', 'b'], next: { gid: 'b' } });
    expect(await find({ gids }, first.next, 2)).toMatchObject({ gids: ['a'], next: null });
    expect(await found({ gids, statuses: ['active'] })).toEqual(['d', 'a']);
    expect(await under().search.count({ ...everyTransaction, gids })).toMatchObject({
      byStatus: { active: 2, committed: 1 },
      scope: 'all',
    });
  });

  it('counts matches by status, and attention by cause', async () => {
    const refused = { participant: 'payment', op: 'compensate', cause: 'ACCOUNT_CLOSED' };
    const rows = [
      anAttention({ ...refused, sinceMs: BEGUN_AT_MS + 1 }),
      anAttention({ ...refused, sinceMs: BEGUN_AT_MS, abortsAtMs: BEGUN_AT_MS + 30_000 }),
      anAttention({ participant: 'payment' }),
    ];
    await node.commit({
      begins: ['a', 'b', 'c'].map((gid) => aBegin(gid, null)),
      attention: ['a', 'b', 'c'].map((gid, index) => ({ gid, rows: rows.slice(index, index + 1) })),
    });
    await node.commit({ updates: [anUpdate('c', null, { image: anImage({ status: 'committed' }) })] });
    expect(await under().search.count(everyTransaction)).toMatchObject({ byStatus: { active: 2, committed: 1 }, scope: 'all', looked: 3 });
    expect((await under().search.count({ ...everyTransaction, statuses: ['committed'] })).byStatus).toEqual({ committed: 1 });
    expect(await under().search.attentionCounts()).toEqual([
      {
        ...{ kind: 'parked', code: 'attempts_exhausted', ...refused, count: 2, oldestMs: BEGUN_AT_MS },
        ...{ firstDeadlineMs: BEGUN_AT_MS + 30_000, samples: ['a', 'b'] },
      },
      {
        ...{ kind: 'parked', code: 'attempts_exhausted', participant: 'payment', op: null, cause: null, count: 1 },
        ...{ oldestMs: BEGUN_AT_MS, firstDeadlineMs: null, samples: ['c'] },
      },
    ]);
  });

  it('counts a transaction that waits for several participants once', async () => {
    const rows = [anAttention({ participant: 'payment' }), anAttention({ participant: 'stock', branch: 'b' })];
    const retrying = anAttention({ kind: 'retrying', code: 'http_500', branch: 'c' });
    await node.commit({
      begins: ['a', 'b', 'c'].map((gid) => aBegin(gid, null)),
      attention: [
        { gid: 'a', rows: [...rows, retrying] },
        { gid: 'b', rows: [retrying] },
      ],
    });
    expect(await under().search.waitingCounts()).toEqual({ all: 2, manual: 1, automatic: 2 });
  });

  it('finds transactions by the time of their end', async () => {
    await node.commit({ begins: ['a', 'b'].map((gid) => aBegin(gid, null)) });
    await node.commit({ updates: [anUpdate('a', null, { image: anImage({ status: 'committed' }) })] });
    const finishedAtMs = (await find({ statuses: ['committed'] })).page.items[0]!.finishedAtMs!;
    expect(await found({ endedFromMs: finishedAtMs })).toEqual(['a']);
    expect(await found({ endedFromMs: finishedAtMs + 1 })).toEqual([]);
    expect(await found({ endedBeforeMs: finishedAtMs + 1 })).toEqual(['a']);
  });

  it('counts all that wait for a participant that is not called as one cause', async () => {
    const held = { kind: 'waiting', code: 'breaker_open', participant: 'shipping' } as const;
    const rows = [anAttention({ ...held, op: 'action', cause: 'connect_failed' }), anAttention({ ...held, op: 'compensate' })];
    await node.commit({
      begins: ['a', 'b'].map((gid) => aBegin(gid, null)),
      attention: ['a', 'b'].map((gid, index) => ({ gid, rows: rows.slice(index, index + 1) })),
    });
    expect(await under().search.attentionCounts()).toMatchObject([{ ...held, op: null, cause: null, count: 2, samples: ['a', 'b'] }]);
  });

  it('finds an old unfinished transaction at once, however many have ended since', async () => {
    const many = (name: string, changes: (place: number) => Partial<BeginRow>) =>
      begin(Array.from({ length: 2_100 }, (_, place) => aBegin(`${name}-${place}`, null, changes(place))));
    await begin([aBegin('old', null, { createdAtMs: 1, dueAtMs: 5 })]);
    await many('ended', (place) => ({ status: 'committed', createdAtMs: 10 + place }));
    expect(await find({ statuses: ['active'] })).toMatchObject({ gids: ['old'], next: null });
    await many('open', (place) => ({ createdAtMs: 5_000 + place, dueAtMs: 5 }));
    expect((await find({ statuses: ['active'] }, null, 2)).gids).toEqual(['open-2099', 'open-2098']);
  });

  it('treats search text literally', async () => {
    await begin([aBegin('a', null)]);
    const hostile = "x' OR '1'='1";
    expect(await found({ name: hostile })).toEqual([]);
    expect(await found({ participant: hostile, errorCode: '%' })).toEqual([]);
    expect(await found({ businessKey: hostile, attention: 'any' })).toEqual([]);
  });
});
