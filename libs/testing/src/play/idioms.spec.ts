/** Situations in which users of other workflow engines have reported lost signals, stuck runs or repeated steps. */
import { BusinessRejection, type SagaContext } from '@assent/client';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { underRules } from '../../test/earlier-rules.js';
import { type PlayOptions, playSaga, refuses, replaySaga } from '../index.js';

captureWarnings('has run after it lost a Promise.race', 'was dropped at the return');

type Code = (saga: SagaContext) => Promise<unknown>;

const done = () => undefined;
const step = (saga: SagaContext, id: string, options = {}) => saga.step('shop.op', {}, { id, ...options });
const idsOf = ({ steps }: { readonly steps: readonly { readonly id: string }[] }) => steps.map(({ id }) => id);
const asFunction = (code: Code) => (_payload: object, saga: SagaContext) => code(saga);

function play(code: Code, options: PlayOptions = {}) {
  return playSaga(asFunction(code), {}, { 'shop.op': done, 'shop.refuse': refuses('NO') }, options);
}

describe('signals', () => {
  it('continues with the first of two signals, and ends without waiting for the other', async () => {
    const code: Code = (saga) => Promise.race([saga.signal('completed', { timeoutMs: 600_000 }), saga.signal('failed')]);
    const signals = [{ name: 'failed', payload: { why: 'busy' }, afterMs: 10 }];
    expect(await play(code, { policy: 'standard', signals })).toMatchObject({ status: 'committed', result: { why: 'busy' } });
  });

  it('waits for two signals that arrive in the opposite order', async () => {
    const signals = [
      { name: 'b', payload: { n: 2 }, afterMs: 10 },
      { name: 'a', payload: { n: 1 }, afterMs: 20 },
    ];
    const { result } = await play((saga) => Promise.all([saga.signal('a'), saga.signal('b')]), { signals });
    expect(result).toEqual([{ n: 1 }, { n: 2 }]);
  });

  it('reads a burst in order, and keeps a signal that follows a timeout for the next wait', async () => {
    const code: Code = async (saga) => {
      const received: unknown[] = [];
      for (let count = 0; count < 5; count += 1) received.push((await saga.signal('item', { timeoutMs: 100 })) ?? 'timeout');
      return received;
    };
    const signals = [0, 0, 150].map((afterMs, n) => ({ name: 'item', payload: { n }, afterMs }));
    expect((await play(code, { signals })).result).toEqual([{ n: 0 }, { n: 1 }, 'timeout', { n: 2 }, 'timeout']);
  });

  it('lets a signal move a timer', async () => {
    const code: Code = async (saga) => {
      while (await Promise.race([saga.signal('extend').then(() => true), saga.sleep(1_000)]));
      return (await saga.value('now', Date.now)) - saga.begunAt.getTime();
    };
    const { result } = await play(code, { signals: [900, 1_800].map((afterMs) => ({ name: 'extend', afterMs })) });
    expect(result).toBeGreaterThanOrEqual(2_800);
  });

  it('gives a listener the signal that has arrived together with the one that ends the function', async () => {
    const code: Code = async (saga) => {
      void saga.signal('note').then(() => step(saga, 'forward'));
      await saga.signal('close');
    };
    const played = await play(code, { signals: [{ name: 'close' }, { name: 'note' }].map((signal) => ({ ...signal, afterMs: 10 })) });
    expect([idsOf(played), played.unreadSignals]).toEqual([['forward'], []]);
  });

  describe('that arrive after their wait has lost a race', () => {
    const options = { signals: [{ name: 'cancel', payload: { by: 'ada' }, afterMs: 50 }], takesMs: { slow: 100 } };
    const afterRace = (rest: (saga: SagaContext, cancel: Promise<unknown>) => Promise<unknown>) => async (saga: SagaContext) => {
      const cancel = saga.signal('cancel');
      await Promise.race([cancel.then(() => 'cancelled'), saga.sleep(10)]);
      await step(saga, 'slow');
      return rest(saga, cancel);
    };

    it.each<[string, Parameters<typeof afterRace>[0], string]>([
      ['returns', async () => undefined, 'committed'],
      ['rejects', (saga) => saga.step('shop.refuse', {}), 'aborted'],
    ])('are unread if the function %s', async (_what, rest, status) => {
      expect(await play(afterRace(rest), options)).toMatchObject({ status, unreadSignals: ['cancel'] });
    });

    it.each<[string, Parameters<typeof afterRace>[0]]>([
      ['awaits the promise', async (_saga, cancel) => ({ ...((await cancel) as object) })],
      ['races the promise again', (saga, cancel) => Promise.race([cancel, saga.sleep(10)])],
    ])('are read if the function %s later', async (_what, rest) => {
      expect(await play(afterRace(rest), options)).toMatchObject({ result: { by: 'ada' }, unreadSignals: [] });
    });

    it('go to a new wait, but stay unread under the earlier rules', async () => {
      const code = afterRace((saga) => saga.signal('cancel', { timeoutMs: 10 }));
      expect(await play(code, { ...options, strict: false })).toMatchObject({ result: { by: 'ada' }, unreadSignals: [] });
      expect(await underRules(1, () => play(code, options))).toMatchObject({ status: 'committed', unreadSignals: ['cancel'] });
    });

    it('are unread if the function returns in the first call that contains them', async () => {
      const code: Code = (saga) => Promise.race([saga.signal('close'), saga.signal('cancel')]);
      const signals = ['close', 'cancel'].map((name) => ({ name, afterMs: 10 }));
      expect(await play(code, { signals })).toMatchObject({ status: 'committed', unreadSignals: ['cancel'] });
    });
  });

  it.each<[string, (saga: SagaContext, timeoutMs: number) => Promise<unknown>]>([
    ['a wait', (saga, timeoutMs) => saga.signal('approved', { timeoutMs })],
    ['a step', (saga, timeoutMs) => step(saga, 'a', { timeoutMs })],
  ])('does not take null for a timeout of zero in %s', async (_what, code) => {
    const { rejection } = await play((saga) => code(saga, JSON.parse('null') as number));
    expect(rejection).toMatchObject({ code: 'handler_invalid', message: expect.stringContaining('"timeoutMs"') as string });
  });
});

