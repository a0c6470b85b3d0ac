/** An order that the customer pays on the provider's page. */
import { Injectable } from '@nestjs/common';
import { Saga, type SagaContext } from 'assent/participant';
import { pay } from 'assent/payments';
import { totalOf } from '../shared/order.js';
import { Freeze, Sell } from './checkout.steps.js';

const WAIT_MS = Number(process.env.WAIT_MS ?? 30 * 60_000);

@Injectable()
export class Checkout {
  @Saga('order.checkout')
  async run({ id }: { id: string }, saga: SagaContext) {
    const { lines } = await saga.step(Freeze, { id });
    await saga.step('inventory.deduct', { lines });
    const sale = { amount: totalOf(lines), currency: 'eur', title: `Order ${id}` };
    const payment = await pay(saga, 'payment.stripe', sale, { waitMs: WAIT_MS });
    await saga.step(Sell, { id, payment }, { pivot: true });
  }
}
