import { StoreUnavailableError } from '@assent/engine';
import { shippedPolicies, stateMachineVersion } from '@assent/protocol';
import { aBegin, anImage, anUpdate, bits63, Node } from './support/rows.js';
import { describeEveryStore } from './support/stores.js';

describeEveryStore('the fence', (under) => {
  it('accepts a heartbeat and counts it', async () => {
    const node = await Node.enter(under().store);
    await node.commit();
    await node.commit();
    const row = { incarnation: node.incarnation, name: 'node-a', state: 'alive', flushes: 2, stateMachineVersion };
    expect(await under().store.readNodes()).toEqual([row]);
  });

  it.each([
    ['a number that was used before', 0],
    ['a number that is still to come', 2],
  ])('rejects a packet with %s, and everything in it', async (_what, flushes) => {
    const node = await Node.enter(under().store);
    await node.commit({ begins: [aBegin('g-1', node.incarnation)] });
    node.flushes = flushes;
    const result = await node.flush({ begins: [aBegin('g-2', null)], updates: [anUpdate('g-1', node.incarnation)] });
    expect(result.kind).toBe('fenced');
    expect(await under().store.read('g-2')).toBeNull();
    expect(await under().store.read('g-1')).toMatchObject({ version: 1 });
    expect(await under().store.readNodes()).toMatchObject([{ flushes: 1 }]);
  });

  it('rejects a node that was declared dead', async () => {
    const node = await Node.enter(under().store, 'node-a');
    const other = await Node.enter(under().store, 'node-b');
    await other.commit({ declarations: [{ incarnation: node.incarnation, flushes: 0 }] });
    expect((await node.flush({ begins: [aBegin('g-1', null)] })).kind).toBe('fenced');
    expect(await under().store.read('g-1')).toBeNull();
  });

  it('rejects an unregistered incarnation', async () => {
    const node = await Node.enter(under().store);
    const stranger = node.batch({ begins: [aBegin('g-1', null)] });
    const result = await under().store.flush({ ...stranger, fence: { incarnation: bits63(), flushes: 0 } });
    expect(result.kind).toBe('fenced');
    expect(await under().store.read('g-1')).toBeNull();
    await node.commit();
  });

  it('rejects a node that has left', async () => {
    const node = await Node.enter(under().store);
    await under().store.leave(node.incarnation);
    expect((await node.flush()).kind).toBe('fenced');
  });
});

describeEveryStore('a declaration', (under) => {
  it('applies only if the node has not flushed since it was read', async () => {
    const quiet = await Node.enter(under().store, 'quiet');
    const busy = await Node.enter(under().store, 'busy');
    const watcher = await Node.enter(under().store, 'watcher');
    await busy.commit();
    const declarations = [
      { incarnation: quiet.incarnation, flushes: 0 },
      { incarnation: busy.incarnation, flushes: 0 },
    ];
    expect((await watcher.commit({ declarations })).declared).toEqual([quiet.incarnation]);
    expect((await watcher.commit({ declarations })).declared).toEqual([]);
    await busy.commit();
  });
});

describeEveryStore('entering', (under) => {
  it('declares only earlier incarnations of the same name dead', async () => {
    const earlier = await Node.enter(under().store, 'node-a');
    const other = await Node.enter(under().store, 'node-b');
    await Node.enter(under().store, 'node-a');
    expect((await earlier.flush()).kind).toBe('fenced');
    await other.commit();
  });

  it('can be repeated after a lost response', async () => {
    const node = await Node.enter(under().store);
    const before = Date.now();
    const { nowMs } = await under().store.enter(node);
    expect(nowMs).toBeGreaterThanOrEqual(before - 1_000);
    expect(nowMs).toBeLessThanOrEqual(Date.now() + 1_000);
    await node.commit();
  });
});

describeEveryStore('the witness of a lost commit', (under) => {
  it('returns committed if the flush was committed', async () => {
    const node = await Node.enter(under().store);
    await node.commit();
    expect(await under().store.resolveCommit(node.incarnation, 0)).toMatchObject({ kind: 'committed' });
  });

  it('returns not committed, and then rejects the late packet', async () => {
    const node = await Node.enter(under().store);
    const late = node.batch({ begins: [aBegin('g-1', null)] });
    expect(await under().store.resolveCommit(node.incarnation, 0)).toEqual({ kind: 'not_committed', flushes: 2 });
    expect(await under().store.resolveCommit(node.incarnation, 0)).toEqual({ kind: 'not_committed', flushes: 2 });
    expect((await under().store.flush(late)).kind).toBe('fenced');
    expect(await under().store.read('g-1')).toBeNull();
    node.flushes = 2;
    await node.commit({ begins: [aBegin('g-1', null)] });
  });

  it('returns dead, and whether the flush was committed', async () => {
    const node = await Node.enter(under().store, 'node-a');
    await node.commit();
    const other = await Node.enter(under().store, 'node-b');
    await other.commit({ declarations: [{ incarnation: node.incarnation, flushes: 1 }] });
    expect(await under().store.resolveCommit(node.incarnation, 0)).toEqual({ kind: 'dead', committed: true });
    expect(await under().store.resolveCommit(node.incarnation, 1)).toEqual({ kind: 'dead', committed: false });
  });

  it('returns inconsistent for any other number', async () => {
    const node = await Node.enter(under().store);
    for (let beat = 0; beat < 3; beat += 1) await node.commit();
    expect(await under().store.resolveCommit(node.incarnation, 0)).toEqual({ kind: 'inconsistent', flushes: 3 });
    expect(await under().store.resolveCommit(node.incarnation, 4)).toEqual({ kind: 'inconsistent', flushes: 3 });
    expect(await under().store.resolveCommit(bits63(), 0)).toEqual({ kind: 'inconsistent', flushes: null });
  });
});

