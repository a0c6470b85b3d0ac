/** The guide's external branch and step, with Stripe's own client against an imitation of its API. */
import { randomUUID } from 'node:crypto';
import { Injectable } from '@nestjs/common';
import { Test, type TestingModule } from '@nestjs/testing';
import { AssentClient } from 'assent/client';
import { BusinessRejection, Saga, type SagaContext } from 'assent/participant';
import { COORDINATOR, TestCoordinator } from 'assent/testing';
import { EntityManager } from 'typeorm';
import { StripeImitation } from './imitation.js';
import { classesOfGuide, moduleWith, Payment } from './samples.js';

const { CardPayment, ChargeCard } = classesOfGuide();
const chargeOf = (paymentMethod: string) => ({ orderId: 'a1', cents: 500, paymentMethod });

@Injectable()
class Checkout {
  @Saga('checkout')
  async checkout({ card, how, isSoldOut }: { card: string; how: 'step' | 'try'; isSoldOut: boolean }, saga: SagaContext) {
    await (how === 'step' ? saga.step('payment.chargeCard', chargeOf(card)) : saga.try('payment.card', chargeOf(card)));
    if (isSoldOut) throw new BusinessRejection('OUT_OF_STOCK', 'The tea is sold out');
  }
}

const stripe = new StripeImitation();
const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
let app: TestingModule;

beforeAll(async () => {
  const builder = Test.createTestingModule({ imports: [moduleWith(await stripe.start(), [CardPayment, ChargeCard, Checkout])] });
  builder.setLogger({ log() {}, error() {}, warn() {} });
  app = await (await builder.overrideProvider(COORDINATOR).useValue(coordinator).compile()).init();
});
afterAll(async () => {
  await app.close();
  await stripe.stop();
});
beforeEach(async () => {
  stripe.reset();
  await coordinator.reset();
  await app.get(EntityManager).clear(Payment);
});

async function statusesAtStripe(): Promise<string[]> {
  await coordinator.settle();
  return [...stripe.payments.values()].map(({ status }) => status);
}

const rows = () => app.get(EntityManager).find(Payment);

describe('a TCC order', () => {
  function order(card: string, idempotencyKey = randomUUID(), afterPayment = () => {}) {
    const options = { idempotencyKey, commitsOnReturn: true };
    return app.get(AssentClient).globalTransaction('order', (tx) => tx.try('payment.card', chargeOf(card)).then(afterPayment), options);
  }

  it('captures a good card, and stores the idempotency key by which an operator finds it', async () => {
    await order('pm_good');
    expect(await statusesAtStripe()).toEqual(['succeeded']);
    const [payment] = stripe.payments.values();
    expect(await rows()).toMatchObject([{ status: 'captured', idempotencyKey: payment?.idempotencyKey }]);
  });

  it.each(['pm_declined', 'pm_unknown'])('keeps the record of %s, and presents it once although the order is repeated', async (card) => {
    const id = randomUUID();
    await expect(order(card, id)).rejects.toMatchObject({ code: 'DECLINED' });
    await expect(order(card, id)).rejects.toMatchObject({ code: 'DECLINED' });
    expect(await statusesAtStripe()).toEqual([]);
    expect(stripe.requests).toHaveLength(1);
    expect(await rows()).toMatchObject([{ status: 'declined' }]);
  });

  it('releases the money if it aborts, and pays anew when it is repeated', async () => {
    const id = randomUUID();
    const crash = () => {
      throw new Error('The database is away');
    };
    await expect(order('pm_good', id, crash)).rejects.toThrow('away');
    expect(await statusesAtStripe()).toEqual(['canceled']);
    await order('pm_good', id);
    expect(await statusesAtStripe()).toEqual(['canceled', 'succeeded']);
  });

  it.each([
    ['response_lost', [200, 200]],
    ['still_running', [200, 409, 200]],
  ] as const)('charges once after the mishap %s', async (mishap, statuses) => {
    stripe.mishap = mishap;
    await order('pm_good');
    expect(await statusesAtStripe()).toEqual(['succeeded']);
    expect(stripe.requests.slice(0, -1)).toEqual(statuses.map((status) => `/v1/payment_intents ${status}`));
  });

  it('captures once if the response to its capture is lost', async () => {
    await order('pm_good', randomUUID(), () => {
      stripe.mishap = 'response_lost';
    });
    expect(await statusesAtStripe()).toEqual(['succeeded']);
    expect(await rows()).toMatchObject([{ status: 'captured' }]);
  });

  it('waits for an operator after a decline whose response was lost', async () => {
    stripe.mishap = 'response_lost';
    await expect(order('pm_declined')).rejects.not.toMatchObject({ code: 'DECLINED' });
    await expect(coordinator.settle()).rejects.toThrow(/parked|operator/);
  });

  it('does not end while Stripe repeats a 500 for a payment that it has made', async () => {
    stripe.mishap = 'server_error';
    await expect(order('pm_good')).rejects.not.toMatchObject({ code: 'DECLINED' });
    await expect(coordinator.settle(60_000)).rejects.toThrow();
    expect([...stripe.payments.values()]).toMatchObject([{ status: 'requires_capture' }]);
  });
});

describe('a saga', () => {
  it.each([
    ['step', 'pm_good', false, 'committed', ['succeeded']],
    ['step', 'pm_good', true, 'aborted', ['refunded']],
    ['step', 'pm_declined', false, 'aborted', []],
    ['try', 'pm_good', false, 'committed', ['succeeded']],
    ['try', 'pm_good', true, 'aborted', ['canceled']],
  ] as const)('that pays in a %s with %s (sold out: %s) is %s', async (how, card, isSoldOut, status, atStripe) => {
    if (card === 'pm_good') stripe.mishap = 'response_lost';
    const result = await app.get(AssentClient).handle(Checkout).run({ card, how, isSoldOut });
    expect(result.status).toBe(status);
    expect(await statusesAtStripe()).toEqual(atStripe);
  });
});
