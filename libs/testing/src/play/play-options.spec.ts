import { setTimeout as pause } from 'node:timers/promises';
import { type AssentClient, BusinessRejection, type Contract, SagaChangedError, type SagaContext } from '@assent/client';
import { playSaga, refuses, replaySaga } from '../index.js';

type Code = (payload: object, saga: SagaContext) => Promise<unknown>;

const DAY = 86_400_000;
const done = () => undefined;
const fakes = { 'shop.op': done };
const step = (saga: SagaContext, id: string, payload = {}) => saga.step('shop.op', payload, { id });

describe('the virtual clock of playSaga', () => {
  it('shows the function the time after its sleeps, and leaves the real clock alone', async () => {
    const original = Date;
    const code: Code = async (_, saga) => {
      await saga.sleep(new Date(saga.begunAt.getTime() + 300 * DAY));
      return Math.round(((await saga.value('now', Date.now)) - saga.begunAt.getTime()) / DAY);
    };
    expect(await playSaga(code, {}, {})).toMatchObject({ result: 300, sleptMs: 300 * DAY });
    expect(Date).toBe(original);
  });

  it.each<[string, () => unknown]>([
    ['milliseconds', () => Date.now()],
    ['seconds', () => Math.floor(Date.now() / 1_000)],
    ['the date', () => new Date().toDateString()],
    ['the year', () => new Date().getFullYear()],
  ])('finds %s in a payload', async (_what, read) => {
    await expect(playSaga((_: object, saga: SagaContext) => step(saga, 'a', { at: read() }), {}, fakes)).rejects.toThrow(SagaChangedError);
  });

  it('works with the fake timers of the test runner', async () => {
    jest.useFakeTimers();
    try {
      const code: Code = (_, saga) => Promise.all([step(saga, 'a'), saga.sleep(5), saga.sleep(3)]);
      expect(await playSaga(code, {}, fakes)).toMatchObject({ status: 'committed', sleptMs: 5 });
    } finally {
      jest.useRealTimers();
    }
  });

  it('says why a saga would never end', async () => {
    await expect(playSaga((_: object, saga: SagaContext) => saga.signal('go'), {}, {})).rejects.toThrow('wait forever');
    const down = playSaga((_: object, saga: SagaContext) => step(saga, 'a'), {}, fakes, { takesMs: { a: Number.POSITIVE_INFINITY } });
    await expect(down).rejects.toThrow(/parked.* a fails with attempts_exhausted/);
  });

  it('retries a fake that throws if the test has chosen a policy, and compensates it at the end', async () => {
    const broken = { 'shop.op': () => Promise.reject(new Error('down')) };
    const played = await playSaga((_: object, saga: SagaContext) => step(saga, 'a'), {}, broken, { policy: 'flash-sale' });
    expect(played).toMatchObject({ status: 'aborted', rejection: { code: 'attempts_exhausted' }, undone: ['a'] });
  });

  it('gives up a child that waits for too long, and compensates its steps', async () => {
    const child: Code = async (_, saga) => [await step(saga, 'a'), await saga.signal('never')];
    const code: Code = (_, saga) => saga.child('shop.child', {}, { id: 'c', timeoutMs: 1_000 }).catch(({ code }: { code: string }) => code);
    expect(await playSaga(code, {}, fakes, { children: { 'shop.child': child } })).toMatchObject({
      result: 'timed_out',
      undone: ['c', 'c/a'],
    });
  });

  it('lets a fake play a child', async () => {
    const code: Code = (_, saga) => saga.child('shop.child', {});
    expect(await playSaga(code, {}, { 'shop.child': () => 7 })).toMatchObject({ status: 'committed', result: 7 });
    expect(await playSaga(code, {}, { 'shop.child': refuses('NO') })).toMatchObject({ status: 'aborted', undone: [] });
  });
});

