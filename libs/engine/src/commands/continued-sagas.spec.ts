/** Reruns and actions on families where a saga has continued, each with the case that wants the opposite. */
import { successorGidOf } from '@assent/protocol';
import { Family, gidAt, type Plan } from '../../test/family.js';
import { codeSaga, under } from '../../test/requests.js';
import { byHand } from '../../test/sagas.js';
import type { ActionSpec } from './operator-action.js';

const WAIT = { wait: { signal: 'go' } };
const WAITS: Plan = { groups: [WAIT] };
const ABORT = { kind: 'abort', code: 'cancelled', message: '' } as const;
const GO = { kind: 'signal', name: 'go', id: 'go', payload: '{}' } as const;
const detached = (payload: Plan) => ({ loose: { child: 'order.part', payload, detached: true } });
const CONTINUES: Plan = { groups: [detached(WAITS)], continueWith: WAITS };
const subscription = (product: string) => ({ product, ...WAITS, continueWith: WAITS });

async function aShop(plan = WAITS) {
  const family = await Family.settled(plan);
  const { engine, world } = family;
  const act = (spec: ActionSpec, gid: string) => family.act(spec, gid).then(() => family.settle());
  const begin = async (gid: string, payload: object, ifHeld?: 'wait' | 'reject') => {
    const request = under('parks', codeSaga(gid, JSON.stringify(payload)));
    const definition = { ...request.definition, lock: ifHeld && { name: 'account', ifHeld } };
    await world.clock.settled(engine.begin({ ...request, businessKey: 'ada', definition }));
    await family.settle();
  };
  const abortSuccessor = async (gid: string) => {
    await act(GO, gid);
    await act(ABORT, successorGidOf(gid));
    return successorGidOf(gid);
  };
  const rerun = async (gid: string, ...doubts: readonly string[]) => {
    await act({ kind: 'rerun', accept: ['key', ...doubts] }, gid);
    return family.stored(gid).definition.rerunAs!;
  };
  const refusalInJob = async (gid: string) => {
    const action = byHand({ kind: 'rerun', accept: ['key'], inJob: async () => [] });
    return (await world.clock.settled(engine.previewAction(gid, action))).refusal;
  };
  return { family, act, begin, abortSuccessor, rerun, refusalInJob };
}

describe('An aborted successor with a shared key', () => {
  it('is in doubt if its order has been started again, or cancelled after that', async () => {
    const { act, begin, abortSuccessor, refusalInJob } = await aShop();
    await begin('a', subscription('tea'));
    const aborted = await abortSuccessor('a');
    await begin('b', subscription('tea'));
    expect((await refusalInJob(aborted))?.detail).toContain('accept: duplicate.');
    await act(ABORT, 'b');
    expect((await refusalInJob(aborted))?.detail).toContain('accept: declined.');
  });

  it('is superseded by a start from its own payload, but not by the equal successor of another order', async () => {
    const { act, begin, abortSuccessor, refusalInJob } = await aShop();
    await begin('a', subscription('tea'));
    const aborted = await abortSuccessor('a');
    await begin('b', subscription('coffee'));
    await act(GO, 'b');
    expect(await refusalInJob(aborted)).toBeNull();
    await begin('c', WAITS);
    expect(await refusalInJob(aborted)).toMatchObject({ code: 'superseded' });
  });
});

it.each(['reject', 'wait'] as const)('lets the rerun of a successor wait for its lock if its start said %s', async (ifHeld) => {
  const { family, begin, abortSuccessor, rerun } = await aShop();
  await begin('a', subscription('tea'), ifHeld);
  const aborted = await abortSuccessor('a');
  await begin('b', subscription('coffee'), ifHeld);
  const again = await rerun(aborted, 'lock');
  expect(family.stored(again).status).toBe('active');
});

describe('An action on a rerun', () => {
  it('reaches the detached children of the predecessors, also after a second rerun', async () => {
    const { family, act, rerun } = await aShop(CONTINUES);
    let gid = successorGidOf('g');
    for (let reruns = 0; reruns < 2; reruns += 1) {
      await act(ABORT, gid);
      gid = await rerun(gid);
      await act({ kind: 'pause' }, gid);
      expect(family.stored(gidAt('loose')).paused).toMatchObject({ via: gid });
      await act({ kind: 'resume' }, gid);
      expect(family.stored(gidAt('loose')).paused).toBeNull();
    }
  });

  it('leaves those of the aborted saga, which the rerun has only repeated', async () => {
    const { family, act, rerun } = await aShop({ groups: [detached(WAITS), WAIT] });
    await act(ABORT, 'g');
    await act({ ...ABORT, children: true }, await rerun('g', 'step:loose'));
    expect(family.stored(gidAt('loose')).status).toBe('active');
  });
});

describe('Resuming the parent of a child that has continued', () => {
  const child = successorGidOf(gidAt('loose'));
  const grandchild = gidAt('loose', 'loose');
  const plan = { groups: [detached(CONTINUES), WAIT] };

  it.each([
    ['before the parent', [child, 'g'], []],
    ['after the parent', ['g', child], []],
    ['after it had finished', [child, 'g'], [GO]],
  ])("leaves that child's family paused if it was paused %s", async (_when, gids, earlier) => {
    const { family, act } = await aShop(plan);
    for (const spec of earlier) await act(spec, child);
    for (const gid of gids) await act({ kind: 'pause' }, gid);
    await act({ kind: 'resume' }, 'g');
    expect(family.stored(grandchild).paused).not.toBeNull();
    await act({ kind: 'resume' }, child);
    expect(family.stored(grandchild).paused).toBeNull();
  });

  it('resumes all that were paused only with the parent', async () => {
    const { family, act } = await aShop(plan);
    await act({ kind: 'pause' }, 'g');
    await act({ kind: 'resume' }, 'g');
    expect(family.all().filter(({ paused }) => paused !== null)).toEqual([]);
  });
});