describeEveryStore('finding work', (under) => {
  it('lists due transactions up to a limit, earliest first', async () => {
    const node = await Node.enter(under().store);
    const due = [30, 10, 20, 40].map((dueAtMs) => aBegin(`due-${dueAtMs}`, null, { dueAtMs }));
    await node.commit({ begins: [...due, aBegin('rests', null), aBegin('owned', node.incarnation)] });
    const gids = async (nowMs: number, limit: number) => (await under().store.readDue(nowMs, limit)).map((row) => row.gid);
    expect(await gids(30, 10)).toEqual(['due-10', 'due-20', 'due-30']);
    expect(await gids(30, 2)).toEqual(['due-10', 'due-20']);
    expect(await gids(9, 10)).toEqual([]);
    expect((await under().store.readDue(30, 10, 20)).map((row) => row.gid)).toEqual(['due-20', 'due-30']);
  });

  it('lists the transactions of a node', async () => {
    const node = await Node.enter(under().store);
    const gids = ['a', 'b', 'c'];
    await node.commit({ begins: [...gids.map((gid) => aBegin(gid, node.incarnation)), aBegin('d', bits63()), aBegin('e', null)] });
    expect((await under().store.readOwned(node.incarnation, 10)).map((row) => row.gid).sort()).toEqual(gids);
    expect([...(await under().store.readOwnedGids(node.incarnation, 10))].sort()).toEqual(gids);
    expect(await under().store.readOwnedGids(node.incarnation, 2)).toHaveLength(2);
  });

  it('takes over the rows of a dead node, each with its own guard', async () => {
    const dead = await Node.enter(under().store, 'dead');
    const heir = await Node.enter(under().store, 'heir');
    await dead.commit({ begins: [aBegin('a', dead.incarnation), aBegin('b', dead.incarnation, { progress: '{"x":1}' })] });
    await heir.commit({ declarations: [{ incarnation: dead.incarnation, flushes: 1 }] });
    const rows = await under().store.readOwned(dead.incarnation, 100);
    const takeover = rows.map((row) => anUpdate(row.gid, dead.incarnation, { owner: heir.incarnation, image: null }));
    expect((await heir.commit({ updates: takeover })).conflicts).toEqual([]);
    expect(await under().store.readOwnedGids(dead.incarnation, 10)).toEqual([]);
    expect(await under().store.read('b')).toMatchObject({ owner: heir.incarnation, version: 2, progress: '{"x":1}' });
  });

  it('lists live nodes, and ended ones while they own rows', async () => {
    const ended = await Node.enter(under().store, 'ended');
    const empty = await Node.enter(under().store, 'empty');
    const alive = await Node.enter(under().store, 'alive');
    await ended.commit({ begins: [aBegin('a', ended.incarnation)] });
    await under().store.leave(ended.incarnation);
    await under().store.leave(empty.incarnation);
    const states = async () => Object.fromEntries((await under().store.readNodes()).map((node) => [node.name, node.state]));
    expect(await states()).toEqual({ ended: 'stopped', alive: 'alive' });
    await alive.commit({ updates: [anUpdate('a', ended.incarnation, { owner: alive.incarnation, image: null })] });
    expect(await states()).toEqual({ alive: 'alive' });
  });

  it('contains the built-in policies', async () => {
    const policies = await under().store.readPolicies();
    const byName = (a: { name: string }, b: { name: string }) => (a.name < b.name ? -1 : 1);
    expect([...policies].sort(byName)).toEqual([...shippedPolicies].sort(byName));
  });
});

describeEveryStore('a restart', (under) => {
  it('keeps all acknowledged data', async () => {
    const node = await Node.enter(under().store);
    await node.commit({ begins: [aBegin('g-1', node.incarnation), aBegin('g-2', node.incarnation)] });
    await node.commit({ updates: [anUpdate('g-2', node.incarnation, { image: anImage({ status: 'aborted', progress: '{"why":1}' }) })] });
    await under().restart();
    const again = await Node.enter(under().store);
    expect((await under().store.readNodes()).map((row) => row.incarnation).sort()).toEqual([node.incarnation, again.incarnation].sort());
    expect(await under().store.read('g-1')).toMatchObject({ owner: node.incarnation, version: 1 });
    expect(await under().store.read('g-2')).toMatchObject({ status: 'aborted', progress: '{"why":1}', version: 2 });
  });

  it('is unavailable after it was closed, and sends no flush', async () => {
    const { store } = under();
    const node = await Node.enter(store);
    await under().restart();
    await expect(store.read('g-1')).rejects.toThrow(StoreUnavailableError);
    await expect(store.readAttempts('g-1')).rejects.toThrow(StoreUnavailableError);
    await expect(store.resolveCommit(node.incarnation, 0)).rejects.toThrow(StoreUnavailableError);
    expect((await node.flush()).kind).toBe('retryable');
    expect((await under().store.readNodes()).map((row) => row.flushes)).toEqual([node.flushes]);
  });
});
