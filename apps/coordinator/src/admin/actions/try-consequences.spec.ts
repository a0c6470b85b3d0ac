/** What operators read about the tries of a saga, in previews and in the timeline, and that the actions then do what was promised. */
import type { ActionSpec } from '@assent/engine';
import { headlineOf, momentInWords, momentsOf, summaryOf } from '@assent/protocol';
import { Family, gidAt } from '../../../../../libs/engine/test/family.js';
import { byHand, step } from '../../../../../libs/engine/test/sagas.js';
import { describeAction } from './consequences.js';

const TRY = { contract: 'shop.reserve', tcc: true };
const WAIT = { wait: { signal: 'go' } };
const PAY_AND_SHIP = [{ pay: step('bank', { pivot: true }) }, { ship: step('post') }];
const ABORT = { kind: 'abort', code: 'cancelled', message: '' } as const;
const childWith = (group: object, more = {}) => ({ part: { child: 'order.part', payload: { groups: [group] }, ...more } });

async function aSaga(...groups: readonly object[]) {
  const family = await Family.settled({ groups });
  const { engine, world } = family;
  const preview = (spec: ActionSpec, gid = 'g') => world.clock.settled(engine.previewAction(gid, byHand(spec)));
  return {
    preview,
    view: () => world.clock.settled(engine.get('g', [])),
    consequence: async (spec: ActionSpec, gid = 'g') => describeAction(spec.kind, (await preview(spec, gid)).effect).consequence,
    act: (spec: ActionSpec, gid = 'g') => family.act(spec, gid).then(() => family.settle()),
    hasShipped: () => family.stored('g').branches.at(-1)?.end.state.kind === 'succeeded',
  };
}

function resolve(branch: string, op: 'try' | 'confirm' | 'deliver', outcome: 'succeeded' | 'failed'): ActionSpec {
  return { kind: 'resolve', branch, op, outcome, force: true };
}

describe('The preview of an action on a saga with tries', () => {
  it('warns that later steps run after a confirm that is resolved as failed', async () => {
    const saga = await aSaga({ unsold: TRY }, ...PAY_AND_SHIP);
    const failed = resolve('unsold', 'confirm', 'failed');
    expect(await saga.consequence(failed)).toMatch(
      /deliver of ship.*mixed.*neither confirmed nor cancelled.*later steps of the saga still run/,
    );
    expect(await saga.consequence(resolve('unsold', 'confirm', 'succeeded'))).not.toContain('Warning');
    expect(saga.hasShipped()).toBe(false);
    await saga.act(failed);
    expect(saga.hasShipped()).toBe(true);
  });

  it('promises no later steps if the failed confirm ends the saga', async () => {
    const saga = await aSaga({ unsold: TRY });
    expect(await saga.consequence(resolve('unsold', 'confirm', 'failed'))).toMatch(/is neither confirmed nor cancelled\.$/);
  });

  it("warns of the parent's later steps, both in the child and in the parent", async () => {
    const saga = await aSaga(childWith({ unsold: TRY }), ...PAY_AND_SHIP);
    const failed = resolve('unsold', 'confirm', 'failed');
    expect(await saga.consequence(failed, gidAt('part'))).toContain('and of its parent g still run');
    expect(await saga.consequence(resolve('part', 'confirm', 'succeeded'))).toContain('goods that were never sold');
    await saga.act(failed, gidAt('part'));
    expect(saga.hasShipped()).toBe(true);
  });

  it('refuses to force a later step past an open confirm', async () => {
    const saga = await aSaga({ unsold: TRY }, ...PAY_AND_SHIP);
    const { refusal } = await saga.preview(resolve('ship', 'deliver', 'succeeded'));
    expect(refusal?.code).toBe('not_parked');
  });

  it('says that a try that is resolved as succeeded needs its confirm resolved too', async () => {
    const saga = await aSaga({ broken: TRY });
    expect(await saga.consequence(resolve('broken', 'try', 'succeeded'))).toContain('rejects its confirm');
  });

  it('says that an abort cancels a try', async () => {
    const saga = await aSaga({ tea: TRY }, { pack: step('shop') }, WAIT);
    expect(await saga.consequence(ABORT)).toContain('rolled back: tea (its try is cancelled), pack.');
  });

  it.each([
    ['no doubt about a cancelled try', { tea: TRY }, []],
    ["no doubt about a child's cancelled try", childWith({ tea: TRY }), []],
    ['a doubt about a try that a detached child has confirmed', childWith({ tea: TRY }, { detached: true }), ['step:part']],
    ['a doubt about a try that an uncompensated child has confirmed', childWith({ tea: TRY }, { compensate: 'none' }), ['step:part']],
  ])('gives a rerun %s', async (_case, group, expected) => {
    const saga = await aSaga(group, WAIT);
    await saga.act(ABORT);
    const { doubts } = await saga.preview({ kind: 'rerun' });
    expect(doubts?.map(({ name }) => name)).toEqual(expected);
  });
});

describe('The timeline of a saga with tries', () => {
  it('names the reservations, including those of a child, until they are released', async () => {
    const saga = await aSaga({ tea: TRY }, childWith({ cup: TRY }), { broken: TRY });
    expect(headlineOf(await saga.view(), 0)).toMatch(/broken try is PARKED.*; holds reservations: tea, child saga part$/);
    await saga.act(ABORT);
    expect(headlineOf(await saga.view(), 0)).not.toContain('reservations');
  });

  it('does not count a try as done while its confirm is open', async () => {
    const saga = await aSaga({ tea: TRY, unsold: TRY }, ...PAY_AND_SHIP);
    const { remaining, waits } = summaryOf(await saga.view(), 0, [], []);
    expect(remaining).toEqual(['unsold', 'ship']);
    expect(waits[0]?.title).toMatch(/^The confirm of unsold in /);
  });

  it('calls the release of a reservation a cancel', async () => {
    const saga = await aSaga({ tea: TRY }, { release: { undo: 'tea' } });
    const view = await saga.view();
    expect(momentsOf(view, [], []).map((moment) => momentInWords(view, moment))).toContain('the function cancels tea');
  });
});
