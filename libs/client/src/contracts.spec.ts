import { AssentClient, type Contract, type Jsonified, type SagaContext, type StepHandle, type TccHandle } from './index.js';

interface Shop {
  'inventory.reserve': Contract<{ readonly sku: string; readonly quantity: number }, { readonly reserved: number }>;
  'payment.freeze': Contract<{ readonly account: string; readonly amount: number }>;
}

/** Never called; the compiler is the test. Each marked line must fail to compile, otherwise the mark is an error. */
export async function mistakes(assent: AssentClient<Shop>): Promise<void> {
  // @ts-expect-error an unknown contract
  assent.tcc('checkout').branch('inventory.reserved', { sku: 'tea', quantity: 1 });
  // @ts-expect-error an unknown field
  assent.tcc('checkout').branch('inventory.reserve', { sku: 'tea', quantity: 1, colour: 'green' });
  // @ts-expect-error a missing field
  assent.saga('checkout').step('inventory.reserve', { sku: 'tea' });
  // @ts-expect-error a field of another type
  assent.saga('checkout').step('payment.freeze', { account: 'a1', amount: '12.00' });

  const done = await assent
    .saga('checkout')
    .step('inventory.reserve', { sku: 'tea', quantity: 1 }, { id: 'stock' })
    .step('payment.freeze', { account: 'a1', amount: 5 })
    .run();
  const reserved: number | undefined = done.results.stock?.reserved;
  // @ts-expect-error an unknown field of the result
  const sold: number | undefined = done.results.stock?.sold;
  // @ts-expect-error an unknown step
  const shipped: unknown = done.results.ship;

  await assent.globalTransaction('checkout', async (tx) => {
    const answer = await tx.try('inventory.reserve', { sku: 'tea', quantity: 1 });
    // @ts-expect-error an unknown field of the result
    return [answer.left, reserved, sold, shipped];
  });
}

describe('typed contracts', () => {
  it('exist only at compile time: the class is the same', () => {
    expect(mistakes).toBeInstanceOf(Function);
    expect(new AssentClient({ baseUrl: 'http://127.0.0.1:9' })).toBeInstanceOf(AssentClient);
  });
});

interface Order {
  readonly id: string;
  readonly createdAt: Date;
}

interface Orders {
  'order.place': Contract<{ readonly id: string }, Order>;
  'mail.send': Contract<Order>;
  'order.approve': Contract<Order, Order, { approved: { readonly at: Date } }>;
}

/** Never called, like `mistakes`. */
export async function dates(assent: AssentClient<Orders>, saga: SagaContext<Orders, 'order.approve'>): Promise<unknown[]> {
  const order: Jsonified<Order> = await assent.try('order.place', { id: 'a' });
  // @ts-expect-error the date of a result arrives as a string
  const entity: Order = order;
  const listed = await assent.saga('checkout').step('order.place', { id: 'a' }).run();
  const { result } = await assent.handle('order.approve').run(order);
  const step = await saga.step('order.place', { id: 'a' });
  const signal = await saga.signal('approved');
  const texts: (string | undefined)[] = [listed.results['order.place']?.createdAt, result?.createdAt, step.createdAt, signal.at];
  // @ts-expect-error so does that of a signal
  signal.at.getTime();

  // A payload may have a date, or be a result or a signal that is passed on.
  await assent.try('mail.send', { id: 'a', createdAt: new Date() });
  await assent.try('mail.send', order);
  await saga.step('mail.send', step);
  assent.message('placed').deliver('mail.send', order);
  await saga.continueWith(step);
  await assent.handle('order.approve').signal('g1', 'approved', { at: new Date() });
  await assent.handle('order.approve').signal('g1', 'approved', signal);
  await assent.signal({ saga: 'order.approve', key: 'a' }, 'approved', signal);
  // @ts-expect-error a number is neither form of a date
  await assent.try('mail.send', { id: 'a', createdAt: 7 });
  return [entity, texts];
}

/** Never called. The result of a contract may also go to a branch that is named by its handle. */
export async function handles(assent: AssentClient<Orders>, mail: TccHandle<Order>, step: StepHandle<Order>): Promise<void> {
  const order = await assent.try('order.place', { id: 'a' });
  await assent.try(mail, order);
  assent.saga('checkout').step(step, order);
}