describe('a function that does I/O outside saga.value', () => {
  it('continues while a wait for a signal is open', async () => {
    const code: Code = async (_, saga) => {
      void saga.signal('cancel');
      await pause(5);
      await step(saga, 'a');
    };
    expect(await playSaga(code, {}, fakes)).toMatchObject({ status: 'committed', steps: [{ id: 'a' }] });
  });

  it('runs the chains that it has not awaited', async () => {
    const chain = async (saga: SagaContext, id: string) => {
      await pause(5);
      await step(saga, id);
    };
    const { steps } = await playSaga(async (_: object, saga: SagaContext) => void [chain(saga, 'a'), chain(saga, 'b')], {}, fakes);
    expect(steps.map(({ id }) => id)).toEqual(['a', 'b']);
  });
});

describe('replaySaga', () => {
  const before: Code = async (_, saga) => [await step(saga, 'a'), await step(saga, 'b'), await saga.sleep(5), await step(saga, 'c')];
  let history: string;
  beforeAll(async () => {
    ({ history } = await playSaga(before, {}, fakes));
  });

  const rest = async (saga: SagaContext) => [await saga.sleep(5), await step(saga, 'c')];
  it.each<[string, Code]>([
    ['the same function', before],
    ['reordered steps', async (_, saga) => [await step(saga, 'b'), await step(saga, 'a'), await rest(saga)]],
    ['a step at the end', async (_, saga) => [await before({}, saga), await step(saga, 'd')]],
    ['a patched step', async (_, saga) => [saga.patched('new') && (await step(saga, 'new')), await before({}, saga)]],
  ])('accepts %s', async (_what, code) => {
    await expect(replaySaga(code, history)).resolves.toBeUndefined();
    await expect(replaySaga(code, JSON.parse(history) as object)).resolves.toBeUndefined();
  });

  it.each<[string, Code]>([
    ['a removed step', async (_, saga) => [await step(saga, 'a'), await step(saga, 'b'), await saga.sleep(5)]],
    ['another payload', async (_, saga) => step(saga, 'a', { more: 1 })],
    ['an early rejection', () => Promise.reject(new BusinessRejection('NO', 'not today'))],
    ['a new mistake', async (_, saga) => [await before({}, saga), await step(saga, 'a')]],
  ])('refuses %s', async (_what, code) => {
    await expect(replaySaga(code, history)).rejects.toThrow(SagaChangedError);
  });

  it('refuses anything that is not an exported history', async () => {
    await expect(replaySaga(before, '{"steps":{}}')).rejects.toThrow('assent history');
  });
});

it('types signals and the results of inline steps', async () => {
  type Shop = { 'order.checkout': Contract<{ id: string }, undefined, { approved: { by: string } }> };
  const helper = (saga: SagaContext) => saga.gid;
  const untypedSignals = (saga: SagaContext<Shop>) => helper(saga);
  const code = async (_: { id: string }, saga: SagaContext<Shop, 'order.checkout'>) => {
    const { by } = await saga.signal('approved');
    const at: string = (await saga.run('now', () => ({ at: new Date(0) }), { undo: (result) => result.at.length })).at;
    return [by.toUpperCase(), at];
  };
  const mistakes = async (saga: SagaContext<Shop, 'order.checkout'>, assent: AssentClient<Shop>) => {
    // @ts-expect-error an unknown signal
    await saga.signal('declined');
    // @ts-expect-error a wait with a timeout may return nothing
    void (await saga.signal('approved', { timeoutMs: 5 })).by;
    // @ts-expect-error an inline step needs "undo"
    await saga.run('card', done, {});
    // @ts-expect-error a wrong payload
    await assent.signal({ saga: 'order.checkout', key: 'o1' }, 'approved', { by: 1 });
    // @ts-expect-error an unknown signal
    assent.saga('checkout').code('order.checkout', { id: 'o1' }, { signalsFrom: { declined: ['backoffice'] } });
    await assent.signal({ saga: 'order.checkout', key: 'o1' }, 'approved', { by: 'ada' });
    await assent.signal('a-gid', 'approved', { by: 'ada' });
  };
  const { result } = await playSaga(code, { id: 'o1' }, {}, { signals: [{ name: 'approved', payload: { by: 'ada' } }] });
  expect([result, [mistakes, untypedSignals].length]).toEqual([['ADA', '1970-01-01T00:00:00.000Z'], 2]);
});
