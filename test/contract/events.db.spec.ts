import type { EventRow } from '@assent/engine';
import { aBegin, anUpdate, BEGUN_AT_MS, bits63, Node } from './support/rows.js';
import { describeEveryStore, type StoreUnderTest } from './support/stores.js';

function anEvent(gid: string, version: number, changes: Partial<EventRow> = {}): EventRow {
  return { gid, version, name: 'checkout', status: 'active', body: `{"gid":"${gid}"}`, atMs: BEGUN_AT_MS, ...changes };
}

/** What a relay of this node would publish, as `gid:version`. */
async function waiting({ outbox }: StoreUnderTest, node: Node, limit = 100): Promise<readonly string[]> {
  return (await outbox.readEvents(node.incarnation, limit)).map(({ gid, version }) => `${gid}:${version}`);
}

describeEveryStore('the outbox', (under) => {
  it('contains the events of a begin and of an update, unchanged', async () => {
    const node = await Node.enter(under().store);
    const accepted = anEvent('g-1', 1, { name: 'Größe "5" \\ \u0000 \u{1f600}', body: '{"name":"Größe \\"5\\" \\\\ \\u0000"}' });
    const ended = anEvent('g-1', 2, { status: 'committed', atMs: BEGUN_AT_MS + 7 });
    await node.commit({ begins: [aBegin('g-1', node.incarnation)], events: [accepted] });
    await node.commit({ updates: [anUpdate('g-1', node.incarnation)], events: [ended] });
    const found = await under().outbox.readEvents(node.incarnation, 100);
    expect(found).toEqual([accepted, ended].map((event) => ({ ...event, isBehind: false })));
  });

  it('contains no event of a transaction that this flush did not write', async () => {
    const node = await Node.enter(under().store);
    await node.commit({ begins: [aBegin('lost', bits63())] });
    await node.commit({ updates: [anUpdate('lost', node.incarnation)], events: [anEvent('lost', 2), anEvent('nowhere', 2)] });
    expect(await waiting(under(), node)).toEqual([]);
  });

  it('contains no event of a refused flush', async () => {
    const node = await Node.enter(under().store);
    await node.commit({ begins: [aBegin('taken', null)] });
    const refused = await node.flush({
      begins: [aBegin('taken', null), aBegin('new', null)],
      events: [anEvent('taken', 1), anEvent('new', 1)],
    });
    expect(refused.kind).toBe('duplicate');
    expect(await waiting(under(), node)).toEqual([]);
  });

  it('returns the oldest events first, and those of a transaction by version', async () => {
    const node = await Node.enter(under().store);
    const late = anEvent('a', 1, { atMs: BEGUN_AT_MS + 5 });
    await node.commit({ begins: [aBegin('a', node.incarnation), aBegin('b', node.incarnation)], events: [late, anEvent('b', 1)] });
    await node.commit({ updates: [anUpdate('b', node.incarnation)], events: [anEvent('b', 2)] });
    expect(await waiting(under(), node)).toEqual(['b:1', 'b:2', 'a:1']);
    expect(await waiting(under(), node, 1)).toEqual(['b:1']);
  });

  it('deletes only the requested events; a repeat has no effect', async () => {
    const node = await Node.enter(under().store);
    const begins = ['a', 'b', 'c'].map((gid) => aBegin(gid, node.incarnation));
    await node.commit({ begins, events: begins.map(({ gid }) => anEvent(gid, 1)) });
    await node.commit({ updates: [anUpdate('a', node.incarnation)], events: [anEvent('a', 2)] });
    const published = [
      { gid: 'a', version: 1 },
      { gid: 'b', version: 1 },
    ];
    await under().outbox.deleteEvents(published);
    await under().outbox.deleteEvents(published);
    expect(await waiting(under(), node)).toEqual(['a:2', 'c:1']);
  });

  it('returns no event while another node has an older one of its transaction', async () => {
    const first = await Node.enter(under().store, 'first');
    const second = await Node.enter(under().store, 'second');
    await first.commit({ begins: [aBegin('a', null), aBegin('b', null)], events: [anEvent('a', 1)] });
    await second.commit({ updates: [anUpdate('a', null), anUpdate('b', null)], events: [anEvent('a', 2), anEvent('b', 2)] });
    expect(await waiting(under(), second)).toEqual(['b:2']);
    await under().outbox.deleteEvents([{ gid: 'a', version: 1 }]);
    expect(await waiting(under(), second)).toEqual(['a:2', 'b:2']);
  });

  it('returns no event before its predecessor, even if that has a later time because of clock differences', async () => {
    const node = await Node.enter(under().store);
    await node.commit({ begins: [aBegin('a', node.incarnation)], events: [anEvent('a', 1, { atMs: BEGUN_AT_MS + 50 })] });
    await node.commit({ updates: [anUpdate('a', node.incarnation)], events: [anEvent('a', 2)] });
    expect(await waiting(under(), node)).toEqual(['a:1']);
  });

  it('transfers the events of dead and stopped nodes, but not of live ones', async () => {
    const [dead, stopped, alive, heir] = await Promise.all(
      ['dead', 'stopped', 'alive', 'heir'].map((name) => Node.enter(under().store, name)),
    );
    if (dead === undefined || stopped === undefined || alive === undefined || heir === undefined)
      throw new Error('four nodes were entered');
    for (const node of [dead, stopped, alive]) {
      const gid = `of-${node.name}`;
      await node.commit({ begins: [aBegin(gid, null)], events: [anEvent(gid, 1)] });
    }
    await heir.commit({ declarations: [{ incarnation: dead.incarnation, flushes: dead.flushes }] });
    await under().store.leave(stopped.incarnation);
    expect(await under().outbox.adoptEvents(heir.incarnation, 1)).toBe(1);
    expect(await under().outbox.adoptEvents(heir.incarnation, 100)).toBe(1);
    expect(await under().outbox.adoptEvents(heir.incarnation, 100)).toBe(0);
    expect((await waiting(under(), heir)).toSorted()).toEqual(['of-dead:1', 'of-stopped:1']);
    expect(await waiting(under(), alive)).toEqual(['of-alive:1']);
    expect(await waiting(under(), dead)).toEqual([]);
  });

  it('keeps its events after a restart', async () => {
    const node = await Node.enter(under().store);
    await node.commit({ begins: [aBegin('a', node.incarnation)], events: [anEvent('a', 1)] });
    await under().restart();
    const heir = await Node.enter(under().store);
    await under().outbox.adoptEvents(heir.incarnation, 100);
    expect(await waiting(under(), heir)).toEqual(['a:1']);
  });

  it('returns the number of waiting events and the oldest time', async () => {
    const node = await Node.enter(under().store);
    expect(await under().outbox.backlog(node.incarnation)).toEqual({ rows: 0, oldestAtMs: null });
    const begins = ['a', 'b'].map((gid) => aBegin(gid, node.incarnation));
    await node.commit({ begins, events: [anEvent('a', 1, { atMs: BEGUN_AT_MS + 9 }), anEvent('b', 1)] });
    expect(await under().outbox.backlog(node.incarnation)).toEqual({ rows: 2, oldestAtMs: BEGUN_AT_MS });
  });

  describe('when the broker rejects an event', () => {
    const AT_MS = BEGUN_AT_MS + 1_000;
    const refusedOf = async (beforeMs: number, limit = 100) =>
      (await under().outbox.readRefused(beforeMs, limit)).map(({ gid, version }) => `${gid}:${version}`);

    /** Both transactions have two events. */
    async function twoEach(): Promise<Node> {
      const node = await Node.enter(under().store);
      const begins = ['a', 'b'].map((gid) => aBegin(gid, node.incarnation));
      await node.commit({ begins, events: begins.map(({ gid }) => anEvent(gid, 1, { name: 'Größe \u0000' })) });
      await node.commit({ updates: begins.map(({ gid }) => anUpdate(gid, node.incarnation)), events: [anEvent('a', 2), anEvent('b', 2)] });
      return node;
    }

    it('moves it out of the outbox, and marks later ones of its transaction as blocked', async () => {
      const node = await twoEach();
      await under().outbox.refuse([{ gid: 'a', version: 1, cause: `too large ${'x'.repeat(5_000)}` }], AT_MS);
      const left = await under().outbox.readEvents(node.incarnation, 100);
      expect(left.map(({ gid, version, isBehind }) => [`${gid}:${version}`, isBehind])).toEqual([
        ['a:2', true],
        ['b:1', false],
        ['b:2', false],
      ]);
      expect(await under().outbox.countRefused()).toBe(1);
      expect(await under().outbox.readRefused(AT_MS + 1, 100)).toEqual([anEvent('a', 1, { name: 'Größe \u0000' })]);
    });

    it('moves only existing events', async () => {
      const node = await twoEach();
      await under().outbox.deleteEvents([{ gid: 'a', version: 1 }]);
      await under().outbox.refuse([{ gid: 'a', version: 1, cause: 'late' }], AT_MS);
      expect([await under().outbox.countRefused(), await waiting(under(), node)]).toEqual([0, ['a:2', 'b:1', 'b:2']]);
    });

    it('returns the oldest refused event of each transaction, in the order of their last attempts', async () => {
      await twoEach();
      const aside = (gid: string, version: number) => ({ gid, version, cause: 'too large' });
      await under().outbox.refuse([aside('a', 1), aside('a', 2)], AT_MS);
      await under().outbox.refuse([aside('b', 1)], AT_MS + 1);
      expect([await refusedOf(AT_MS + 2), await refusedOf(AT_MS + 2, 1), await refusedOf(AT_MS)]).toEqual([['a:1', 'b:1'], ['a:1'], []]);
      await under().outbox.noteRefused([{ gid: 'a', version: 1 }], AT_MS + 9);
      expect([await refusedOf(AT_MS + 5), await refusedOf(AT_MS + 10)]).toEqual([['b:1'], ['b:1', 'a:1']]);
      await under().outbox.deleteRefused([
        { gid: 'a', version: 1 },
        { gid: 'b', version: 1 },
      ]);
      expect([await refusedOf(AT_MS + 10), await under().outbox.countRefused()]).toEqual([['a:2'], 1]);
    });
  });
});
