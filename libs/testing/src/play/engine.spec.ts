/** What `playSaga` gets from the real engine, and how it calls each shape of stub. */
import type { SagaContext } from '@assent/client';
import { type FakeCall, type PlayOptions, playSaga, refuses } from '../index.js';

type Code = (payload: { readonly n?: number }, saga: SagaContext) => Promise<unknown>;

const DAY = 86_400_000;
const done = () => undefined;
const play = (code: Code, stubs = {}, options: PlayOptions = {}) => playSaga(code, {}, stubs, { policy: 'patient', ...options });

describe('detached children with a lock', () => {
  const startTwo =
    (lock: string | { name: string; ifHeld: 'reject' }): Code =>
    async (_, saga) => {
      for (const n of [1, 2]) await saga.child('shop.job', { n }, { detached: true, lock });
    };
  const job: Code = async ({ n }, saga) => {
    await saga.step('shop.log', { line: `start ${n}` });
    await saga.sleep(DAY);
    await saga.step('shop.log', { line: `end ${n}` });
  };
  async function linesOf(code: Code, child: Code): Promise<readonly string[]> {
    const lines: string[] = [];
    await play(code, { 'shop.log': ({ line }: { line: string }) => void lines.push(line) }, { children: { 'shop.job': child } });
    return lines;
  }

  it('take turns, even after their parent has ended', async () => {
    expect(await linesOf(startTwo('account'), job)).toEqual(['start 1', 'end 1', 'start 2', 'end 2']);
  });

  it('do not run if they refuse to wait', async () => {
    expect(await linesOf(startTwo({ name: 'account', ifHeld: 'reject' }), job)).toEqual(['start 1', 'end 1']);
  });

  it('end the test if the holder never releases the lock', async () => {
    const waiting: Code = async (payload, saga) => [await job(payload, saga), await saga.signal('never')];
    expect(await linesOf(startTwo('account'), waiting)).toEqual(['start 1', 'end 1']);
  });
});

it.each([undefined, 'billing'])('stops a detached child that continues forever, with the lock %s', async (lock) => {
  const billing: Code = (_, saga) => saga.sleep(30 * DAY).then(() => saga.continueWith({}));
  const code: Code = async (_, saga) => void (await saga.child('shop.bill', {}, { detached: true, ...(lock && { lock }) }));
  expect(await play(code, {}, { children: { 'shop.bill': billing } })).toMatchObject({ status: 'committed' });
});

it('wakes a parent at the moment at which its child has slept for a year', async () => {
  const code: Code = async (_, saga) => {
    await saga.child('shop.rest', {});
    return Math.floor(((await saga.value('now', Date.now)) - saga.begunAt.getTime()) / 10_000);
  };
  const children = { 'shop.rest': (_: object, saga: SagaContext) => saga.sleep(365 * DAY) };
  expect((await play(code, {}, { children })).result).toBe((365 * DAY) / 10_000);
});

it('says that a parent would wait forever for a child that gets no signal', async () => {
  const children = { 'shop.wait': (_: object, saga: SagaContext) => saga.signal('never') };
  await expect(play((_, saga) => saga.child('shop.wait', {}), {}, { children })).rejects.toThrow('wait forever');
});

it('calls the stub of a child like that of a step', async () => {
  const calls: string[] = [];
  const note = (_: object, { gid, branch, op }: FakeCall) => void calls.push(`${gid} ${branch} ${op}`);
  const code: Code = async (_, saga) => [await saga.child('shop.child', {}, { id: 'c' }), await saga.step('shop.no', {})];
  const { undone } = await play(code, { 'shop.child': { action: note, compensate: note }, 'shop.no': refuses('NO') });
  expect([calls, undone]).toEqual([['played c action', 'played c compensate'], ['c']]);
});

describe('a step after the pivot', () => {
  class Mailer {
    readonly #receipt = 'sent';

    action(): string {
      return this.#receipt;
    }
  }

  it.each<[string, object, string]>([
    ['its action', { action: () => 'sent', compensate: done }, 'sent'],
    ['deliver, if it has both', { action: () => 'sent', deliver: () => 'delivered' }, 'delivered'],
    ['the method of an instance', new Mailer(), 'sent'],
  ])('runs %s', async (_what, stub, result) => {
    const code: Code = (_, saga) => saga.step('shop.ship', {}, { pivot: true }).then(() => saga.step('mail.send', {}));
    expect((await play(code, { 'shop.ship': done, 'mail.send': stub })).result).toBe(result);
  });
});

it('calls the compensation of a stub that is a function with methods', async () => {
  const compensate = jest.fn();
  const code: Code = async (_, saga) => [await saga.step('shop.take', {}), await saga.step('shop.no', {})];
  await play(code, { 'shop.take': Object.assign(() => 1, { compensate }), 'shop.no': refuses('NO') });
  expect(compensate).toHaveBeenCalledTimes(1);
});
