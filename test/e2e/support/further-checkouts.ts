/** Two more ways to order from the services of examples/checkout: a saga, and a payment by card at a provider. */
import { Injectable } from '@nestjs/common';
import { AssentClient, GlobalTransaction } from 'assent/client';
import {
  Action,
  type BranchContext,
  Cancel,
  Compensate,
  Confirm,
  type ExternalContext,
  LocalTransactions,
  Saga,
  type SagaContext,
  SagaStep,
  TccBranch,
  Try,
} from 'assent/participant';
import { OrderRow } from '../../../examples/checkout/src/order/order.entity.js';
import type { Order } from '../../../examples/checkout/src/shared/order.js';

@SagaStep('order.create')
export class CreateOrder {
  @Action()
  async create(order: Order, { manager }: BranchContext) {
    await manager.insert(OrderRow, order);
  }

  @Compensate()
  async remove({ id, account }: Order, { manager }: BranchContext) {
    await manager.delete(OrderRow, { id, account });
  }
}

@Injectable()
export class SagaCheckout {
  @Saga('order.checkout')
  async checkout(order: Order, saga: SagaContext) {
    await saga.step('order.create', order);
    await saga.try('inventory.reserve', order);
    await saga.try('payment.freeze', order);
  }
}

interface Payment {
  readonly order: string;
  state: 'authorized' | 'captured' | 'released';
  requests: number;
}

/** A provider that makes one payment for each idempotency key, which is also the payment's id. */
@Injectable()
export class CardProvider {
  losesNextAnswer = false;
  private readonly payments = new Map<string, Payment>();

  authorize({ id: order }: Order, idempotencyKey: string): { id: string } {
    const payment = this.payments.get(idempotencyKey) ?? { order, state: 'authorized', requests: 0 };
    payment.requests += 1;
    this.payments.set(idempotencyKey, payment);
    if (!this.losesNextAnswer) return { id: idempotencyKey };
    this.losesNextAnswer = false;
    throw new Error('socket hang up');
  }

  finish(id: string, state: Payment['state']): void {
    this.payments.get(id)!.state = state;
  }

  paymentsFor(order: string): Omit<Payment, 'order'>[] {
    return [...this.payments.values()].filter((payment) => payment.order === order).map(({ state, requests }) => ({ state, requests }));
  }
}

@TccBranch('payment.card', { external: true, idempotent: true })
export class CardPayment {
  constructor(private readonly cards: CardProvider) {}

  @Try()
  async authorize(order: Order, { idempotencyKey }: ExternalContext) {
    return this.cards.authorize(order, idempotencyKey);
  }

  @Confirm()
  async capture(_: Order, { forwardResult }: ExternalContext<{ id: string }>) {
    this.cards.finish(forwardResult.id, 'captured');
  }

  @Cancel()
  async release(_: Order, { forwardResult }: ExternalContext<{ id: string }>) {
    this.cards.finish(forwardResult.id, 'released');
  }
}

@Injectable()
export class CardCheckout {
  constructor(
    readonly assent: AssentClient,
    private readonly transactions: LocalTransactions,
  ) {}

  @GlobalTransaction({ idempotencyKey: (order: Order) => `card-${order.account}-${order.id}` })
  async checkout(order: Order) {
    await this.assent.try('payment.card', order);
    await this.assent.try('inventory.reserve', order);
    await this.transactions.commitWith((manager) => manager.insert(OrderRow, order));
  }
}
