/** The ids and the progress of a saga come from its data, so neither may abort it. */
import { BusinessRejection, type SagaContext, type StepRefusedError } from '@assent/client';
import { type Code, MINUTE, onlyWarning, SagaStage, step } from '../../test/saga-stage.js';
import { playSaga } from '../index.js';

const stage = SagaStage.forEachTest();
const IDS = ['add-Disney+', 'add-Disney ', 'ada@example.com', '茶', '\ud800', '..', 'x'.repeat(65), 'x'.repeat(66)];
const RESERVED = ['_initiator', '_continue', '_patch.a', '_mark.a', '_lost.a', '_failed.a', '__proto__', 'constructor'];

describe('any text', () => {
  it.each<[string, (saga: SagaContext, id: string) => Promise<unknown>]>([
    ['a step', (saga, id) => step(saga, 'a', { id }).then(() => id)],
    ['an inline step', (saga, id) => saga.run(id, () => 1, { undo: 'none' }).then(() => id)],
    ['a value, even twice', (saga, id) => Promise.all([saga.value(id, () => 1), saga.value(id, () => 2)]).then(() => id)],
    ['a sleep', (saga, id) => saga.sleep(1, { id }).then(() => id)],
    ['a patch', async (saga, id) => saga.patched(id) && id],
    ['an arm', (saga, id) => saga.race({ [id]: (arm: SagaContext) => arm.sleep(1) }).then(({ key }) => key)],
    ['a rejected step', (saga, id) => saga.step('shop.refuse', {}, { id }).catch((error: StepRefusedError) => error.step)],
  ])('is the id of %s', async (_what, use) => {
    await stage.start(async (saga) => {
      const changed = [];
      for (const id of [...IDS, ...RESERVED]) if ((await use(saga, id)) !== id) changed.push(id);
      await step(saga, 'last');
      return changed;
    });
    expect(await stage.end()).toMatchObject({ status: 'committed', result: [] });
    expect(stage.warnings).toEqual([]);
  });

  it('is stored in a form that never changes, whereas a valid id is stored as it is', async () => {
    await stage.start(async (saga) => {
      await step(saga, 'a', { id: 'add_Disney.1' });
      await saga.step('shop.refuse', {}, { id: 'add-Disney+' });
    });
    const { branches, cause } = await stage.end();
    expect(branches.map(({ id }) => id)).toEqual(['add_Disney.1', 'add-Disney_-d269835840082aee']);
    expect(cause?.step).toBe(branches[1]?.id);
  });

  it('names a step in takesMs and in unfinished', async () => {
    const code = (_: object, saga: SagaContext) =>
      saga.race(
        { mail: (arm) => step(arm, 'a', { id: 'ada@example.com', compensate: 'none' }), late: (arm) => arm.sleep(100) },
        { unfinished: 'abandon' },
      );
    const { result } = await playSaga(code, {}, { 'shop.do': () => undefined }, { takesMs: { 'ada@example.com': 1_000 } });
    expect(result).toEqual({ key: 'late', unfinished: ['ada@example.com'] });
  });
});

it.each<[string, Code]>([
  ['or the number of the round', async (saga) => [await step(saga, 'a', { id: 'a+' }), await step(saga, 'a', { id: 'a+' })]],
  ['not a valid name of a signal', (saga) => saga.signal('paid+')],
  ['"shop.do+" is not a valid', (saga) => saga.step('shop.do+', {})],
])('still aborts with "%s"', async (words, code) => {
  await stage.start(code);
  expect((await stage.end()).cause).toMatchObject({ code: 'handler_invalid', message: expect.stringContaining(words) });
});

it.each([
  ['too large', { text: 'x'.repeat(5_000) }],
  ['not JSON', { total: 1n }],
  ['no object', []],
])('replaces a progress that is %s, until the function reports a valid one', async (_what, progress) => {
  await stage.start(async (saga) => {
    saga.progress({ balance: 1 });
    await step(saga, 'a');
    saga.progress(progress);
    await saga.signal('go');
    saga.progress({ balance: 2 });
  });
  await stage.coordinator.advance(MINUTE);
  expect((await stage.state()).progress).toEqual({ error: 'progress_invalid' });
  await stage.signal('go');
  expect(await stage.end()).toMatchObject({ status: 'committed', progress: { balance: 2 } });
  expect(stage.warnings).toEqual(onlyWarning('progress_invalid'));
});

it('gives an undo the variables as they were at its step', async () => {
  const seen: string[][] = [];
  await stage.start(async (saga) => {
    const files: string[] = [];
    await saga.run('cleanup', () => null, { undo: () => void seen.push([...files]) });
    files.push(await saga.run('upload', () => 'a.pdf', { undo: 'none' }));
    throw new BusinessRejection('NO', 'The order is cancelled');
  });
  await stage.end();
  expect(seen).toEqual([[]]);
});