it('aborts a saga whose payloads exceed the row of a coordinator', async () => {
  const code: Code = async (saga) => {
    for (let count = 0; count < 8; count += 1) await saga.step('shop.op', { count, text: "'".repeat(900_000) });
  };
  expect((await play(code, { policy: 'standard' })).rejection?.code).toBe('saga_too_large');
});

describe('races and pivots', () => {
  it('runs each step once while one chain overtakes another', async () => {
    const code: Code = (saga) => Promise.all([step(saga, 'a').then(() => step(saga, 'b')), step(saga, 'c').then(() => step(saga, 'd'))]);
    expect(idsOf(await play(code, { takesMs: { a: 300, b: 100, c: 3_000 } }))).toEqual(['a', 'c', 'b', 'd']);
  });

  it('nests combinators', async () => {
    const code: Code = (saga) =>
      Promise.race([Promise.all([saga.signal('a'), saga.signal('b')]).then(() => 'both'), saga.sleep(500).then(() => 'late')]);
    expect((await play(code, { signals: [{ name: 'a' }, { name: 'b', afterMs: 600 }] })).result).toBe('late');
  });

  it('lets a timer in the background undo a step', async () => {
    const code: Code = async (saga) => {
      const work = step(saga, 'work');
      void saga.sleep(300).then(() => saga.undo(work));
      return work.catch(() => 'expired');
    };
    expect(await play(code, { takesMs: { work: 1_000 } })).toMatchObject({ status: 'committed', result: 'expired', undone: ['work'] });
  });

  it('keeps the sleep that a helper in the background returns without await, under the earlier rules only', async () => {
    const code: Code = async (saga) => {
      const pause = async () => saga.sleep(5_000);
      void pause().then(() => step(saga, 'remind'));
    };
    expect(idsOf(await underRules(1, () => play(code)))).toEqual(['remind']);
    expect(idsOf(await play(code))).toEqual([]);
  });

  it('drops such a sleep when it has lost a race', async () => {
    const code: Code = async (saga) => {
      const pause = async () => saga.sleep(60_000);
      await Promise.race([step(saga, 'work'), pause().then(() => step(saga, 'late'))]);
    };
    expect(idsOf(await play(code))).toEqual(['work']);
  });

  it('commits with a second pivot after the first was rejected', async () => {
    const code: Code = async (saga) => {
      await step(saga, 'reserve');
      await saga.step('shop.refuse', {}, { pivot: true }).catch(() => step(saga, 'courier', { pivot: true }));
      await step(saga, 'mail');
    };
    expect(await play(code)).toMatchObject({ status: 'committed', undone: [] });
  });
});

