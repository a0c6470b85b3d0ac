/**
 * The checkout of orders with the mode `rpc` (docs/guides/tcc.md). The order, inventory and payment services each add their own
 * branch. The coordinator confirms all three if the method returns, and cancels them if it throws or this process dies.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClientProxy } from '@nestjs/microservices';
import { AssentClient, GlobalTransaction } from 'assent/client';
import { lastValueFrom, type Observable, retry, throwError, timeout, timer } from 'rxjs';
import type { NewOrder } from '../contracts/index.js';
import { tagsOf, withoutPrices } from '../orders/order.js';
import { CreateOrder } from './create-order.js';

export const INVENTORY_SERVICE = Symbol('inventory');
export const PAYMENT_SERVICE = Symbol('payment');
/** The secret by which those two recognize the order service. */
export const RPC_KEY = Symbol('key');

/** After this time a message may be lost, and is sent again. If its try is only slow, the next message goes on waiting for that. */
const REPLY_TIMEOUT_MS = 6_000;
/** The retries outlast a quick restart of the receiver. */
const RETRIES = 5;
const RETRY_DELAY_MS = 1_000;

@Injectable()
export class RpcCheckout {
  constructor(
    private readonly assent: AssentClient,
    @Inject(INVENTORY_SERVICE) private readonly inventory: ClientProxy,
    @Inject(PAYMENT_SERVICE) private readonly payment: ClientProxy,
    @Inject(RPC_KEY) private readonly key: string,
  ) {}

  /** The key also lets the console find the transaction by the id of its order. */
  @GlobalTransaction({ name: 'checkout', idempotencyKey: (order: NewOrder) => order.id, tags: tagsOf, commitsOnReturn: true })
  async checkout(order: NewOrder): Promise<void> {
    await this.assent.try(CreateOrder, order);
    await this.send(this.inventory, 'inventory.reserve', { lines: withoutPrices(order.lines) });
    await this.send(this.payment, 'payment.freeze', { account: order.account, amount: order.amount });
  }

  /** A repeated message reaches the same branch, so a retry cannot reserve twice. */
  private send(service: ClientProxy, pattern: string, body: object): Promise<unknown> {
    const reply = service.send<unknown>(pattern, { key: this.key, body });
    return lastValueFrom(reply.pipe(timeout(REPLY_TIMEOUT_MS), retry({ count: RETRIES, delay: unlessAnswered })));
  }
}

/** Nest delivers a handler's error as a plain object. Anything else means that the message or its reply was lost. */
function unlessAnswered(error: unknown): Observable<unknown> {
  const isAnswer = (error as { readonly status?: unknown }).status === 'error';
  return isAnswer ? throwError(() => error) : timer(RETRY_DELAY_MS);
}
