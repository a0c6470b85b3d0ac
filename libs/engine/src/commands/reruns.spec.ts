/** Running aborted sagas again, at two nodes that share a database. */
import { erasedColumnsOf, rerunGidAfter } from '@assent/protocol';
import { Family } from '../../test/family.js';
import { branch, codeSaga, saga, tcc, under } from '../../test/requests.js';
import { byHand, step } from '../../test/sagas.js';
import { aTroubledWorld } from '../../test/troubled-world.js';
import type { BeginRequest, EngineError } from '../api.js';
import type { Engine } from '../engine.js';
import type { OperatorAction } from './operator-action.js';

const order = (gid: string, more: Partial<BeginRequest> = {}) => ({ ...saga(gid, 'stock', 'pay'), businessKey: 'order-7', ...more });

/** A world in which the step `pay` fails until `fix` is called. */
async function afterBadDeployment() {
  const world = aTroubledWorld();
  const { clock, database, branches } = world;
  database.policies.push({ ...database.policies[0]!, name: 'brief', forwardAttempts: 1, onExhausted: 'abort' });
  let isBroken = true;
  branches.otherwise(({ branch: id, op }) => ({
    kind: isBroken && (op === 'next' || (id === 'pay' && op !== 'compensate' && op !== 'cancel')) ? 'fails' : 'succeeds',
  }));
  const [a, b] = [(await world.start('a')).engine, (await world.start('b')).engine];
  const all = () => [...database.transactions.keys()];
  const outcomeAt = (engine: Engine, gid: string, action: OperatorAction) =>
    engine.runAction(gid, action).then(
      ({ kind }) => kind,
      (error: EngineError) => error.code,
    );
  return {
    ...{ world, a, b, outcomeAt },
    fix: () => {
      isBroken = false;
    },
    finish: async (request: BeginRequest) => {
      await clock.settled(a.begin(under('brief', request)));
      await world.allFinal([request.gid]);
    },
    rerun: (gid: string, action = byHand({ kind: 'rerun' })) => clock.settled(outcomeAt(a, gid, action)),
    preview: (gid: string, ...accept: readonly string[]) => clock.settled(a.previewAction(gid, byHand({ kind: 'rerun', accept }))),
    get: (gid: string) => clock.settled(a.get(gid)),
    reruns: async () => {
      await world.allFinal(all());
      return all().filter((gid) => gid.startsWith('rerun-'));
    },
  };
}