describe('child sagas', () => {
  const batch = asFunction(async (saga) => {
    for (const id of ['a', 'b', 'c', 'd']) await step(saga, id);
    await saga.sleep(1_000);
  });
  const children = { 'shop.batch': batch };

  it.each([0, 1, 2, 3])('undoes a child that is cancelled %i steps after its start', async (count) => {
    const code: Code = async (saga) => {
      const child = saga.child('shop.batch', {});
      const wait = async () => {
        for (let n = 0; n < count; n += 1) await step(saga, `own${n}`);
        await saga.signal('cancel');
      };
      await Promise.race([child, wait()]);
      await saga.undo(child);
    };
    const played = await play(code, { children, signals: [{ name: 'cancel' }] });
    const ran = ['a', 'b', 'c'].slice(0, count).map((id) => `shop.batch/${id}`);
    expect(played).toMatchObject({ status: 'committed', undone: ['shop.batch', ...ran.toReversed()] });
  });

  it('undoes a sleeping grandchild at the deadline of the parent', async () => {
    const nested = { ...children, 'shop.outer': asFunction((saga) => saga.child('shop.batch', {}, { id: 'inner' })) };
    const { rejection, undone } = await play((saga) => saga.child('shop.outer', {}, { id: 'outer' }), {
      children: nested,
      deadlineMs: 500,
    });
    expect(rejection?.code).toBe('deadline');
    expect(undone.slice(2)).toEqual(['d', 'c', 'b', 'a'].map((id) => `outer/inner/${id}`));
  });

  it('undoes a finished child when the parent is cancelled', async () => {
    const code: Code = async (saga) => {
      await saga.child('shop.batch', {});
      await saga.signal('cancel');
      throw new BusinessRejection('CANCELLED', 'The customer has cancelled');
    };
    const { status, undone } = await play(code, { children, signals: [{ name: 'cancel', afterMs: 5_000 }] });
    expect([status, undone.length]).toEqual(['aborted', 5]);
  });
});

describe('patches', () => {
  const loop =
    (check: (saga: SagaContext) => boolean): Code =>
    async (saga) => {
      for (const n of [1, 2]) {
        if (check(saga)) await saga.run(`check${n}`, done, { undo: 'none' });
        await step(saga, `work${n}`);
      }
    };
  const [before, patched, after] = [loop(() => false), loop((saga) => saga.patched('a') && saga.patched('b')), loop(() => true)];

  it('gives one answer throughout a loop that began before the patch', async () => {
    await expect(replaySaga(asFunction(patched), (await play(before)).history)).resolves.toBeUndefined();
  });

  it('allows adjacent patches to be removed once no older saga is left, under the earlier rules', async () => {
    await expect(replaySaga(asFunction(after), (await underRules(1, () => play(patched))).history)).resolves.toBeUndefined();
  });
});
