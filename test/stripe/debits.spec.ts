/** Debits succeed or fail days after the customer has left the page. */
import type { PayOptions } from 'assent/payments';
import { DAY, deleteFinished, MINUTE, SECOND } from '../payments/support/stage.js';
import { KINDS, StripeStage } from './support/stripe-stage.js';

describe.each(KINDS)('a debit with %s', (kind) => {
  const shop = new StripeStage(kind);
  const { stage } = shop;

  async function beginDebit(options: Partial<PayOptions> = {}) {
    const order = await stage.order({}, options);
    shop.pay(order, 'sepa_debit');
    await stage.report();
    return order;
  }

  it('keeps its goods unsold for five days, and is sold within a second of its success', async () => {
    const order = await beginDebit();
    await stage.advance(5 * DAY);
    expect(stage.outcome()).toBe('1 taken, 0 sold, 0 kept');

    shop.endDebit(order, 'succeeded');
    await stage.report();
    await stage.advance(SECOND);
    expect([stage.outcome(), stage.logged]).toEqual(['sold', []]);
  });

  it('is sold within a day without any webhook, across restarts', async () => {
    const order = await stage.order();
    shop.pay(order, 'sepa_debit');
    for (let day = 0; day < 5; day += 1) {
      await stage.advance(DAY);
      stage.coordinator.crash();
      await stage.deploy(shop.adapter());
    }
    shop.endDebit(order, 'succeeded');
    await stage.advance(DAY);
    expect(stage.outcome()).toBe('sold');
  });

  it('is sold on day 395 under the longest waits', async () => {
    const order = await beginDebit({ waitMs: 366 * DAY, settleMs: 30 * DAY });
    await stage.advance(395 * DAY);
    shop.endDebit(order, 'succeeded');
    expect(await stage.end()).toBe('sold');
  });

  it('is released at once when it fails', async () => {
    const order = await beginDebit();
    await stage.advance(3 * DAY);
    shop.endDebit(order, 'failed');
    await stage.report();
    await stage.advance(SECOND);
    expect([stage.outcome(), shop.pay(order)]).toEqual(['released', 'closed']);
  });

  it('frees its goods at once if its order is cancelled, and is refunded when it succeeds', async () => {
    const order = await beginDebit();
    await stage.cancel(order);
    await stage.advance(SECOND);
    expect(stage.outcome()).toBe('released');

    await stage.advance(5 * DAY);
    shop.endDebit(order, 'succeeded');
    expect([await stage.end(), shop.refunds()]).toEqual(['released', [2_000]]);
  });

  it.each([
    ['after settleMs', {}, 22 * DAY],
    ['with settleMs: 0', { settleMs: 0 }, 31 * MINUTE],
  ])('is refunded at once if it succeeds %s', async (_title, options, afterMs) => {
    const order = await beginDebit(options);
    await stage.advance(afterMs);
    expect(await stage.statusOf(order.gid)).toBe('aborted NOT_PAID');

    shop.endDebit(order, 'succeeded');
    await stage.report();
    await stage.advance(SECOND);
    expect([stage.outcome(), shop.refunds()]).toEqual(['released', [2_000]]);
    expect([await stage.end(), shop.refunds()]).toEqual(['released', [2_000]]);
  });

  it('is refunded without a webhook if it succeeds when the retention has deleted its order', async () => {
    const order = await beginDebit({ settleMs: 0 });
    await stage.advance(40 * DAY);
    deleteFinished(stage.coordinator);
    expect(await stage.shop.client.get(order.gid)).toBeNull();

    shop.endDebit(order, 'succeeded');
    expect([await stage.end(), shop.refunds()]).toEqual(['released', [2_000]]);
  });
});