describe('A rerun', () => {
  it('starts one saga with the stored input, and both name each other and are audited', async () => {
    const { world, finish, fix, rerun, reruns, get } = await afterBadDeployment();
    await finish(order('g', { createdBy: 'shop' }));
    const { finishedAtMs } = await get('g');
    fix();
    const action = byHand({ kind: 'rerun' });
    expect([await rerun('g', action), await rerun('g', action), await rerun('g')]).toEqual(['done', 'done', 'repeated']);
    const [gid = '', ...others] = await reruns();
    expect(others).toEqual([]);
    expect(await get('g')).toMatchObject({ status: 'aborted', rerunAs: gid, finishedAtMs });
    expect(await get(gid)).toMatchObject({ status: 'committed', rerunOf: 'g', name: 'checkout', key: 'order-7' });
    expect(world.row(gid).createdBy).toBe('shop');
    const audited = (of: string) =>
      world.database.audit.get(of)!.map((row) => [row.action, row.principal, JSON.parse(row.detail) as object]);
    expect(audited(gid)).toMatchObject([['start-rerun', 'ada', { rerunOf: 'g' }]]);
    expect(audited('g')).toMatchObject([
      ['rerun', 'ada', { outcome: 'done', rerunAs: gid }],
      ['rerun', 'ada', { outcome: 'repeated' }],
    ]);
  });

  it.each([0, 1, 2, 3, 5, 8, 30])('takes effect once if two nodes rerun two sagas with one key %i ms apart', async (apartMs) => {
    const { world, a, b, finish, fix, outcomeAt, reruns } = await afterBadDeployment();
    await finish(order('first'));
    await finish(order('second', { createdBy: apartMs === 1 ? 'other' : 'local' }));
    fix();
    const both = (engine: Engine, gids: readonly string[]) => gids.map((gid) => outcomeAt(engine, gid, byHand({ kind: 'rerun' })));
    const early = both(a, ['first', 'second']);
    await world.clock.advance(apartMs);
    const outcomes = await world.clock.settled(Promise.all([...early, ...both(b, ['second', 'first'])]));
    expect(outcomes.toSorted()).toEqual(['done', 'repeated', 'superseded', 'superseded']);
    expect(await reruns()).toHaveLength(1);
  });

  it.each([null, 'order-7'])('with the key %s is completed, not repeated, after a crash between its two writes', async (businessKey) => {
    const { world, finish, fix, rerun, reruns, get } = await afterBadDeployment();
    await finish(order('g', { businessKey }));
    const unlinked = world.row('g');
    await rerun('g');
    const [gid] = await reruns();
    world.database.transactions.set('g', unlinked);
    fix();
    expect(await rerun('g')).toBe('done');
    expect(await reruns()).toEqual([gid]);
    expect((await get('g')).rerunAs).toBe(gid);
  });

  it('that aborts again can itself be rerun, and so can an older saga with the key, but only one of them', async () => {
    const { finish, fix, rerun, reruns, get } = await afterBadDeployment();
    await finish(order('older'));
    await finish(order('g'));
    await rerun('g');
    const [failed = ''] = await reruns();
    fix();
    expect([await rerun('g'), await rerun('older'), await rerun(failed)]).toEqual(['repeated', 'done', 'superseded']);
    const statuses = await Promise.all((await reruns()).map(async (gid) => (await get(gid)).status));
    expect(statuses).toEqual(['aborted', 'committed']);
  });

  it('is refused while a newer saga with the name and key is unfinished or has committed, but not for others', async () => {
    const { world, a, finish, fix, rerun, preview } = await afterBadDeployment();
    await finish(order('g'));
    await world.clock.settled(a.begin(under('endless', order('again'))));
    expect((await preview('g')).refusal?.detail).toBe('The newer transaction again has the same name and key as g, and is active.');
    await finish(order('other-key', { businessKey: 'order-8' }));
    await finish(order('other-name', { name: 'refund' }));
    fix();
    await world.allFinal(['again']);
    expect([await rerun('g'), await rerun('other-key'), await rerun('other-name')]).toEqual(['superseded', 'done', 'done']);
    expect(world.database.audit.get('g')).toMatchObject([{ action: 'rerun', detail: expect.stringContaining('"code":"superseded"') }]);
  });

  it('passes over a transaction that has taken its gid', async () => {
    const { world, finish, rerun, reruns } = await afterBadDeployment();
    await finish(order('g'));
    await finish(saga(rerunGidAfter(world.row('g')), 'stock'));
    expect(await rerun('g')).toBe('done');
    expect(await reruns()).toHaveLength(2);
  });

  it('is refused for other patterns, other outcomes, and content that is gone', async () => {
    const { world, finish, rerun, reruns } = await afterBadDeployment();
    for (const request of [tcc('tcc', 'pay'), saga('committed', 'stock'), saga('erased', 'pay'), codeSaga('expired')])
      await finish(request);
    const { transactions } = world.database;
    transactions.set('erased', { ...world.row('erased'), ...erasedColumnsOf(world.row('erased')) });
    const emptied = { ...(JSON.parse(world.row('expired').definition) as object), code: undefined };
    transactions.set('expired', { ...world.row('expired'), definition: JSON.stringify(emptied), progress: '' });
    for (const gid of ['tcc', 'committed', 'erased', 'expired']) expect([gid, await rerun(gid)]).toEqual([gid, 'not_rerunnable']);
    expect(await reruns()).toEqual([]);
  });

  it('names the steps that stayed in effect or may have, and not those that were never reached', async () => {
    const { finish, preview } = await afterBadDeployment();
    const request = order('g');
    const ids = ['stock', 'mail', 'pay', 'ship'];
    const branches = ids.map((id, at) => branch(id, { after: ids.slice(0, at).slice(-1), compensate: at === 0 ? 'default' : 'none' }));
    await finish({ ...request, definition: { ...request.definition, branches } });
    expect((await preview('g', 'step:*')).effect?.rerun).toMatchObject({ kept: ['mail'], maybeKept: ['pay'], policy: 'brief' });
  });

  it('keeps the lock, the deadline and the senders of signals, and takes the latest policy', async () => {
    const { world, finish, rerun, reruns } = await afterBadDeployment();
    const request = codeSaga('g', '{"amount":12345678901234567890}');
    const code = { ...request.definition.code!, signalsFrom: { paid: ['bank'] } };
    await finish({ ...request, definition: { ...request.definition, code, deadlineMs: 9_000, lock: { name: 'l', ifHeld: 'reject' } } });
    world.database.policies.push({ ...world.database.policies.at(-1)!, version: 2 });
    await world.clock.advance(1_000);
    await rerun('g');
    const [gid = ''] = await reruns();
    const [before, after] = ['g', gid].map((one) => JSON.parse(world.row(one).definition) as { lock: { acquiredAtMs: number } });
    expect(after).toMatchObject({ code, deadlineMs: 9_000, lock: { name: 'l', ifHeld: 'reject' }, policy: { name: 'brief', version: 2 } });
    expect(after!.lock.acquiredAtMs).toBeGreaterThan(before!.lock.acquiredAtMs);
  });

  it('is refused beside a node below the oldest permitted version', async () => {
    const { world, finish, rerun } = await afterBadDeployment();
    await finish(codeSaga('g'));
    world.database.nodes.set('7', { incarnation: '7', name: 'old', state: 'alive', flushes: 0, stateMachineVersion: 9 });
    await world.clock.advance(2_000);
    expect(await rerun('g')).toBe('older_node_alive');
  });

  it('of a successor begins a new chain with its payload, whose later sagas are no reruns', async () => {
    const last = { groups: [{ wait: { signal: 'go' } }], continueWith: { groups: [] } };
    const family = await Family.settled({ groups: [{ fine: step('shop') }], continueWith: last });
    const successor = await family.world.clock.settled(family.engine.currentGid('g'));
    await family.act({ kind: 'abort', code: 'x', message: '' }, successor);
    await family.settle();
    const { rerunAs = '' } = (await family.act({ kind: 'rerun' }, successor)).view;
    expect(family.stored(rerunAs).definition.code).toMatchObject({ payload: JSON.stringify(last), notes: [] });
    await family.act({ kind: 'signal', name: 'go', id: 'go', payload: '{}' }, rerunAs);
    await family.settle();
    const end = await family.world.clock.settled(family.engine.getCurrent(rerunAs));
    expect([end.status, end.chain?.first, end.rerunOf]).toEqual(['committed', rerunAs, undefined]);
  });
});
