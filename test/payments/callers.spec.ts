/** Sagas that do more with `pay` than await it: they catch its error, race it, or call it twice. */
import type { SagaContext } from 'assent/participant/standalone';
import { type PayOptions, pay } from 'assent/payments';
import { DAY, MINUTE, newStage, PROVIDER, SALE, SECOND, WAIT } from './support/stage.js';
import { Till } from './support/till.js';

const OTHER = 'payment.other';
const stage = newStage();
let till: Till;
let other: Till;

beforeEach(() => {
  [till, other] = [new Till(), new Till()];
  till.expiry = 'ignored';
  return stage.open(till, till, { [OTHER]: other });
});

const payOrNull = (saga: SagaContext, options: PayOptions = WAIT) =>
  pay(saga, PROVIDER, SALE, options).catch((error: { code?: string }) => {
    if (error.code !== 'NOT_PAID') throw error;
    return null;
  });

describe('a saga that has caught NOT_PAID', () => {
  it.each([
    ['commits', { invoice: true }],
    ['returns a failure', { success: false }],
  ])('keeps no late payment if it %s', async (_title, result) => {
    const { gid, link } = await stage.run(async (saga) => (await payOrNull(saga)) ?? result);
    await stage.advance(31 * MINUTE);
    expect(await stage.shop.client.get(gid)).toMatchObject({ status: 'committed', result });

    till.pay(link);
    expect(await stage.end()).toBe('released');
    expect(stage.logged).toEqual([]);
  });

  it('is stopped if it returns a failure while a step of its own is in effect', async () => {
    await stage.run(async (saga) => {
      await saga.step('stock.take', {});
      return (await payOrNull(saga)) ?? { success: false };
    });
    await expect(stage.advance(31 * MINUTE)).rejects.toThrow('"stock.take"');
  });

  it.each([
    ['the same provider', PROVIDER, { id: 'again' }, () => till],
    ['another provider', OTHER, {}, () => other],
  ])('keeps only the second payment if it calls pay again with %s', async (_title, provider, options, second) => {
    const { gid, link } = await stage.run(async (saga) => {
      await saga.step('stock.take', {});
      const payment = (await payOrNull(saga)) ?? (await pay(saga, provider, SALE, { ...WAIT, ...options }));
      await saga.step('stock.sell', payment, { pivot: true });
    });
    await stage.advance(31 * MINUTE);
    const late = till.pay(link);
    const counted = second().pay(await stage.linkOf(gid));
    await stage.report();

    expect(await stage.end()).toBe('sold');
    expect(stage.sold.get(gid)).toEqual({ provider, id: counted, amount: 2_000, currency: 'EUR' });
    expect(till.refunds).toMatchObject([{ paymentId: late }]);
  });
});

it('refunds the payment if the saga catches the abort of its wait by an operator, and commits', async () => {
  const { gid, link } = await stage.run((saga) => pay(saga, PROVIDER, SALE, WAIT).catch(() => 'unpaid'));
  till.pay(link);
  await stage.shop.client.abort(till.links.get(link)!.reference!, 'A test');

  expect(await stage.end()).toBe('released');
  expect(await stage.statusOf(gid)).toBe('committed');
});

it.each(['ada+1@shop.test', 'a'.repeat(100)])('hears the webhook of a pay with the id %s', async (id) => {
  const { gid, link } = await stage.run((saga) => pay(saga, PROVIDER, SALE, { waitMs: DAY, id }));
  till.payAndClose(link);
  await stage.report();
  await stage.advance(SECOND);
  expect(await stage.statusOf(gid)).toBe('committed');
});

it('withdraws the link from the progress once it is paid', async () => {
  const { gid, link } = await stage.run(async (saga) => {
    await pay(saga, PROVIDER, SALE, WAIT);
    await saga.signal('packed');
  });
  till.payAndClose(link);
  await stage.report();
  await stage.advance(SECOND);
  expect(await stage.linkOf(gid)).toBe('');
});
