/** The imitation's rules that no story of the shop depends on directly, as Stripe's client sees them. */
import Stripe from 'stripe';
import { stripeClient } from '../../examples/payments/src/adapters/stripe-client.js';
import { StripeImitation } from '../../examples/payments/src/imitation/stripe/imitation.js';
import { until } from '../support/until.js';

const DAY_MS = 86_400_000;
const imitation = new StripeImitation();
const HOLD = { amount: 500, currency: 'eur', payment_method: 'pm_card_visa', capture_method: 'manual' } as const;
let stripe: Stripe;
let nowMs: number;

beforeAll(async () => {
  Object.assign(process.env, await imitation.start());
  stripe = stripeClient();
  imitation.nowMs = () => nowMs;
});
beforeEach(() => {
  nowMs = Date.now();
  imitation.mishapOf = () => undefined;
  imitation.webhooks.delays = () => [];
});
afterEach(() => jest.restoreAllMocks());
afterAll(() => imitation.stop());

function openLink(name = 'tea') {
  const line_items = [{ price_data: { currency: 'eur', unit_amount: 500, product_data: { name } }, quantity: 1 }];
  return stripe.checkout.sessions.create({ mode: 'payment', line_items, allowed_payment_method_types: ['card'] });
}

it('repeats a stored 500 under its idempotency key for a day, and refuses the key with other parameters', async () => {
  const options = { idempotencyKey: 'stored' };
  imitation.mishapOf = () => 'error';
  await expect(stripe.paymentIntents.create(HOLD, options)).rejects.toMatchObject({ statusCode: 500 });
  imitation.mishapOf = () => undefined;
  await expect(stripe.paymentIntents.create(HOLD, options)).rejects.toMatchObject({ statusCode: 500 });
  await expect(stripe.paymentIntents.create({ ...HOLD, amount: 600 }, options)).rejects.toThrow(Stripe.errors.StripeIdempotencyError);
  nowMs += DAY_MS;
  await expect(stripe.paymentIntents.create(HOLD, options)).resolves.toMatchObject({ status: 'requires_confirmation' });
});

it('stores nothing under the key of an invalid request', async () => {
  const options = { idempotencyKey: 'invalid' };
  await expect(stripe.paymentIntents.create({ ...HOLD, amount: 30 }, options)).rejects.toMatchObject({ code: 'amount_too_small' });
  await expect(stripe.paymentIntents.create(HOLD, options)).resolves.toMatchObject({ amount: 500 });
});

it.each([
  ['capture', []],
  ['confirm', ['cancel']],
  ['confirm', ['confirm']],
  ['capture', ['confirm', 'cancel']],
  ['cancel', ['confirm', 'capture']],
] as const)('refuses to %s a payment after %j', async (verb, before) => {
  const { id } = await stripe.paymentIntents.create(HOLD);
  for (const earlier of before) await stripe.paymentIntents[earlier](id);
  await expect(stripe.paymentIntents[verb](id)).rejects.toMatchObject({ code: 'payment_intent_unexpected_state' });
});

it('ends a link after a day, and a hold after a week', async () => {
  const link = await openLink();
  const hold = await stripe.paymentIntents.create({ ...HOLD, confirm: true });
  nowMs += DAY_MS;
  expect(await stripe.checkout.sessions.retrieve(link.id)).toMatchObject({ status: 'expired', url: null });
  expect(await stripe.paymentIntents.retrieve(hold.id)).toMatchObject({ status: 'requires_capture' });
  nowMs += 6 * DAY_MS;
  expect(await stripe.paymentIntents.retrieve(hold.id)).toMatchObject({ status: 'canceled' });
});

it('shows a description as text, and no form once the link has expired', async () => {
  const { id, url } = await openLink('<b>tea');
  expect(await (await fetch(url!)).text()).toMatch(/&#60;b&#62;tea.*<form/s);
  await stripe.checkout.sessions.expire(id);
  expect(await (await fetch(url!)).text()).not.toContain('<form');
});

it('offers only the payment methods that are both allowed and eligible', async () => {
  jest.replaceProperty(imitation.payments, 'eligibleMethods', ['card', 'link']);
  const line_items = [{ price_data: { currency: 'eur', unit_amount: 500, product_data: { name: 'tea' } }, quantity: 1 }];
  const session = await stripe.checkout.sessions.create({
    mode: 'payment',
    line_items,
    allowed_payment_method_types: ['card', 'sepa_debit'],
  });
  expect(session.payment_method_types).toEqual(['card']);
  expect(imitation.pay(session.id, { method: 'sepa_debit' })).toBe('declined');
});

it("gives a session an id of 66 characters, and its payment none of the session's metadata", async () => {
  const line_items = [{ price_data: { currency: 'eur', unit_amount: 500, product_data: { name: 'tea' } }, quantity: 1 }];
  const { id } = await stripe.checkout.sessions.create({ mode: 'payment', line_items, metadata: { reference: 'r' } });
  imitation.pay(id);
  const { payment_intent } = await stripe.checkout.sessions.retrieve(id);
  expect([id.length, (await stripe.paymentIntents.retrieve(payment_intent as string)).metadata]).toEqual([66, {}]);
});

it('refunds parts until nothing is left, and lists them in pages with the newest first', async () => {
  const { id: payment_intent } = await stripe.paymentIntents.create({ ...HOLD, capture_method: 'automatic', confirm: true });
  for (let amount = 1; amount <= 11; amount += 1) await stripe.refunds.create({ payment_intent, amount });
  await expect(stripe.refunds.create({ payment_intent, amount: 435 })).rejects.toThrow('434');
  await stripe.refunds.create({ payment_intent });
  await expect(stripe.refunds.create({ payment_intent })).rejects.toMatchObject({ code: 'charge_already_refunded' });

  const { data, has_more } = await stripe.refunds.list({ payment_intent });
  expect([data.map(({ amount }) => amount), has_more]).toEqual([[434, 11, 10, 9, 8, 7, 6, 5, 4, 3], true]);
});

it('sends each copy of a webhook until the shop acknowledges it', async () => {
  const send = jest.spyOn(imitation.webhooks, 'send').mockResolvedValueOnce(503).mockResolvedValue(200);
  imitation.webhooks.delays = () => [0, 0];
  imitation.pay((await openLink()).url!);
  await until('both copies are delivered', () => imitation.webhooks.undelivered === 0);
  expect(send).toHaveBeenCalledTimes(3);
});
