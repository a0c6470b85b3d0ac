/** The payout recipe of 0.3.0, whose workers each handle their own rejections, runs without a warning. */
import type { Contract } from 'assent/client';
import { type SagaContext, StepRefusedError } from 'assent/participant';
import { playSaga, refuses } from 'assent/testing';

const warnings = jest.spyOn(process, 'emitWarning').mockImplementation();
beforeEach(() => warnings.mockClear());
afterAll(() => warnings.mockRestore());

type Payout = { run: string; after: number; total: number };
type Payouts = {
  'sellers.page': Contract<{ after: number; limit: number }, { sellers: number[] }>;
  'sellers.pay': Contract<{ run: string; seller: number }>;
  'sellers.report': Contract<{ run: string; paid: number[]; refused: number[] }>;
};

async function payout({ run, after, total }: Payout, saga: SagaContext<Payouts>) {
  const { sellers } = await saga.step('sellers.page', { after, limit: 50 }, { compensate: 'none' });
  if (sellers.length === 0) return { total, stopped: false };
  // A race starts all of its arms, so look for a stop that has already arrived.
  if (await saga.signal('stop', { timeoutMs: 0 })) return { total, stopped: true };

  const queue = sellers.values();
  const paid: number[] = [];
  const refused: number[] = [];
  async function work(scope: SagaContext<Payouts>) {
    for (const seller of queue) {
      try {
        await scope.step('sellers.pay', { run, seller }, { id: `pay-${seller}`, compensate: 'none' });
        paid.push(seller);
      } catch (error) {
        if (!(error instanceof StepRefusedError)) throw error;
        refused.push(seller);
      }
    }
  }
  const { key } = await saga.race(
    { stop: (scope) => scope.signal('stop'), done: (scope) => Promise.all(Array.from({ length: 10 }, () => work(scope))) },
    { losers: 'keep' },
  );

  await saga.step('sellers.report', { run, paid, refused }, { compensate: 'none' });
  const next = { run, after: Math.max(...sellers), total: total + paid.length };
  saga.progress(next);
  return key === 'stop' ? { total: next.total, stopped: true } : saga.continueWith(next);
}

it.each([1, 3, 13, 30])('pays the others if the payment to seller %i is rejected', async (closed) => {
  const sellers = Array.from({ length: 30 }, (_, index) => index + 1);
  const { result } = await playSaga(
    payout,
    { run: 'may', after: 0, total: 0 },
    {
      'sellers.page': ({ after, limit }) => ({ sellers: sellers.slice(after, after + limit) }),
      'sellers.pay': ({ seller }) => (seller === closed ? refuses('ACCOUNT_CLOSED') : undefined),
      'sellers.report': () => undefined,
    },
    { policy: 'patient', takesMs: { 'sellers.pay': 1_000 } },
  );
  expect(result).toEqual({ total: 29, stopped: false });
  expect(warnings.mock.calls).toEqual([]);
});

it.each<[string, (refused: Promise<unknown>, slow: Promise<unknown>) => Promise<unknown>]>([
  ['Promise.all', (refused, slow) => Promise.all([refused, slow])],
  ['a sequence', (refused, slow) => refused.then(() => slow)],
])('still warns of a worker in which %s leaves a running step behind', async (_case, join) => {
  const work = (saga: SagaContext) =>
    join(saga.step('shop.refuse', {}), saga.step('shop.slow', {})).catch(() => saga.step('shop.clean', {}));
  const stubs = { 'shop.refuse': refuses('NO'), 'shop.slow': () => 1, 'shop.clean': () => 1 };
  await playSaga((_: object, saga: SagaContext) => Promise.all([work(saga), saga.sleep(5_000)]), {}, stubs, {
    takesMs: { 'shop.slow': 1_000 },
  });
  expect(warnings).toHaveBeenCalledWith(expect.stringContaining('Promise.allSettled'));
});
