/** Reads and searches treat a row whose earlier entries are stored as segments like any other. */
import { everyTransaction, readTransaction } from '@assent/engine';
import { segmented, withSegments } from '@assent/protocol';
import { aBegin, anUpdate, Node } from './support/rows.js';
import { describeEveryStore } from './support/stores.js';

/** Its ids and payloads resemble the references, or are special to JavaScript. */
function imageWith(payloadChars: number) {
  const ids = ['__proto__', 'segment', 'segmented', ...Array.from({ length: 37 }, (_, at) => (at % 2 === 0 ? `${at}` : `s${at}`))];
  const payload = JSON.stringify({ segment: `s${'0'.repeat(31)}`, segmented: ["$& it's ? 🧾 \u0000"], text: 'x'.repeat(payloadChars) });
  const branches = ids.map((id, at) => {
    return { id, endpoint: { contract: at === 0 ? 'rare.work' : 'shop.work' }, payload, after: [], ...(at === 1 && { child: 'kid' }) };
  });
  const notes = ids.map((id) => ({ id: `n${id}`, signal: id }));
  const code = { endpoint: { contract: 'order.flow' }, payload: '{}', notes, journal: true };
  const outcomes = ids.map((id, at) => [id, { forward: at === 4 ? { is: 'rejected', code: 'NO' } : { is: 'succeeded' } }] as const);
  const progress = { horizon: ids, check: { is: 'open' }, journal: { ended: ids, seen: 40 }, branches: Object.fromEntries(outcomes) };
  const definition = JSON.stringify({ pattern: 'saga', driver: 'coordinator', policy: { name: 'patient', version: 1 }, code, branches });
  return { status: 'active', mixed: false, paused: false, definition, progress: JSON.stringify(progress) } as const;
}

describeEveryStore('a row with segments', (under) => {
  it.each([
    [10, null],
    [3_000, 40],
  ])('is read and found as a whole, with payloads of %i characters', async (chars, branchesLeftOut) => {
    const { store, search } = under();
    const whole = imageWith(chars);
    const { texts = [], ...image } = segmented(whole, [], 'grown');
    expect(image.definition).not.toContain('xxx');
    const node = await Node.enter(store);
    await node.commit({ begins: [aBegin('g', null)] });
    await node.commit({ updates: [anUpdate('g', null, { image, dueAtMs: 5 })], texts: texts.map((text) => ({ gid: 'g', ...text })) });
    const row = (await store.read('g'))!;
    expect([row.definition, JSON.parse(row.progress)]).toEqual([whole.definition, JSON.parse(whole.progress)]);
    for (const filter of [{ participant: 'rare' }, { errorCode: 'NO' }, { signal: 'segment' }, { saga: 'order.flow' }]) {
      const { items } = await search.page({ filter: { ...everyTransaction, ...filter }, order: 'newest', after: null, limit: 5 });
      expect(items).toMatchObject([{ branchesLeftOut, definition: branchesLeftOut === null ? whole.definition : '' }]);
    }
    expect((await search.relativesOf(['g'])).get('g')?.children).toEqual([{ step: 'segment', gid: 'kid' }]);
    const bare = (await store.readWithoutTexts?.(['g']))?.[0] ?? row;
    expect([bare.createdBy, JSON.parse(bare.definition).code.payload]).toEqual([row.createdBy, '{}']);
    const lost = { hash: 'f'.repeat(64), body: '"lost"' };
    const completed = (await store.read('g', [lost, ...texts.slice(1)]))!;
    expect([completed.definition, completed.progress, completed.texts?.length]).toEqual([row.definition, row.progress, row.texts?.length]);
    expect(readTransaction(row)).not.toBeNull();
    expect(readTransaction(withSegments({ ...row, ...image }, texts.slice(0, -1)))).toBeNull();
  });
});
