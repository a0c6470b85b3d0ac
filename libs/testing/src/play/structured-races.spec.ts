/** `saga.race` stops and compensates its losers, and `saga.continueWith` hands a saga over to a successor. */
import { BusinessRejection, type SagaContext } from '@assent/client';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { type PlayOptions, playSaga, refuses } from '../index.js';

captureWarnings(
  'uses an outer saga context',
  'lost a race against a sleep or a signal',
  'was dropped at the return',
  'was replaced by a later wait',
  'which is not awaited yet',
);

type Code = (saga: SagaContext) => Promise<unknown>;

const DAY = 86_400_000;
const done = () => undefined;
const step = (saga: SagaContext, id: string, options = {}) => saga.step('shop.op', {}, { id, ...options });
const cancelAt = (afterMs: number) => ({ signals: [{ name: 'cancel', afterMs }] });

async function play(code: Code, options: PlayOptions = {}) {
  const fakes = { 'shop.op': done, 'shop.refuse': refuses('NO') };
  const played = await playSaga((_: object, saga: SagaContext) => code(saga), {}, fakes, {
    policy: 'patient',
    takesMs: { 'shop.op': 100 },
    ...options,
  });
  return { ...played, ids: played.steps.map(({ id }) => id) };
}

async function fulfil(saga: SagaContext): Promise<string> {
  await step(saga, 'reserve');
  await step(saga, 'pack');
  await step(saga, 'ship', { pivot: true });
  return 'shipped';
}

describe('saga.race', () => {
  const order: Code = async (saga) => {
    const first = await saga.race({ done: fulfil, cancelled: (scope) => scope.signal('cancel'), late: (scope) => scope.sleep(DAY) });
    return first.key === 'done' ? first.value.toUpperCase() : first.key;
  };

  it.each([
    [50, { result: 'cancelled', ids: ['reserve'], undone: ['reserve'] }],
    [150, { result: 'cancelled', ids: ['reserve', 'pack'], undone: ['pack', 'reserve'] }],
    [250, { result: 'SHIPPED', undone: [], unreadSignals: ['cancel'] }],
  ])('handles a cancellation after %i ms', async (afterMs, expected) => {
    expect(await play(order, cancelAt(afterMs))).toMatchObject({ status: 'committed', sleptMs: 0, ...expected });
  });

  it('lets a cancellation that arrived before the race beat a pivot', async () => {
    const code: Code = async (saga) => {
      await step(saga, 'pack');
      return saga.race({ done: (scope) => step(scope, 'ship', { pivot: true }), cancelled: (scope) => scope.signal('cancel') });
    };
    expect(await play(code, cancelAt(50))).toMatchObject({ result: { key: 'cancelled' }, ids: ['pack'] });
  });

  it('tells a kept loser the results of its steps in flight, and starts no more', async () => {
    const code: Code = async (saga) => {
      const paid: number[] = [];
      const pay = async (scope: SagaContext) => {
        for (const seller of [1, 2, 3]) paid.push(await scope.step('shop.op', { seller }).then(() => seller));
      };
      await saga.race({ pay, stopped: (scope) => scope.signal('cancel') }, { losers: 'keep' });
      return paid;
    };
    expect(await play(code, cancelAt(150))).toMatchObject({
      result: [1, 2],
      ids: ['race1.pay.shop.op', 'race1.pay.shop.op-2'],
      undone: [],
    });
  });

  it('compensates the losers before it throws the error of the winner', async () => {
    const fail = () => {
      throw new BusinessRejection('LATE', 'Too late');
    };
    const code: Code = (saga) => saga.race({ fulfil, late: (scope) => scope.sleep(50).then(fail) }).catch(String);
    expect(await play(code)).toMatchObject({ result: 'BusinessRejection: Too late', undone: ['reserve'] });
  });

  it.each<[string, Code]>([
    ['uses an outer saga context', (saga) => saga.race({ done: () => fulfil(saga) })],
    ['uses an outer saga context', (saga) => saga.race({ done: (scope) => scope.sleep(1).then(() => fulfil(saga)) })],
    ['a function for each arm', (saga) => saga.race({})],
    ['a function for each arm', (saga) => saga.race(Object({ done: fulfil(saga) }))],
    ['not a valid key', (saga) => saga.race({ '': done })],
    ['"losers"', (saga) => saga.race({ done }, { losers: 'drop' as never })],
  ])('rejects a mistake with "%s" before any step', async (text, code) => {
    const { rejection, ids } = await play(code);
    expect([rejection?.code, rejection?.message, ids]).toEqual(['handler_invalid', expect.stringContaining(text), []]);
  });

  it.each<Code>([fulfil, (saga) => step(saga, 'pack')])('aborts if a loser only awaited work from outside the race', async (start) => {
    const code: Code = (saga) => {
      const work = start(saga);
      return saga.race({ done: () => work, cancelled: (scope) => scope.signal('cancel') });
    };
    expect(await play(code, cancelAt(50))).toMatchObject({ rejection: { code: 'handler_invalid' } });
  });
});

