/** A saga function that returns a failure, which must not commit what an abort could still undo. */
import { BusinessRejection, type RaceOptions, type SagaContext } from '@assent/client';
import { type Code, DAY, onlyWarning, SagaStage, step } from '../../test/saga-stage.js';
import { playSaga, refuses, replaySaga } from '../index.js';

const stage = SagaStage.forEachTest();
const { effects, warnings } = stage;
const DECLINED = { success: false, code: 'DECLINED' };
const done = () => undefined;
const run = (...start: Parameters<SagaStage['start']>) => stage.start(...start).then(() => stage.end());

const checkout =
  (onDecline: () => unknown): Code =>
  async (saga) => {
    await step(saga, 'stock', { id: 'take stock' });
    return saga.step('shop.refuse', {}).catch(onDecline);
  };
const returning = checkout(() => DECLINED);

describe('a function that catches a decline and returns a failure', () => {
  it('is stopped with the id of the step that would stay in effect', async () => {
    await expect(run(returning)).rejects.toThrow('which would commit its step "take stock". Throw a BusinessRejection');

    await stage.coordinator.advance(DAY);

    expect(await stage.state()).toMatchObject({ status: 'active', parked: { code: 'strict_refusal' } });
    expect(effects).toEqual(['+stock']);
  });

  it.each([
    ['throws a rejection', () => Promise.reject(new BusinessRejection('DECLINED', 'No')), 'aborted', ['+stock', '-stock']],
    ['returns another result', () => ({ paid: false }), 'committed', ['+stock']],
  ])('finishes once a deployment %s', async (_how, onDecline, status, expected) => {
    await expect(run(returning)).rejects.toThrow('take stock');

    await stage.repair(checkout(onDecline));

    expect(await stage.end()).toMatchObject({ status });
    expect(effects).toEqual(expected);
  });

  it('commits with a warning if the saga has strict: false', async () => {
    expect(await run(returning, { strict: false })).toMatchObject({ status: 'committed', result: DECLINED });
    expect(warnings).toEqual(onlyWarning('take stock'));
  });
});

describe('in playSaga', () => {
  const stubs = { 'shop.do': done, 'shop.hold': { try: done, confirm: done, cancel: done }, 'shop.refuse': refuses('NO') };
  const children = {
    'shop.part': (_: object, saga: SagaContext) => step(saga, 'part'),
    'shop.refusedPart': (_: object, saga: SagaContext) => saga.step('shop.refuse', {}),
  };
  const thenDecline = (work: (saga: SagaContext) => Promise<unknown>) => (_: object, saga: SagaContext) => work(saga).then(() => DECLINED);
  const play = (work: (saga: SagaContext) => Promise<unknown>, options = {}) =>
    playSaga(thenDecline(work), {}, stubs, { children, takesMs: { slow: DAY }, ...options });
  const named = { id: 'it' };
  const lose = (options?: RaceOptions) => (saga: SagaContext) =>
    saga.race({ work: (arm) => step(arm, 'a', named).then(() => arm.sleep(DAY)), timer: (arm) => arm.sleep(1_000) }, options);

  const UNDOABLE: [string, (saga: SagaContext) => Promise<unknown>][] = [
    ['a step', (saga) => step(saga, 'a', named)],
    ['an inline step', (saga) => saga.run('it', done, { undo: done })],
    ['a try', (saga) => saga.try('shop.hold', {}, named)],
    ['a child', (saga) => saga.child('shop.part', {}, named)],
  ];

  it.each<(typeof UNDOABLE)[number]>([
    ...UNDOABLE,
    ['a step that is not awaited', async (saga) => void step(saga, 'a', named)],
    ['a loser that the race keeps', lose({ losers: 'keep' })],
    [
      'a step before a rejected pivot',
      (saga) => step(saga, 'a', named).then(() => saga.step('shop.refuse', {}, { pivot: true }).catch(done)),
    ],
  ])('a failure does not commit %s', async (_what, work) => {
    await expect(play(work)).rejects.toThrow('which would commit its step "it"');
  });

  it.each(UNDOABLE)('a function may return a failure after it has undone %s', async (_what, work) => {
    const played = await play(async (saga) => {
      const effect = work(saga);
      await effect;
      await saga.undo(effect);
    });

    expect(played).toMatchObject({ status: 'committed', result: DECLINED, undone: expect.arrayContaining(['it']) });
  });

  it.each<(typeof UNDOABLE)[number]>([
    ['without any step', (saga) => saga.value('open', () => false)],
    ['after a rejected step', (saga) => saga.step('shop.refuse', {}).catch(done)],
    ['after a child that has aborted', (saga) => saga.child('shop.refusedPart', {}).catch(done)],
    ['after a step that has timed out', (saga) => step(saga, 'a', { id: 'slow', timeoutMs: 1_000 }).catch(done)],
    ['after a step without a compensation', (saga) => step(saga, 'a', { compensate: 'none' })],
    ['after a detached child', (saga) => saga.child('shop.part', {}, { detached: true })],
    ['after a lost race', lose()],
    ['after a race that has withdrawn a step', (saga) => saga.race({ work: (arm) => step(arm, 'a'), known: () => 1 })],
    ['after the pivot', (saga) => step(saga, 'a').then(() => step(saga, 'b', { pivot: true }))],
  ])('a function may return a failure %s', async (_when, work) => {
    const emitWarning = jest.spyOn(process, 'emitWarning');

    expect(await play(work)).toMatchObject({ status: 'committed', result: DECLINED });
    expect(emitWarning).not.toHaveBeenCalled();
  });

  it('isFailure decides what counts as a failure', async () => {
    const takeStock = UNDOABLE[0]![1];
    const soldOut = (_: object, saga: SagaContext) => takeStock(saga).then(() => ({ outcome: 'sold out' }));

    expect(await play(takeStock, { isFailure: false })).toMatchObject({ status: 'committed' });
    await expect(playSaga(soldOut, {}, stubs, { isFailure: ({ outcome }) => outcome === 'sold out' })).rejects.toThrow(
      'returned a failure',
    );
  });

  it('the history of a saga that has committed with a failure still replays', async () => {
    const takeStock = UNDOABLE[0]![1];
    const { history } = await play(takeStock, { isFailure: false });

    await expect(replaySaga(thenDecline(takeStock), history)).resolves.toBeUndefined();
  });
});
