/** Finding transactions by their tags on every adapter, and what retention and erasure leave of them. */
import { type BeginRow, everyTransaction, type SearchFilter, type SearchPosition, type TransactionSearch } from '@assent/engine';
import { erasedColumnsOf } from '@assent/protocol';
import { BulkJobEntity, deleteStrayTags, GlobalTransactionEntity, type TaggedKey, TransactionTagEntity } from '@assent/store';
import { erase } from '../../apps/coordinator/src/admin/erasure/erase.js';
import { eraseTagInJobs } from '../../apps/coordinator/src/admin/erasure/erase-tag.js';
import { Retention } from '../../apps/coordinator/src/admin/retention/retention.js';
import { findPage } from '../../apps/coordinator/src/admin/search/find-page.js';
import { termOf } from '../../apps/coordinator/src/admin/search/list-query.js';
import { describeOn, sqlite, storeServers } from '../support/databases.js';
import { storeOn } from './support/opened.js';
import { aBegin, anAttention, Node } from './support/rows.js';
import { describeEveryStore } from './support/stores.js';

/** A finished transaction that began at this time. */
function tagged(gid: string, createdAtMs: number, tags: readonly string[] | undefined, changes: Partial<BeginRow> = {}): BeginRow {
  const definition = JSON.stringify({ pattern: 'saga', tags, branches: [] });
  return aBegin(gid, null, { createdAtMs, tags, definition, status: 'committed', ...changes });
}

async function gidsIn(search: TransactionSearch, filter: Partial<SearchFilter>, limit = 10, order: 'newest' | 'oldest' = 'newest') {
  const gids: string[] = [];
  let after: SearchPosition | null = null;
  do {
    const page = await findPage(search, { filter: { ...everyTransaction, ...filter }, order, after, limit });
    gids.push(...page.items.map(({ gid }) => gid));
    after = page.next;
  } while (after !== null);
  return gids;
}

const HEX = '0af7651916cd43dd8448eb211c80319c';
const LONG_KEY = `checkout-${HEX}-${HEX}`;
const ODD = `note:'"\\%_ ☃🔑 "isErased":`;

describeEveryStore('a search by tag', (under) => {
  beforeEach(async () => {
    const begins = [
      tagged('z', 10, ['customer:ada', 'order:7', 'sku:7', `id:${HEX}`], { businessKey: 'ada-1' }),
      tagged('b', 20, ['customer:ada', `id:${HEX}`], { status: 'aborted', businessKey: 'ada' }),
      tagged('c', 30, ['customer:ada'], { status: 'active', createdBy: 'billing' }),
      tagged('a', 30, ['payer:ada', 'ada', 'customer:ada'], { status: 'active' }),
      tagged('upper', 40, ['customer:Ada', 'customer:ada ', 'customer:zoë', 'urn:a:b', ODD]),
      tagged('keyed', 50, undefined, { businessKey: 'ada' }),
      tagged('prefixed', 60, undefined, { businessKey: 'adam' }),
      tagged('long-1', 70, undefined, { businessKey: LONG_KEY.slice(0, 64) }),
      tagged('long-2', 80, undefined, { businessKey: LONG_KEY.slice(0, 64) }),
    ];
    const attention = ['a', 'c'].map((gid) => ({ gid, rows: [anAttention({ participant: gid })] }));
    await (await Node.enter(under().store)).commit({ begins, attention });
  });

  it('lists the newest first on pages of any size, and counts what the other filters leave', async () => {
    const cases: readonly [Partial<SearchFilter>, readonly string[]][] = [
      [{}, ['c', 'a', 'b', 'z']],
      [{ statuses: ['aborted'] }, ['b']],
      [{ statuses: ['active'] }, ['c', 'a']],
      [{ createdBy: 'billing' }, ['c']],
      [{ businessKey: 'ada' }, ['b']],
      [{ gids: ['z', 'keyed'] }, ['z']],
      [{ attention: 'parked', participant: 'a' }, ['a']],
      [{ createdFromMs: 20, createdBeforeMs: 30 }, ['b']],
    ];
    for (const [others, gids] of cases) {
      const filter = { ...everyTransaction, ...others, tag: 'customer:ada' };
      const counted = Object.values((await under().search.count(filter)).byStatus).reduce((sum, count) => sum + count, 0);
      expect([others, await gidsIn(under().search, filter, 1), counted]).toEqual([others, gids, gids.length]);
    }
    expect(await gidsIn(under().search, { tag: 'customer:ada' }, 1, 'oldest')).toEqual(['z', 'b', 'a', 'c']);
  });

  it('matches only a whole tag in its case, with accents in either form', async () => {
    for (const tag of ['customer:Ada', 'customer:ada ', 'customer:zoë'.normalize('NFD'), ODD])
      expect([tag, await gidsIn(under().search, { tag })]).toEqual([tag, ['upper']]);
    for (const tag of ['customer:ad', 'customer:%', '7', 'customer:zoe'])
      expect([tag, await gidsIn(under().search, { tag })]).toEqual([tag, []]);
  });

  it('is part of find, which lists each transaction once, and all with the tag or value in order', async () => {
    const cases: readonly [string, readonly string[]][] = [
      ['ada', ['keyed', 'c', 'a', 'b', 'z', 'prefixed']],
      ['"customer:ada"', ['c', 'a', 'b', 'z']],
      ['7', ['z']],
      ['a:b', ['upper']],
      [HEX, ['b', 'z']],
      ['customer', []],
    ];
    for (const [text, gids] of cases)
      for (const limit of [1, 2, 5]) expect([text, await gidsIn(under().search, { term: termOf(text) }, limit)]).toEqual([text, gids]);
    expect(await gidsIn(under().search, { term: termOf('ada'), tag: 'order:7' })).toEqual(['z']);
    expect(await gidsIn(under().search, { term: termOf('ada'), attention: 'any' }, 1)).toEqual(['c', 'a']);
  });

  it('falls back to the first 64 characters of a longer key', async () => {
    for (const text of [LONG_KEY, `"${LONG_KEY}"`])
      expect(await gidsIn(under().search, { term: termOf(text) }, 1)).toEqual(['long-2', 'long-1']);
    expect(await gidsIn(under().search, { term: termOf(LONG_KEY.toUpperCase()) })).toEqual([]);
    expect(await gidsIn(under().search, { term: termOf(LONG_KEY), businessKey: 'ada' })).toEqual([]);
  });
});