describe('a plain race', () => {
  it.each<[string, Code]>([
    ['at once', async () => undefined],
    ['after a mail', (saga) => step(saga, 'mail')],
  ])('does not ship an order if the function returns "cancelled" %s', async (_when, rest) => {
    const code: Code = (saga) => Promise.race([fulfil(saga), saga.signal('cancel')]).then(() => rest(saga));
    const { rejection, ids, undone } = await play(code, cancelAt(150));
    expect(rejection).toEqual({ code: 'handler_invalid', message: expect.stringContaining('saga.race') as string });
    expect(ids).not.toContain('ship');
    expect(undone.toSorted()).toEqual(ids.toSorted());
  });

  it('lets a background chain finish beside a loser that only sleeps', async () => {
    const code: Code = async (saga) => {
      const timeout = async () => void (await saga.sleep(DAY));
      void fulfil(saga);
      await Promise.race([timeout(), saga.signal('cancel')]);
    };
    expect(await play(code, cancelAt(50))).toMatchObject({ status: 'committed', ids: ['reserve', 'pack', 'ship'] });
  });

  it('can wait for the same two signals in a loop', async () => {
    const code: Code = async (saga) => {
      for (let tries = 1; ; tries += 1)
        if (await Promise.race([saga.signal('completed'), saga.signal('failed').then(() => false)])) return tries;
    };
    const signals = ['failed', 'failed', 'completed'].map((name, n) => ({ name, afterMs: 10 + n }));
    expect(await play(code, { signals })).toMatchObject({ result: 3, unreadSignals: [] });
  });

  it('does not give one signal to two readers', async () => {
    const code: Code = async (saga) => {
      const first = saga.signal('cancel');
      await Promise.race([first, saga.sleep(10)]);
      await step(saga, 'slow');
      return [await saga.signal('cancel'), await first];
    };
    expect((await play(code, cancelAt(50))).rejection?.message).toContain('was replaced by a later wait');
  });
});

describe('saga.continueWith', () => {
  it('bills each month once and reads each signal once, in order', async () => {
    const code = async ({ month, read }: { month: number; read: unknown[] }, saga: SagaContext) => {
      for (let next = month; next < 30; next += 1) {
        if (saga.entriesLeft < 190) return saga.continueWith({ month: next, read });
        await saga.step('shop.op', { month: next });
        const { key, value } = await saga.race({ due: (scope) => scope.sleep(DAY), note: (scope) => scope.signal('note') });
        if (key === 'note') read.push(value);
      }
      saga.progress({ stage: 'ended' });
      return read;
    };
    const signals = Array.from({ length: 20 }, (_, n) => ({ name: 'note', payload: { n }, afterMs: n < 10 ? 0 : 5 * DAY }));
    const played = await playSaga(code, { month: 0, read: [] }, { 'shop.op': done }, { policy: 'patient', signals });
    expect(played).toMatchObject({ continued: 7, result: signals.map(({ payload }) => payload), progress: { stage: 'ended' } });
    expect(played.steps.map(({ payload }) => payload)).toEqual(Array.from({ length: 30 }, (_, month) => ({ month })));
  });

  it('fails without compensating if its result is not returned', async () => {
    await expect(play(async (saga) => void saga.continueWith({}))).rejects.toThrow('must return the result of saga.continueWith');
  });
});

describe('children', () => {
  const children = { 'shop.pay': (_: object, saga: SagaContext) => saga.signal('paid') };

  it('reaches a child by its key, while the parent goes on without awaiting it', async () => {
    const code: Code = async (saga) => {
      const paid = saga.child('shop.pay', {}, { key: 'order-7', timeoutMs: DAY });
      await step(saga, 'label');
      await step(saga, 'ask', { compensate: 'none' });
      return [(await saga.value('now', Date.now)) - saga.begunAt.getTime() < DAY / 2, await paid];
    };
    const signals = [{ name: 'paid', key: 'order-7', payload: { cents: 5 }, afterMs: DAY / 2 }];
    expect((await play(code, { children, signals })).result).toEqual([true, { cents: 5 }]);
  });

  it('aborts at a rejection, although a child is waiting for a person', async () => {
    const code: Code = (saga) => Promise.all([saga.child('shop.pay', {}), saga.step('shop.refuse', {})]);
    expect(await play(code, { children })).toMatchObject({ rejection: { code: 'NO' }, undone: ['shop.pay'] });
  });

  it.each(['shop.pay', 'shop.op'])('does not wait for the detached child %s', async (name) => {
    const code: Code = async (saga) => (await saga.child(name, {}, { detached: true })).gid;
    expect((await play(code, { children })).result).toMatch(/^child-/);
  });
});
