/** What a flush writes without an image: audit rows of refused actions, and flags on transactions that cannot continue. */
import { aBegin, anAttention, anAudit, anUpdate, Node } from './support/rows.js';
import { describeEveryStore } from './support/stores.js';

describeEveryStore('a flush', (under) => {
  it('stores audit records without an image, also for unknown transactions', async () => {
    const node = await Node.enter(under().store);
    const [refused, absent] = [anAudit('g', { reason: "it's \u2603" }), anAudit('nobody')];
    await node.commit({ begins: [aBegin('g', null)] });
    await node.commit({ standaloneAudit: [refused, absent] });
    expect(await under().store.readAudit('g')).toEqual([refused]);
    expect(await under().store.findAudit([absent.id, refused.id, 'another'])).toEqual(expect.arrayContaining([refused, absent]));
    expect(await under().store.findAudit([])).toEqual([]);
  });

  it('rejects a second audit record with the same id, alone or with an image', async () => {
    const node = await Node.enter(under().store);
    const row = anAudit('g');
    await node.commit({ begins: [aBegin('g', node.incarnation)], audit: [row] });
    expect((await node.flush({ standaloneAudit: [row] })).kind).toBe('data_error');
    expect((await node.flush({ updates: [anUpdate('g', node.incarnation)], audit: [row] })).kind).toBe('data_error');
    expect(await under().store.readAudit('g')).toEqual([row]);
  });

  it('is not rejected because of an audit record whose image was not written', async () => {
    const node = await Node.enter(under().store);
    const row = anAudit('g');
    await node.commit({ begins: [aBegin('g', node.incarnation)], audit: [row] });
    const late = { ...anUpdate('g', node.incarnation), fromVersion: 7 };
    expect(await node.flush({ updates: [late], audit: [row] })).toMatchObject({ kind: 'committed', conflicts: ['g'] });
  });

  it('does not store them if it is rejected', async () => {
    const node = await Node.enter(under().store);
    await node.commit({ begins: [aBegin('g', null)] });
    const row = anAudit('g');
    expect((await node.flush({ begins: [aBegin('g', null)], standaloneAudit: [row] })).kind).toBe('duplicate');
    expect(await under().store.findAudit([row.id])).toEqual([]);
  });

  it('raises a flag once, beside existing ones, until an image changes it', async () => {
    const node = await Node.enter(under().store);
    await node.commit({ begins: [aBegin('g', node.incarnation)], attention: [{ gid: 'g', rows: [anAttention()] }] });
    const flag = anAttention({ branch: '', code: 'protocol_bug', participant: '' });
    await node.commit({ standaloneAttention: [{ gid: 'g', attention: { ...flag, sinceMs: 1 } }] });
    await node.commit({ standaloneAttention: [{ gid: 'g', attention: flag }] });
    expect(await under().attentionOf('g')).toEqual(expect.arrayContaining([anAttention(), flag]));
    expect(await under().attentionOf('g')).toHaveLength(2);
    await node.commit({ updates: [anUpdate('g', node.incarnation)], attention: [{ gid: 'g', rows: [] }] });
    expect(await under().attentionOf('g')).toEqual([]);
  });
});
