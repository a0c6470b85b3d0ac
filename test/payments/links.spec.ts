/** Links that never close, links that close with another amount, and adapters that are replaced while an order is open. */
import type { RefundState } from 'assent/payments';
import { DAY, HOUR, MINUTE, newStage, SECOND } from './support/stage.js';
import { Till } from './support/till.js';

const stage = newStage();
let till: Till;

beforeEach(() => {
  till = new Till();
  return stage.open(till, till);
});

describe('a link that never closes', () => {
  beforeEach(() => {
    till.expiry = 'ignored';
  });

  it.each([
    ['at once', 0],
    ['20 days apart', 20 * DAY],
  ])('sells once if it is paid twice %s', async (_title, apartMs) => {
    const { link } = await stage.order();
    till.pay(link);
    if (apartMs > 0) await stage.report().then(() => stage.advance(apartMs));
    const second = till.pay(link);
    await stage.report();

    expect(await stage.end()).toBe('sold');
    expect(till.refunds).toMatchObject([{ paymentId: second }]);
  });

  it('sells if it is paid too little, and then correctly', async () => {
    const { link } = await stage.order();
    till.pay(link, { amount: 1_999 });
    await stage.report();
    await stage.advance(5 * MINUTE);
    till.pay(link);
    await stage.report();
    expect(await stage.end()).toBe('sold');
  });

  it.each([3, 100])('refunds a payment after %d days without a webhook', async (days) => {
    const { link } = await stage.order();
    await stage.advance(days * DAY);
    till.pay(link);
    expect(await stage.end()).toBe('released');
  });

  it('refunds a late payment at once after its webhook, and only once', async () => {
    const { link } = await stage.order();
    await stage.advance(3 * DAY);
    till.pay(link);
    await stage.report();
    await stage.advance(SECOND);
    expect(stage.outcome()).toBe('released');

    await stage.settle();
    expect(till.refunds).toHaveLength(1);
  });

  it('is released if it is paid too little', async () => {
    const { gid, link } = await stage.order();
    till.pay(link, { amount: 1_999 });
    await stage.report();
    expect(await stage.end()).toBe('released');
    expect(await stage.statusOf(gid)).toBe('aborted NOT_PAID');
  });

  it('refunds the payment that has counted too, if its order aborts', async () => {
    stage.refusesSales = true;
    const { link } = await stage.order();
    till.pay(link);
    till.pay(link);
    await stage.report();
    expect(await stage.end()).toBe('released');
  });
});

it('closes a link that is still open after its payment', async () => {
  const { link } = await stage.order();
  till.pay(link);
  await stage.report();
  expect(await stage.end()).toBe('sold');
  expect(till.links.get(link)).toMatchObject({ status: 'closed' });
});

describe('a payment that staff refund by hand before the order has seen it', () => {
  async function payAndRefund(...refunds: Partial<RefundState>[]) {
    const order = await stage.order();
    const paymentId = till.pay(order.link);
    for (const refund of refunds) till.refunds.push({ paymentId, amount: 2_000, status: 'succeeded', ...refund });
    return order;
  }

  it.each([
    ['is lost', [{ amount: 2_000 }]],
    ['is lost', [{ amount: 2_000, status: 'pending' as const }]],
    ['arrives late', [{ amount: 500 }, { amount: 1_500 }]],
  ])('buys nothing if its webhook %s, and its refunds are %j', async (webhook, refunds) => {
    const { gid, link } = await payAndRefund(...refunds);
    till.setStatus(link, 'closed');
    if (webhook !== 'is lost') await stage.report();
    await stage.advance(2 * MINUTE);

    expect(await stage.statusOf(gid)).toBe('aborted NOT_PAID');
    for (const refund of till.refunds) refund.status = 'succeeded';
    expect(await stage.end()).toBe('released');
    expect(till.refunds).toHaveLength(refunds.length);
  });

  it.each([
    [{ amount: 500 }, 1_500],
    [{ amount: 2_000, status: 'failed' as const }, 2_000],
  ])('still buys the goods after the refund %j', async (refund, kept) => {
    await payAndRefund(refund);
    await stage.report();
    expect(await stage.end(kept)).toBe('sold');
  });

  it('parks a follower if that refund fails after the order has aborted', async () => {
    const { gid, link } = await payAndRefund({ status: 'pending' });
    till.setStatus(link, 'closed');
    await stage.advance(2 * DAY);
    expect(await stage.statusOf(gid)).toBe('aborted NOT_PAID');

    till.refunds[0]!.status = 'failed';
    await expect(stage.settle()).rejects.toThrow(/follow.*parked.*REFUND_FAILED.*A refund by hand of \S+ has failed/s);
  });

  it('gives way to a second payment', async () => {
    const { gid, link } = await payAndRefund({ amount: 2_000 });
    const second = till.pay(link);
    await stage.report();

    expect(await stage.end()).toBe('sold');
    expect(stage.sold.get(gid)).toMatchObject({ id: second });
  });
});

it('does not cancel a debit at the end of the wait, although expire could', async () => {
  const { link } = await stage.order();
  till.setStatus(link, 'processing');
  await stage.advance(5 * DAY);
  till.payAndClose(link);
  expect(await stage.end()).toBe('sold');
});

it.each([{ amount: 20 }, { currency: 'JPY' }])('parks an order whose link closes with %j, and an abort refunds it', async (changes) => {
  const order = await stage.order();
  till.payAndClose(order.link, changes);
  await stage.report();
  await expect(stage.settle()).rejects.toThrow(/parked.*WRONG_AMOUNT/s);

  await stage.cancel(order);
  expect(await stage.end()).toBe('released');
});

describe.each([
  ['an adapter that reports unknown links as closed', () => Object.assign(new Till(), { account: 'new' }), undefined],
  ['another account', () => Object.assign(new Till(), { account: 'new' }), 'old'],
  ['an adapter without an account', () => new Till(), undefined],
])('a paid order whose adapter is replaced by %s', (_title, replacement, account) => {
  beforeEach(() => stage.deploy(Object.assign(till, { account })));

  async function payAndReplace() {
    const order = await stage.order();
    till.payAndClose(order.link);
    await stage.deploy(replacement());
    return order;
  }

  it('is parked', async () => {
    await payAndReplace();
    await expect(stage.settle()).rejects.toThrow(/parked.*UNKNOWN_LINK/s);
  });

  it('is sold if the adapter is back within an hour', async () => {
    await payAndReplace();
    await stage.advance(HOUR);
    await stage.deploy(till);
    expect(await stage.end()).toBe('sold');
  });

  it('parks its watcher if it is cancelled, and is refunded when the adapter is back', async () => {
    await stage.cancel(await payAndReplace());
    await expect(stage.settle()).rejects.toThrow(/provider-watch.*parked.*UNKNOWN_LINK/s);

    await stage.deploy(till);
    await stage.coordinator.retry();
    expect(await stage.end()).toBe('released');
  });
});

it('releases an order whose link the same account has deleted', async () => {
  await stage.deploy(Object.assign(till, { account: 'ours' }));
  await stage.order();
  till.links.clear();
  expect(await stage.end()).toBe('released');
});
