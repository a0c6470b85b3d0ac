/** `playSaga` and `replaySaga` with the TCC branches of a saga. */
import { BusinessRejection, type SagaContext } from '@assent/client';
import { type FakeCall, playSaga, refuses, replaySaga } from '../index.js';

const calls: string[] = [];
const note = (_payload: object, { branch, op }: FakeCall) => void calls.push(`${branch} ${op}`);
const stubs = { 'stock.hold': { try: note, confirm: note, cancel: note }, 'shop.do': { action: note, compensate: note } };
const hold = (_order: object, saga: SagaContext) => saga.try('stock.hold', {});
beforeEach(() => calls.splice(0));

describe('playSaga', () => {
  it('takes a function for the try alone, and returns its result', async () => {
    const reserve = jest.fn(() => ({ price: 7 }));
    const played = await playSaga(hold, {}, { 'stock.hold': reserve });
    expect(played).toMatchObject({ result: { price: 7 }, steps: [{ id: 'stock.hold' }], undone: [] });
    expect(reserve).toHaveBeenCalledTimes(1);
  });

  it.each([
    ['has no stub', {}, 'playSaga has no function for "stock.hold"'],
    ['has the stub of a step', { 'stock.hold': { action: note } }, 'its stub has "action" instead of "try"'],
    ['has a confirm that is rejected', { 'stock.hold': { confirm: refuses('GONE') } }, 'The confirm of "stock.hold" must not be rejected'],
  ])('fails if a try %s', async (_case, given, message) => {
    await expect(playSaga(hold, {}, given)).rejects.toThrow(message);
  });

  it('lists cancels and compensations in one reverse order, without the rejected try', async () => {
    async function order(_order: object, saga: SagaContext) {
      await saga.try('stock.hold', {}, { id: 'tea' });
      await saga.step('shop.do', {}, { id: 'pack' });
      await saga.child('shop.part', {}, { id: 'part' });
      await saga.try('money.hold', {});
    }
    const declines = { 'money.hold': { try: refuses('NO_FUNDS'), cancel: note } };
    const { undone } = await playSaga(order, {}, { ...stubs, ...declines }, { children: { 'shop.part': hold } });
    expect(undone).toEqual(['part', 'part/stock.hold', 'pack', 'tea']);
    expect(calls.slice(3)).toEqual(['stock.hold cancel', 'pack compensate', 'tea cancel']);
  });

  it('names the try for which the saga was waiting at its deadline', async () => {
    const played = await playSaga(hold, {}, stubs, { deadlineMs: 1_000, takesMs: { 'stock.hold': 2_000 } });
    expect(played.rejection?.message).toContain('it was waiting for the try "stock.hold"');
    expect(played.undone).toEqual(['stock.hold']);
  });

  it('cancels a try that times out, and confirms that of a child before the step after the pivot', async () => {
    async function order(_order: object, saga: SagaContext) {
      await saga.try('stock.hold', {}, { id: 'north', timeoutMs: 1_000 }).catch(() => saga.child('shop.part', {}));
      await saga.step('shop.do', {}, { id: 'pay', pivot: true });
      await saga.step('shop.do', {}, { id: 'ship' });
    }
    const options = { takesMs: { north: Number.POSITIVE_INFINITY }, children: { 'shop.part': hold } };
    const { undone } = await playSaga(order, {}, stubs, options);
    expect(undone).toEqual(['north']);
    expect(calls.filter((call) => call.startsWith('north'))).toEqual(['north cancel']);
    expect(calls.filter((call) => !call.startsWith('north'))).toEqual([
      'stock.hold try',
      'pay action',
      'stock.hold confirm',
      'ship deliver',
    ]);
  });
});

describe('replaySaga', () => {
  const take = (_order: object, saga: SagaContext) => saga.step('stock.hold', {});
  const historyOf = async (code: typeof hold) => (await playSaga(code, {}, { 'stock.hold': note })).history;

  it('accepts the history of a saga whose try was cancelled', async () => {
    const expires: typeof hold = (order, saga) =>
      hold(order, saga).then(() => Promise.reject(new BusinessRejection('NOT_PAID', 'Too late')));
    await expect(replaySaga(expires, await historyOf(expires))).resolves.toBeUndefined();
  });

  it('reports a try that has become a step, and the reverse', async () => {
    const changed = { name: 'SagaChangedError', message: expect.stringContaining('stock.hold') };
    await expect(replaySaga(take, await historyOf(hold))).rejects.toMatchObject(changed);
    await expect(replaySaga(hold, await historyOf(take))).rejects.toMatchObject(changed);
  });

  it('accepts a try that is appended to a history without one', async () => {
    const longer: typeof hold = (order, saga) => take(order, saga).then(() => saga.try('money.hold', {}));
    await expect(replaySaga(longer, await historyOf(take))).resolves.toBeUndefined();
  });
});
