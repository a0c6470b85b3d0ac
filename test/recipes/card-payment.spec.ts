/** The payment provider and the consumer of docs/guides/tcc.md together: a redelivered order presents its card only once. */
import { randomUUID } from 'node:crypto';
import { Controller, Inject } from '@nestjs/common';
import { ClientProxy } from '@nestjs/microservices';
import { AssentClient, GlobalTransaction } from 'assent/client';
import { type BranchContext, BusinessRejection, Cancel, Confirm, TccBranch, Try } from 'assent/participant';
import { lastValueFrom } from 'rxjs';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { classWith, sample } from './samples.js';
import { Services } from './services.js';

const GUIDE = 'docs/guides/tcc.md';

type Charge = { id: string; card: 'valid' | 'expired'; isDeclined?: boolean };
type Payment = { state: 'declined' | 'authorized' | 'captured' | 'voided'; isDeclined: boolean };

/** What the provider has stored for each idempotency key. */
const payments = new Map<unknown, Payment>();

async function authorize({ card }: Charge, key: unknown): Promise<Payment> {
  const isDeclined = card === 'expired';
  const payment = payments.get(key) ?? { isDeclined, state: isDeclined ? 'declined' : 'authorized' };
  payments.set(key, payment);
  return payment;
}
const provider = { authorize: jest.fn(authorize) };

/** The branch that the guide's table describes. */
@TccBranch('card')
class CardPayment {
  @Try()
  register({ isDeclined }: Charge, { gid, branch }: BranchContext) {
    if (isDeclined) throw new BusinessRejection('DECLINED', 'The card was declined');
    return `${gid}/${branch}`;
  }

  @Confirm()
  async capture(charge: Charge, { forwardResult }: BranchContext) {
    const payment = await authorize(charge, forwardResult);
    payment.state = 'captured';
  }

  @Cancel()
  async void(charge: Charge, { forwardResult }: BranchContext) {
    const payment = await authorize(charge, forwardResult);
    if (!payment.isDeclined) payment.state = 'voided';
  }
}

class WithClient {
  @Inject() assent: AssentClient;
}

@Controller()
class PaymentController extends classWith<object>(sample(GUIDE, 'provider.authorize'), WithClient, { CardPayment, provider }) {}

class CheckoutService extends WithClient {
  @Inject('PAYMENT') payment: ClientProxy;

  @GlobalTransaction({ idempotencyKey: ({ id }: Charge) => id, commitsOnReturn: true })
  async checkout(charge: Charge) {
    await lastValueFrom(this.payment.send('pay', charge));
  }
}

class WithCheckout {
  @Inject() checkoutService: CheckoutService;
  logger = { warn() {} };
}
const Consumer = classWith<{ requested(order: Charge): Promise<void> }>(sample(GUIDE, '@EventPattern'), WithCheckout);

const services = new Services();
let consumer: InstanceType<typeof Consumer>;

beforeAll(async () => {
  const modulesOf = (name: string) => services.modulesOf(name, openSqlite(), []);
  await services.start('payment', { imports: await modulesOf('payment'), controllers: [PaymentController], providers: [CardPayment] });
  const app = await services.start('order', { imports: await modulesOf('order'), providers: [CheckoutService, Consumer] });
  consumer = app.get(Consumer);
});
afterAll(() => services.stop());
beforeEach(() => {
  payments.clear();
  provider.authorize.mockClear();
});

async function states(): Promise<string[]> {
  await services.coordinator.settle();
  return [...payments.values()].map(({ state }) => state);
}

it.each([
  ['valid', 'captured'],
  ['expired', 'declined'],
] as const)('acknowledges each delivery of an order whose card is %s, and presents the card once', async (card, state) => {
  const order = { id: randomUUID(), card };
  for (let delivery = 0; delivery < 3; delivery += 1) {
    await consumer.requested(order);
    expect(await states()).toEqual([state]);
  }
  expect(provider.authorize).toHaveBeenCalledTimes(1);
});

it("has an order redelivered if the provider's response is lost, and voids that authorization", async () => {
  const order = { id: randomUUID(), card: 'valid' } as const;
  provider.authorize.mockImplementationOnce((charge, key) => authorize(charge, key).then(() => Promise.reject(new Error('timeout'))));
  await expect(consumer.requested(order)).rejects.toMatchObject({ status: 'error' });
  await consumer.requested(order);
  expect(await states()).toEqual(['voided', 'captured']);
});