describeOn([sqlite, storeServers], 'the rows of tags', (dbms) => {
  const opened = storeOn(dbms);
  let node: Node;
  beforeEach(async () => {
    node = await Node.enter(opened().store);
    await node.commit({
      begins: [tagged('g', 10, ['customer:ada', 'order:1']), tagged('h', 10, ['customer:bob']), tagged('i', 10, undefined)],
    });
    await opened().dataSource.query('UPDATE global_transaction SET finished_at = 11');
  });

  const stored = async () => (await opened().dataSource.manager.find(TransactionTagEntity)).map(({ gid }) => gid).sort();
  const found = (filter: Partial<SearchFilter>) => gidsIn(opened().search, filter);
  const purge = (pass: 'empty' | 'delete') => new Retention(opened().dataSource, { keepFinishedMs: 1, retentionMs: 1 }).purge(pass, 100);

  async function expectAdaToMatchNothing(): Promise<void> {
    expect(await found({ tag: 'customer:ada' })).toEqual([]);
    expect(await found({ tag: 'customer:ada', gids: ['g'] })).toEqual([]);
    expect(await found({ term: termOf('ada') })).toEqual([]);
  }

  it('are written only with their start', async () => {
    const result = await opened().store.flush(node.batch({ begins: [tagged('j', 20, ['a']), tagged('g', 20, ['b'])] }));
    expect(result).toMatchObject({ kind: 'duplicate', gids: ['g'] });
    expect(await stored()).toEqual(['g', 'g', 'h']);
  });

  it('outlast the payloads, and go with their transaction', async () => {
    await purge('empty');
    expect(await found({ tag: 'customer:ada' })).toEqual(['g']);
    expect(JSON.parse((await opened().store.read('g'))!.definition)).toMatchObject({ tags: ['customer:ada', 'order:1'] });
    await purge('delete');
    expect(await stored()).toEqual([]);
  });

  it('are erased with their transaction', async () => {
    await erase(opened().dataSource, ['g'], { gid: 'g', by: 'root', reason: 'a request' });
    expect(await stored()).toEqual(['h']);
    expect((await opened().store.read('g'))!.definition).not.toContain('ada');
  });

  it('are erased in the jobs with exactly this tag, which stop if they are still collecting', async () => {
    const { dataSource } = opened();
    const job = (id: string, tag: string, state: BulkJobEntity['state']) => {
      const by = { reason: 'r', principal: 'ada', role: 'operator', cause: '', perSecond: 1, total: 0, createdAtMs: 1 };
      return { id, action: 'abort', request: JSON.stringify({ query: { tag } }), state, ...by };
    };
    const jobs = [job('a', 'zoë'.normalize('NFD'), 'collecting'), job('b', 'zoë', 'running'), job('c', 'Zoë', 'collecting')];
    await dataSource.manager.insert(BulkJobEntity, jobs);
    expect(await eraseTagInJobs(dataSource, { tag: 'zoë', by: 'root', reason: 'a request', isDryRun: true })).toBe(2);
    expect(await eraseTagInJobs(dataSource, { tag: 'zoë', by: 'root', reason: 'a request', isDryRun: false })).toBe(2);
    expect(await dataSource.manager.find(BulkJobEntity, { order: { id: 'ASC' } })).toMatchObject([
      { ...job('a', 'erased:null', 'stopped'), cause: 'its tag was erased' },
      job('b', 'erased:null', 'running'),
      job('c', 'Zoë', 'collecting'),
    ]);
  });

  it('match nothing if they have outlived the erasure of their transaction', async () => {
    await opened().dataSource.manager.update(GlobalTransactionEntity, { gid: 'g' }, erasedColumnsOf((await opened().store.read('g'))!));
    await expectAdaToMatchNothing();
    await purge('empty');
    await expectAdaToMatchNothing();
    await purge('delete');
    expect(await stored()).toEqual([]);
  });

  it('match nothing if they have outlived their transaction, even if its gid is reused, and are deleted later', async () => {
    await node.commit({ begins: [tagged('kept', 10, ['customer:kim'])] });
    await opened().dataSource.query("DELETE FROM global_transaction WHERE gid IN ('g', 'h')");
    await node.commit({ begins: [tagged('g', 20, ['customer:eve', 'order:1'])] });
    await expectAdaToMatchNothing();
    expect(await found({ tag: 'order:1' })).toEqual(['g']);
    let after: TaggedKey | null = { createdAtMs: -1, gid: '' };
    while (after !== null) after = await deleteStrayTags(opened().dataSource.manager, { after, beforeMs: 100, limit: 1 });
    expect(await stored()).toEqual(['g', 'g', 'kept']);
    expect(await found({ tag: 'customer:eve' })).toEqual(['g']);
  });
});
